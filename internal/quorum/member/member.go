// Package member runs the state machine of package quorum in a server. It connects the node to the log, to the links
// and pipes, and to the engine. It makes no decisions about the group.
//
// Any goroutine with an event makes a step of the node, under driver.mu. A step never takes a worker lock and never
// writes a file, so neither a slow command nor a slow sync causes an election. It does read the log for a member that
// lags. What may take long has a goroutine of its own: writes to the log, the jobs of the keyspace, snapshots, probes,
// and the server's log.
//
//	driver       steps, and the actions that need no keyspace
//	barrier      when output may leave
//	proposer     the reader that takes the feed to the node
//	groupCommit  how long effects wait to be proposed together
//	jobs         what the keyspace does: load, apply, lead, step down
//	clients      which connections may run commands
//	redirect     what cluster clients are told by a member that does not lead
//	forwarder    the commands that a follower passes to the leader
//	samples      the comparison of the members' data
//	sharing      settings and users that all members have in common
//	edits        the changes in the member's files, which replace older shared values
//	conflicts    which shared values differ from the member's files
//
// Offsets in the group's log count bytes over the group's lifetime, and feed offsets count from the start of the
// process. The difference is barrier.shift, which is set whenever data are loaded.
//
// Locks are taken in this order: the keyspace's worker locks, driver.mu, barrier.mu, the feed's lock.
package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync/atomic"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/peer"
	"sigrun/internal/persist"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/transport"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// DirName is the folder in dir that holds a member's files.
const DirName = "quorum"

// PublicTag marks the listeners of port and tls-port, whose connections always lead to the leader.
const PublicTag = 1

// Options are what a Member needs.
type Options struct {
	Background  *exec.Background
	Config      *config.Store
	Clock       clock.Clock
	Logf        logs.Func
	ClientLog   *logs.Limited // rate-limits log lines that remote peers can trigger
	Feed        *feed.Feed
	State       *state.State
	Durability  *exec.Durability
	Local       *exec.LocalChanges
	Keyspace    *keyspace.Keyspace
	ACL         *acl.Users
	Connections *session.Counts
	BufferSize  int64 // see quorum.Config.BufferSize; it also bounds the log's cache, and the uncommitted writes

	Net         *netio.Server
	Persist     *persist.Manager
	Replication *link.Service
	FS          vfs.FS
	Dialer      peer.Dialer // opens plain TCP connections
	Credentials func() transport.Credentials
	// Listen opens the sockets for the other members. It logs its error.
	Listen func(port int) ([]net.Listener, error)
	// Replaying calls load, which may replay an AOF. The caller holds no worker lock.
	Replaying func(load func() error) error
	// Configured is called after the shared settings have been applied.
	Configured func(w *exec.World)
	// Reread returns the settings and users that a start would find now.
	Reread func() (*config.Store, *acl.Users, error)
	// LeaderChanged is called when a different member starts to serve as the leader. It runs without a worker lock, and
	// may block briefly.
	LeaderChanged func(before, now quorum.Addr)
	// Fatal ends the server.
	Fatal func(cause error)

	shards Shards
}

// Member is a server's part in a quorum group. Every server has one, which does nothing until quorum-members is set.
// It is safe for concurrent use.
type Member struct {
	options Options
	files   persist.Group
	driver  atomic.Pointer[driver] // nil without a group
}

// New returns the member of a server that serves no clients yet.
func New(o Options, scripts persist.Scripts) *Member {
	o.shards = noShards{}
	m := &Member{options: o}
	m.files = persist.NewGroup(o.Persist, m.Committed, scripts)
	return m
}

// Uncommitted returns how many bytes of the feed wait for their commit. It is 0 except on a leader.
func (m *Member) Uncommitted() uint64 {
	if d := m.driver.Load(); d != nil && d.Durability.Grouped() {
		return d.barrier.uncommitted()
	}
	return 0
}

func (o *Options) logOptions() wal.Options {
	return wal.Options{
		FS: o.FS, Dir: filepath.Join(o.Config.String(config.Dir), DirName),
		CacheSize: int(min(o.BufferSize, wal.DefaultCacheSize)),
	}
}

// CheckUnused returns an error if a server without quorum-members finds a group's log in its directory. Its RDB file or
// AOF would be older than that log.
func (m *Member) CheckUnused() error {
	if o := m.options.logOptions(); wal.Exists(o) {
		return fmt.Errorf("%s holds the data of a quorum group, but quorum-members is not set. To rejoin the group, "+
			"set quorum-members and quorum-secret. To run standalone, create an RDB file with sigrun quorum export, "+
			"then move the directory away. Any existing RDB file may be much older", o.Dir)
	}
	return nil
}

