package sharding

import (
	"crypto/sha1"
	"encoding/hex"
	"net/netip"
	"sync/atomic"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
)

// routing is the routing state derived from the shard's record. It changes only while the keyspace is locked.
type routing struct {
	router    *route.Router
	directory *shards.Record // see Service.Directory
	view      *topology.View // the topology built from directory
	// foreign is the slots that the shard does not serve, and that have keys or are about to get some. Hiding only
	// these slots saves a slot check for the other keys.
	foreign  hashslot.SlotSet
	garbage  hashslot.SlotSet // the part of foreign whose keys are to be deleted
	withKeys atomic.Int64     // how many of foreign have keys, for readers without a worker lock
}

// replaceRecord installs record and updates routing, for newly loaded data that may have keys in any slot.
func (s *Service) replaceRecord(w *exec.World, record *shards.Record, encoded []byte) {
	s.routing.foreign = *hashslot.All()
	s.setRecord(w, record, encoded)
	s.route(w)
}

// setRecord makes record the current one. The caller must then call route.
func (s *Service) setRecord(w *exec.World, record *shards.Record, encoded []byte) {
	r := &s.routing
	if before := s.Current(); before != nil {
		if lost := before.Served().Without(record.Served()); !lost.Empty() {
			r.foreign = *r.foreign.Union(lost)
			w.Tx.HashSlots().Abandon(lost)
			w.ResetSlotStats(lost)
		}
	}
	s.record.Store(record)
	s.encoded = encoded
	s.setDirectory(record)
}

// setDirectory changes where clients are sent. The caller must then call route.
func (s *Service) setDirectory(directory *shards.Record) {
	r := &s.routing
	r.directory, r.view = directory, newView(directory)
	s.Fanout.SetView(r.view)
}

// route brings the hidden slots and the router up to date.
func (s *Service) route(w *exec.World) {
	r, record, keys := &s.routing, s.Current(), w.Tx.HashSlots()
	r.foreign = *r.foreign.Without(record.Served())
	for slot := range r.foreign.All() {
		if keys.Total(slot) == 0 {
			r.foreign.Remove(slot)
		}
	}
	r.withKeys.Store(int64(r.foreign.Len()))
	r.foreign = *r.foreign.Union(record.Incoming())
	r.garbage = *r.foreign.Without(record.Kept())
	invariant.Assert(!r.garbage.Overlaps(&record.Slots), "sharding: the shard's own keys are about to be deleted")
	s.sweeper.Rewind()

	t := s.leadership.Load()
	state := route.State{View: r.view, Removed: record.IsRemoved(), Follows: t == nil}
	if t != nil {
		t.describeMove(&state)
	}
	hidden := r.foreign.Union(&state.Held) // hidden keys neither expire nor are evicted
	if before, _ := keys.HiddenSet(); before == nil || *before != *hidden {
		keys.Hide(*hidden)
	}
	r.router.Set(w, state)
}

// hasKeys reports whether there are keys in any of the given slots, none of which the shard serves.
func (r *routing) hasKeys(w *exec.World, in *hashslot.SlotSet) bool {
	for slot := range r.foreign.Intersect(in).All() {
		if w.Tx.HashSlots().Total(slot) > 0 {
			return true
		}
	}
	return false
}

// nextGarbage returns the first slot at or after from whose keys are to be deleted.
func (r *routing) nextGarbage(from int) (slot int, ok bool) {
	for first, last := range r.garbage.Ranges() {
		if last >= from {
			return max(first, from), true
		}
	}
	return 0, false
}

// View returns the cluster as routing sees it. The caller holds a worker lock.
func (s *Service) View() *topology.View { return s.routing.view }

// Uncounted reports whether the keys of a slot must not be counted. The caller holds a worker lock.
func (s *Service) Uncounted(slot int) bool { return s.routing.foreign.Has(slot) }

// newView returns a topology with one node per shard. This server counts as its shard's primary even if it is a
// follower, because package member redirects clients from a follower to the leader.
func newView(record *shards.Record) *topology.View {
	myself := &topology.Node{ID: shardName(record.Shard), Slots: *record.Served()}
	nodes := []*topology.Node{myself}
	for _, shard := range record.Others() {
		peer := record.Peer(shard)
		address := leaderAddress(&peer.Membership)
		nodes = append(nodes, &topology.Node{ID: shardName(shard.ID), Address: address, Slots: *record.SlotsOf(shard)})
	}
	return topology.NewView(myself, nodes...)
}

// leaderAddress returns where a group's clients are sent. Package fanout identifies the leader by its port in the
// member list.
func leaderAddress(group *shards.Membership) topology.Address {
	listed, ports := group.Leader.Port, group.PortsOf(group.Leader)
	a := Address(group.Leader.Host, listed)
	a.TLSPort = listed
	a.ClientPort, a.ClientTLSPort = ports.For(false, listed), ports.For(true, listed)
	return a
}

// Moved implements member.Shards.
func (s *Service) Moved(client *session.Session, slot int) error {
	status, _ := s.Member.Status()
	group := membershipOf(&status.Status)
	if !status.Served {
		group.Leader = status.Self.Addr
	}
	return route.Redirection("MOVED", slot, new(leaderAddress(&group)), route.ClientOf(client, s.Config))
}

// HasClusterClients implements member.Shards.
func (s *Service) HasClusterClients() bool { return !s.routing.router.CrossSlot() }

// isReachable reports whether id is the shardName of another shard that is not known to be down.
func (s *Service) isReachable(id string) bool {
	record := s.Current()
	for _, shard := range record.Others() {
		if shardName(shard.ID) == id {
			return !record.Peer(shard).Down
		}
	}
	return false
}

// Address returns what cluster clients are told about a member's port.
func Address(host string, port int) topology.Address {
	a := topology.Address{IP: host, Port: port}
	if _, err := netip.ParseAddr(host); err != nil {
		a.Hostname = host
	}
	return a
}

// NodeID returns the 40 hex digits by which clients know the member at an address. A member keeps them even if it loses
// its disk, and with that its identity in the group.
func NodeID(addr quorum.Addr) string { return Digest("member " + addr.Client()) }

// Digest turns a name into 40 hex digits.
func Digest(name string) string {
	sum := sha1.Sum([]byte(name))
	return hex.EncodeToString(sum[:])
}

// OneSlot implements exec.Cluster.
func (s *Service) OneSlot() bool { return !s.routing.router.CrossSlot() }
