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

// Shards connects a member to a cluster of groups. Package sharding implements it. A method that takes an exec.World is
// called with all partitions locked.
type Shards interface {
	// Record returns the encoded shard record to store in snapshots, or nil. The caller has locked all partitions.
	Record() []byte
	// Loaded is called after data were loaded, with the shard record from their snapshot or nil. An error is fatal.
	Loaded(w *exec.World, record []byte) error
	// Founding is called before the first snapshot of a new group. It may change the shard record.
	Founding(w *exec.World, recovers bool)
	// Lead and StepDown are called when this member starts and stops serving as the leader. StepDown must be
	// idempotent.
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
	// SharedChanged is called after the shared settings or users have changed. It must not block.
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

// SetShards connects the member to a cluster of groups. It must be called before Open.
func (m *Member) SetShards(s Shards) {
	m.options.shards = s
	m.options.Persist.SetShardRecord(s.Record)
}

// The methods below are for Shards. They need a member that has been opened.

// Probe asks the server at an address for its quorum.Hello. It takes at most quorum-timeout.
func (m *Member) Probe(ctx context.Context, to quorum.Addr) (*quorum.Hello, error) {
	return m.driver.Load().links.Probe(ctx, to)
}

// OpenLink connects to another shard's leader. It fails unless the member at to is serving, and the name of its group
// begins with group. See pipe.Router.OpenLink.
func (m *Member) OpenLink(ctx context.Context, to quorum.Addr, group string) (net.Conn, error) {
	return m.driver.Load().router.OpenLink(ctx, to, group)
}

// StoredByAll reports whether there are exactly that many followers, and each has synced the feed up to offset. The
// caller holds a worker lock.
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

// AsSource returns this group's name, members and settings version as of the last committed entry.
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
