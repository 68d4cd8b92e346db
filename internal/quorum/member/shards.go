package member

import (
	"context"
	"errors"
	"net"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
)

// Shards is a member's part in a cluster of groups, which package sharding implements. A method that takes a worker is
// called with all shards of the keyspace locked.
type Shards interface {
	// Record returns what snapshots have to hold, or nil. The caller has locked all partitions.
	Record() []byte
	// Loaded follows new data, with the record of their snapshot or nil. Its error ends the server.
	Loaded(w *exec.World, record []byte) error
	// Founding precedes the first snapshot of a new group. It may change the record.
	Founding(w *exec.World, recovers bool)
	// Lead and StepDown enclose the time in which this member runs commands. StepDown may come again.
	Lead(w *exec.World, group string, term uint64)
	StepDown(w *exec.World)

	// HasClusterClients reports whether all clients are taken to follow redirections. The caller holds a worker lock.
	HasClusterClients() bool
	// Moved returns the error that sends a client to the leader, or without one to this member's public port.
	Moved(client *session.Session, slot int) error

	// PassToCoordinator sends a change of the shared settings or users to the cluster's coordinator. It returns what
	// the command's handler has to return, or nil if this group makes the change itself.
	PassToCoordinator(c *command.Ctx) error
	// MayLagCoordinator reports whether this leader may have missed a change of the coordinator's users. The caller
	// holds a worker lock.
	MayLagCoordinator() bool
	// SharedChanged follows a change of Member.Shared. It must not block.
	SharedChanged()
	// AwaitShared returns a function that waits until all other shards have Member.Shared, or nil if there are none.
	// That function's error is a reply. AwaitShared does not block.
	AwaitShared() func() error
}

// ErrNotClusterEnabled is the error of a member that cannot apply its group's record.
var ErrNotClusterEnabled = errors.New("the group is a shard of a cluster, so each member needs cluster-enabled yes " +
	"and quorum-sharded yes")

// noShards is the Shards of a member without cluster-enabled.
type noShards struct{}

func (noShards) Record() []byte                       { return nil }
func (noShards) Founding(*exec.World, bool)           {}
func (noShards) Lead(*exec.World, string, uint64)     {}
func (noShards) StepDown(*exec.World)                 {}
func (noShards) HasClusterClients() bool              { return false }
func (noShards) Moved(*session.Session, int) error    { return ErrNoLeader }
func (noShards) PassToCoordinator(*command.Ctx) error { return nil }
func (noShards) MayLagCoordinator() bool              { return false }
func (noShards) SharedChanged()                       {}
func (noShards) AwaitShared() func() error            { return nil }

func (noShards) Loaded(_ *exec.World, record []byte) error {
	if record != nil {
		return ErrNotClusterEnabled
	}
	return nil
}

// SetShards connects the member to its part in a cluster. It precedes Open.
func (m *Member) SetShards(s Shards) {
	m.options.shards = s
	m.options.Persist.SetShardRecord(s.Record)
}

// The methods below are for Shards. They need a member that has been opened.

// Probe is transport.Transport.Probe.
func (m *Member) Probe(ctx context.Context, to quorum.Addr) (*quorum.Hello, error) {
	return m.driver.Load().links.Probe(ctx, to)
}

// OpenLink is pipe.Router.OpenLink.
func (m *Member) OpenLink(ctx context.Context, to quorum.Addr, group string) (net.Conn, error) {
	return m.driver.Load().router.OpenLink(ctx, to, group)
}

// StoredByAll reports whether so many followers have all synced the feed up to an offset. The caller holds a worker
// lock.
func (m *Member) StoredByAll(followers int, offset uint64) bool {
	d := m.driver.Load()
	d.mu.Lock()
	defer d.mu.Unlock()
	synced := d.node.Synced(nil)
	isBehind := func(reached uint64) bool { return reached < offset+d.barrier.shift.Load() }
	return len(synced) == followers && !slices.ContainsFunc(synced, isBehind)
}

// Shared returns the group's shared settings and users that are in effect. They are committed, and read-only.
func (m *Member) Shared() *quorum.Shared { return m.driver.Load().sharing.current() }

// AsSource is quorum.Node.AsSource.
func (m *Member) AsSource() quorum.Source {
	d := m.driver.Load()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.node.AsSource()
}

// Share merges settings and users into the group's. done must not block. It is not called if the server stops first.
func (m *Member) Share(more *quorum.Shared, done func(error)) {
	m.driver.Load().step(func(n *quorum.Node) { n.Share(more, done) })
}

// SharedWithAllUsers returns the shared settings with every user that this member has, also from its files. The result
// is read-only, and stays the same pointer until a change.
func (m *Member) SharedWithAllUsers() *quorum.Shared { return m.driver.Load().sharing.complete.Load() }