// Open prepares a server that starts as a member. It is called instead of loading the data, before any client is
// served. It may wait up to one timeout for the other members, and another for a cluster's coordinator. The caller must
// then call Start or Close.
func (m *Member) Open() error {
	hasFiles, err := m.files.Open()
	if err != nil {
		return err
	}
	d, err := newDriver(&m.options, m.files, origin{hasFiles: hasFiles, leftovers: m.findLeftovers()})
	if err != nil {
		return err
	}
	m.driver.Store(d)
	d.jobs.begin()
	d.Background.StopTheWorld(d.sharing.noteFiles)
	own := d.node.Hello()
	d.serveLinks() // members that start together probe each other
	return d.sharing.applyNewest(&own)
}

// Start lets the member that Open has prepared take part. Without a group it does nothing.
func (m *Member) Start() {
	if d := m.driver.Load(); d != nil {
		d.start()
	}
}

var (
	errLeaving = errors.New("a member cannot leave its group this way; see QUORUM REMOVE and sigrun migrate")
	errCluster = errors.New("a cluster node cannot create a quorum group")
	errOldLog  = errors.New("the folder " + DirName + " holds the files of an earlier group; " +
		"keep their data with sigrun quorum export before you move it away")
)

// Configure is called after quorum-members has changed at runtime. A server without a group then creates one from its
// current data. The caller has locked all partitions.
func (m *Member) Configure() error {
	cfg := m.options.Config
	_, err := quorum.ParseMembers(cfg.Words(config.QuorumMembers))
	if err = cmp.Or(err, cfg.CheckGroup()); err != nil {
		return err
	}
	switch d := m.driver.Load(); {
	case d == nil:
	case d.abandon():
		m.driver.Store(nil)
	case !cfg.InGroup():
		return errLeaving
	default:
		return nil // the list only serves to find the group at the next start
	}
	switch {
	case !cfg.InGroup():
		return nil
	case cfg.Bool(config.ClusterEnabled):
		return errCluster
	case wal.Exists(m.options.logOptions()):
		return errOldLog
	}
	d, err := newDriver(&m.options, m.files, origin{hasFiles: true, serving: true})
	if err != nil {
		return err
	}
	if f, ok := d.rereadFiles(); ok {
		_, _ = d.sharing.seen.start(f, noneShared) // a new group shares nothing that an edit could replace
	}
	m.driver.Store(d)
	d.serveLinks()
	d.start()
	return nil
}

// SecretChanged reconnects to the other members after quorum-secret has changed.
func (m *Member) SecretChanged() {
	if d := m.driver.Load(); d != nil {
		d.links.Reconnect()
	}
}

// governing returns the driver if the group controls the server's data and replies, or else nil. It also returns nil
// while a running server is still preparing to create a group.
func (m *Member) governing() *driver {
	if m.options.Durability.Grouped() {
		return m.driver.Load()
	}
	return nil
}

// Exists reports whether the server is a member of a group, or about to become one.
func (m *Member) Exists() bool { return m.driver.Load() != nil }

// Governs reports whether the group is in charge of the server's data and replies.
func (m *Member) Governs() bool { return m.governing() != nil }

// Divert returns the function that takes over new public connections to relay them, or nil while this server serves
// them itself. It implements netio.ListenOptions.Divert for the listeners with PublicTag.
func (m *Member) Divert() func(net.Conn, *netio.Listener) {
	if d := m.governing(); d != nil {
		return d.router.Divert()
	}
	return nil
}

// Committed returns a function that waits until the current data are committed, and reports success; see
// persist.Committed. The caller holds a worker lock, or has locked the keys that matter.
func (m *Member) Committed() (wait func(context.Context) bool) {
	if d := m.governing(); d != nil {
		return d.barrier.awaitCommit()
	}
	return func(context.Context) bool { return true }
}

const errAfterWrite = command.ReplyError("ERR In a quorum group, MIGRATE cannot follow a write in the same " +
	"transaction or script, because that write is not committed yet")

// Confirm is like Committed, but a successful wait also proves that this member was still the leader. Commands call it
// before they send data to another server.
func (m *Member) Confirm(c *command.Ctx) (wait func(context.Context) bool, err error) {
	if d := m.governing(); d != nil {
		if exec.FollowsWrite(c) {
			return nil, errAfterWrite
		}
		d.barrier.Confirm(d.Feed.End())
	}
	return m.Committed(), nil
}

// Halt stops the member as a crash would: nothing more is proposed, and no further reply is sent. It never waits for a
// worker lock. The caller must still call Close.
func (m *Member) Halt() {
	if d := m.governing(); d != nil {
		d.halt()
		d.barrier.fence()
	}
}

// Close stops taking part, and waits for all goroutines. The caller holds no worker lock.
func (m *Member) Close() error {
	if d := m.driver.Load(); d != nil {
		return d.close()
	}
	return nil
}
