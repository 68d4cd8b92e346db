// Package exectest gives a test real sessions on an event loop that it controls, without an engine.
//
// The test always runs inside a tick of one loop, and holds that loop's worker lock. The clock and the loop advance
// only when the test asks. Commands are written as space-separated words.
package exectest

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// Start is the time at which every Rig begins, in Unix milliseconds.
const Start = 1_700_000_000_000

// Rig is a test fixture with all that one worker needs: a loop, sessions, and a keyspace with two databases.
type Rig struct {
	Clock    *clock.Manual
	Config   *config.Store
	Table    *command.Table
	State    *state.State
	Sessions *session.Registry
	// Handlers has the commands on strings and lists. A test may add any other command of
	// the catalog, or replace one.
	Handlers map[string]command.Handler

	WorkerLock *keyspace.WorkerLock
	Tx         *keyspace.Txn
	Ctx        command.Ctx // the request of the last Load

	afterBegin func(*netio.Loop)
	beforeEnd  func()

	t       testing.TB
	loop    *loop
	clients map[*session.Session]net.Conn
}

// New returns a Rig that is closed when the test ends. Sessions.ByLoop has a second entry that no loop serves. The
// command table has the commands of the catalog, plus moreRows.
func New(t testing.TB, moreRows ...*command.Spec) *Rig {
	r := &Rig{
		t: t, Clock: clock.NewManual(Start * 1000), Config: config.New(config.Options{}),
		clients: map[*session.Session]net.Conn{},
	}
	ks, err := keyspace.New(keyspace.Options{Databases: 2, Partitions: 16, Clock: r.Clock})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	r.WorkerLock = ks.NewWorkerLock()
	r.WorkerLock.Lock()
	t.Cleanup(r.WorkerLock.Unlock)
	r.Tx, r.State, r.loop = ks.NewTxn(r.WorkerLock, nil), state.New(ks.KeepExpired), newLoop(t)
	r.buildTable(slices.Concat(catalog.Specs(), moreRows))
	users := acl.New(acl.Options{Rows: r.Table.Commands(), Databases: 2})
	users.Commands().Bind(r.Table)
	r.Sessions = &session.Registry{
		Config: r.Config, Users: users, Host: new(stats.Host), ByLoop: make([]session.LoopSessions, 2),
		Hub: pubsub.New(2, func(int) {}), Tracking: tracking.New(ks.NewHeap, ks.AddTrackingBytes),
		Waits:    waits.Registry{AtFunc: waits.TimersOf(r.Clock), Aging: &ks.Manager.Aging},
		Accounts: quota.New(r.Config, r.Clock),
	}
	settings := &command.Settings{MaxBulk: 1 << 30, Limits: r.Config.Limits()}
	r.Ctx = command.Ctx{Tx: r.Tx, W: new(resp.Writer), Settings: settings, Caller: caller{}}
	r.OnTicks(func(*netio.Loop) {}, func() {})
	t.Cleanup(r.endTick)
	return r
}

func (r *Rig) buildTable(rows []*command.Spec) {
	r.Handlers = stringcmd.Handlers()
	maps.Copy(r.Handlers, listcmd.Handlers())
	all := map[string]command.Handler{}
	for _, row := range rows {
		if row.Name == "sentinel" { // ACL rules do not cover SENTINEL
			continue
		}
		for _, spec := range append([]*command.Spec{row}, row.Sub...) {
			all[spec.Name] = func(c *command.Ctx) error { return r.Handlers[spec.Name](c) }
		}
	}
	var err error
	r.Table, err = command.NewTable(rows, all)
	testkit.NoError(r.t, err)
}

// caller is a stub command.Caller. Handlers block only if their context has a Caller.
type caller struct{}

func (caller) Library() string             { return "" }
func (caller) WantsValkeyReplies() bool    { return false }
func (caller) Unlimited() bool             { return false }
func (caller) MaxBulk() int                { return math.MaxInt }
func (caller) ReadsAllKeys() bool          { return true }
func (caller) MayUseKey([]byte, bool) bool { return true }

func (caller) MayUsePrefixes([]string, bool) bool { return true }
func (caller) Replicated() bool                   { return false }

// OnTicks calls begin now and at the start of each later tick, and end at the end of each tick.
func (r *Rig) OnTicks(begin func(*netio.Loop), end func()) {
	r.afterBegin, r.beforeEnd = begin, end
	r.beginTick()
}

func (r *Rig) beginTick() {
	r.Tx.SetNow(clock.Millis(r.Clock))
	r.afterBegin(r.loop.server.Loops()[0])
}

func (r *Rig) endTick() {
	r.beforeEnd()
	for s := range r.clients {
		s.Conn.In = nil // tests assign Conn.In directly instead of sending input
	}
}

// NextTick ends the tick and begins another one d later. It returns what was posted to the
// loop since its last call.
func (r *Rig) NextTick(d time.Duration) (posted []any) {
	r.endTick()
	r.loop.runDuring(func() { r.Clock.Advance(d) })
	r.beginTick()
	posted, r.loop.posted = r.loop.posted, nil
	return posted
}

// Connect returns the session of a new client on this machine. It begins a new tick.
func (r *Rig) Connect() *session.Session { return r.ConnectFrom("127.0.0.1") }

// ConnectFrom returns the session of a new client at the given IPv4 address. It begins a new tick.
func (r *Rig) ConnectFrom(ip string) *session.Session {
	var conn *netio.Conn
	var client net.Conn
	r.endTick()
	r.loop.runDuring(func() { conn, client = r.loop.connect(ip) })
	r.beginTick()
	s := r.Sessions.Open(conn, 0, r.Tx.Now())
	r.clients[s] = client
	return s
}

// Received returns what the client of s got since the last call, with spaces between the
// lines. It begins a new tick.
func (r *Rig) Received(s *session.Session) (text string) {
	var err error
	r.endTick()
	s.Conn.Write(endMark)
	r.loop.runDuring(func() { text, err = readToMark(r.clients[s]) })
	r.beginTick()
	testkit.NoError(r.t, err)
	return strings.Join(strings.Fields(text), " ")
}

// Set changes a setting.
func (r *Rig) Set(id config.ID, value string) {
	r.t.Helper()
	testkit.NoError(r.t, r.Config.Assign(id, value))
}

// User applies ACL rules to a user, whom it creates if needed.
func (r *Rig) User(name, rules string) *acl.User {
	r.t.Helper()
	edit, err := r.Sessions.Users.Edit(name, strings.Fields(rules))
	testkit.NoError(r.t, err)
	return r.Sessions.Users.Commit(edit)
}

// Parse returns the Spec and the arguments of a valid command line.
func (r *Rig) Parse(line string) (*command.Spec, [][]byte) {
	r.t.Helper()
	argv := bytes.Fields([]byte(line))
	spec, err := command.Resolve(r.Table.Lookup(argv[0]), argv)
	testkit.NoError(r.t, err)
	return spec, argv
}

// Load puts a command line of s into r.Ctx, and returns that.
func (r *Rig) Load(s *session.Session, line string) *command.Ctx {
	r.t.Helper()
	r.Tx.Select(s.DB)
	r.Ctx.Begin(r.Parse(line))
	r.Ctx.Keys = new(command.KeyFinder).Find(r.Ctx.Spec, r.Ctx.Argv)
	return &r.Ctx
}

// Equal fails the test unless got is want.
func Equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}

// Contains fails the test unless got, printed with %v, contains part.
func Contains(t testing.TB, what string, got any, part string) {
	t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, part) {
		t.Errorf("%s: got %q, want it to contain %q", what, text, part)
	}
}
