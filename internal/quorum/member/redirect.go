package member

import (
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
)

// A cluster client renews its map when it gets MOVED, and some do so only then. If followers relayed all its commands,
// the client would go on using a former leader until that member stops. So a command with keys gets MOVED at every
// address of a follower, unless a replica of a cluster would serve the command.
//
// A cluster client also needs the topology from a member without a leader, and fails its in-flight commands when a
// connection closes. So a member keeps open the public connections that it has accepted itself. On these it answers as
// on the local port, except that it never shows its data, which may be stale.

const errShardDown = command.RouteError(ErrNoLeader)

// Redirect routes a request that belongs in this shard, but has arrived at or through a follower. It returns nil if the
// request may run here, and otherwise redirects, pauses or refuses it. It implements route.Router.Group.
func (m *Member) Redirect(r *admission.Request, slot int, suitsReplica bool) error {
	d, s := m.governing(), r.Session
	if d == nil {
		return nil
	}
	cl := d.clients
	switch {
	case cl.refusing && publishes(r.Spec) && !s.Is(session.InMulti):
		return cl.awaitLeader(r) // the handler forwards the message
	case cl.refusing && isPublic(s.Conn):
		return cl.redirectKept(r, slot, suitsReplica)
	case cl.refusing && publishes(r.Spec):
		return d.shards.Moved(s, hashslot.Slot(r.Argv[1]))
	case slot == admission.NoSlot, suitsReplica:
		return nil
	case cl.refusing, d.shards.HasClusterClients() && cl.canNameLeader(s):
		return d.shards.Moved(s, slot)
	}
	return nil
}

func publishes(spec *command.Spec) bool { return spec.Is(command.PubSub | command.MayReplicate) }

// canNameLeader reports whether MOVED names a host. Otherwise clients reach all members through one address, and would
// come back to the same follower for ever.
func (cl *clients) canNameLeader(s *session.Session) bool {
	return route.ClientOf(s, cl.d.Config).Prefers != topology.Unknown
}

// redirectKept routes a request on a public connection of a non-leader. If the request needs the leader, the client
// gets MOVED or is disconnected.
func (cl *clients) redirectKept(r *admission.Request, slot int, suitsReplica bool) error {
	if slot == admission.NoSlot && !cl.needsLeader(r) {
		return nil
	}
	if slot != admission.NoSlot && cl.canNameLeader(r.Session) {
		if err := cl.awaitLeader(r); err != nil {
			return err
		}
		if suitsReplica && !cl.hasLocalPortFor(r.Session) {
			// The topology names this port for such reads, and only a relayed connection can serve them.
			r.Session.Conn.Post(r.Session.Quit)
		}
		return cl.d.shards.Moved(r.Session, slot)
	}
	cl.turnAway(r.Session) // the client's next connection is relayed
	return r.Pause()
}

// hasLocalPortFor reports whether the member has a quorum-local-port with the same transport as s: plain or TLS.
func (cl *clients) hasLocalPortFor(s *session.Session) bool {
	cfg := cl.d.Config
	isPlain := cfg.Int(config.Port) != 0
	return cfg.Int(config.QuorumLocalPort) != 0 && isPlain == (s.Conn.TLS() == nil)
}

// awaitLeader returns nil if another member serves. Otherwise the request waits for the election, or is refused.
func (cl *clients) awaitLeader(r *admission.Request) error {
	switch router := cl.d.router; {
	case router.Relays():
		return nil
	case router.GaveUp():
		return errShardDown
	}
	return r.Pause()
}

// needsLeader reports whether a command without keys, or any command of a transaction, has to run on the leader.
func (cl *clients) needsLeader(r *admission.Request) bool {
	if queue := r.Queue(); queue != nil {
		isForLeader := func(q session.Queued) bool { return cl.isForLeader(q.Spec, q.Argv) }
		return slices.ContainsFunc(queue.Commands, isForLeader)
	}
	return cl.isForLeader(r.Spec, r.Argv)
}

// forLeader lists the commands and container commands that show no data, but must still run on the leader when they
// arrive on a public port.
var forLeader = map[string]bool{
	"client|pause": true, "client|unpause": true,
	"cluster|countkeysinslot": true, "cluster|migrateslots": true, "cluster|slot-stats": true,
	"failover": true, "pubsub": true, "quorum": true, "sentinel": true, "wait": true, "waitaof": true,
}

func (cl *clients) isForLeader(spec *command.Spec, argv [][]byte) bool {
	container, _, _ := strings.Cut(spec.Name, "|")
	repairsGroup := withoutLeader[spec.Name] && !cl.d.router.Relays()
	isListed := (forLeader[spec.Name] || forLeader[container]) && !repairsGroup
	return isListed || spec.Is(command.PubSub) || revealsData(spec, argv)
}

// keeps reports whether s is a public connection that stays open while the member does not serve. A member that has
// yet to load its data does not know the topology. The caller holds a worker lock.
func (cl *clients) keeps(s *session.Session) bool {
	mayStay := isPublic(s.Conn) && (!isPiped(s.Conn) || isForwarded(s.Conn))
	return mayStay && cl.loaded.Load() && cl.d.shards.HasClusterClients()
}

// expectsOutput reports whether a client counts on output for which it sends no further request. Only the end of the
// connection tells such a client that the leader has changed. The caller has locked all partitions.
func expectsOutput(s *session.Session) bool {
	hasCache := s.Push.Tracker != nil || s.Push.Target != nil
	return hasCache || s.Blocked() || s.Is(session.Subscribed|session.Monitoring|session.Replica)
}

// redirectBlocked sends MOVED to the cluster clients that are blocked on keys, before the leader resigns. The successor
// is not known yet, so MOVED names this member, where their retry waits for the election.
func (cl *clients) redirectBlocked(w *exec.World) {
	w.EachSession(func(s *session.Session) {
		if keys := w.BlockedKeys(s); len(keys) > 0 && cl.keeps(s) {
			w.Unblock(s, cl.d.shards.Moved(s, keys[0].Slot()))
		}
	})
}

// closeKept closes the connections of cluster clients that a non-leader has kept open. It is called before a shutdown,
// whose final save would stall their commands. It never blocks.
func (cl *clients) closeKept() {
	cl.onEachConn(func(c *netio.Conn) {
		if s := session.Of(c); cl.refusing && cl.keeps(s) {
			c.Post(s.Quit)
		}
	})
}
