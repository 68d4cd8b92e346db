// Package exectest lets a test drive the parts of a worker by hand, without an engine.
//
// The test always stands inside a tick of one loop, and holds that loop's worker lock. The clock and
// the loop move only when it says so. Commands are written as words between spaces.
package exectest

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/exec/access"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/call"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/limits"
	"sigrun/internal/exec/measure"
	"sigrun/internal/exec/messages"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/exec/turn"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

// Start is the time at which every Rig begins, in Unix milliseconds.
const Start = 1_700_000_000_000

// Rig is the parts of one worker, and what they need of a server. It has two databases.
type Rig struct {
	Clock    *clock.Manual
	Config   *config.Store
	Table    *command.Table
	State    *state.State
	Sessions session.Registry
	Measured measure.Server
	// Handlers has the commands on strings and lists. A test may add any other command of
	// the catalog, or replace one.
	Handlers map[string]command.Handler

	Tx        *keyspace.Txn
	Turn      turn.Turn
	Frame     *call.Frame // for requests
	Guard     limits.Guard
	Access    access.Checker
	Admission admission.Checker
	Runner    call.Runner
	Effects   effects.Writer
	Messages  messages.Parts
	Output    reply.Output
	Stats     measure.Recorder

	t       testing.TB
	loop    *loop
	clients map[*session.Session]net.Conn
	feed    *feed.Reader
}

// New returns a Rig that ends with the test. Its second roster belongs to no loop. Its table has the
// commands of the catalog, and those of moreRows.
func New(t testing.TB, moreRows ...*command.Spec) *Rig {
	r := &Rig{
		t: t, Clock: clock.NewManual(Start * 1000), Config: config.New(config.Options{}),
		clients: map[*session.Session]net.Conn{},
	}
	ks, err := keyspace.New(keyspace.Options{Databases: 2, Partitions: 16, Clock: r.Clock})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	t.Cleanup(workerLock.Unlock)
	r.Tx, r.State, r.loop = ks.NewTxn(workerLock, nil), state.New(ks.KeepExpired), newLoop(t)
	r.buildTable(slices.Concat(catalog.Specs(), moreRows))
	users := acl.New(acl.Options{Rows: r.Table.Commands(), Databases: 2})
	users.Commands().Bind(r.Table)
	r.Sessions = session.Registry{
		Config: r.Config, Users: users, Host: new(stats.Host), ByLoop: make([]session.LoopSessions, 2),
		Hub: pubsub.New(2, func(int) {}), Tracking: tracking.New(ks.NewHeap, ks.AddUsed),
		Waits: waits.Registry{AfterFunc: waits.TimersOf(r.Clock), Aging: &ks.Manager.Aging},
	}
	r.Measured = measure.Server{Config: r.Config, Clock: r.Clock, Table: r.Table, Delays: &r.Sessions.Host.Delays}
	r.buildParts()
	r.beginTick()
	t.Cleanup(r.endTick)
	return r
}

func (r *Rig) buildTable(rows []*command.Spec) {
	r.Handlers = stringcmd.Handlers()
	maps.Copy(r.Handlers, listcmd.Handlers())
	all := map[string]command.Handler{}
	for _, row := range rows {
		if row.Name == "sentinel" { // ACL rules do not know it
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

func (r *Rig) buildParts() {
	t, f := &r.Turn, feed.New(0)
	r.feed, _ = f.Tail()
	r.t.Cleanup(r.feed.Close)
	r.Frame = r.NewFrame(&r.Output.W, 0)
	r.Turn = turn.Turn{Tx: r.Tx, Command: &r.Frame.Ctx, Clock: r.Clock}
	r.Guard = limits.Guard{Turn: t, Sessions: &r.Sessions, Config: r.Config,
		Logf: func(_ logs.Level, format string, args ...any) { r.t.Logf(format, args...) }}
	r.Access = access.Checker{Turn: t, Users: r.Sessions.Users, Config: r.Config, Tracker: &r.Messages.Tracker}
	r.Admission = admission.Checker{
		Turn: t, State: r.State, Services: new(admission.Services), Config: r.Config, Access: &r.Access,
	}
	r.Runner = call.Runner{Effects: &r.Effects, Stats: &r.Stats, Observer: &r.Messages.Tracker}
	r.Effects = effects.Writer{
		Turn: t, Feed: f, Config: r.Config, State: r.State, Local: new(effects.Local), Dirty: new(atomic.Int64),
		Durability: &effects.Durability{Feed: f},
	}
	r.Output = reply.Output{Turn: t, Guard: &r.Guard, Durability: r.Effects.Durability}
	r.Output.W.Large = r.Output.SendLarge
	r.Messages.Init(&r.Output, &r.Sessions)
	r.Measured.Init(&r.Stats, t)
	r.Measured.Include(&r.Stats)
}

// NewFrame returns a frame whose replies go to w.
func (r *Rig) NewFrame(w *resp.Writer, origin command.Origin) *call.Frame {
	settings := &command.Settings{MaxBulk: 1 << 30, Limits: r.Config.Limits()}
	return &call.Frame{Ctx: command.Ctx{Tx: r.Tx, W: w, Origin: origin, Settings: settings, Caller: caller{}}}
}

// caller lets handlers block, which they do only for a client.
type caller struct{}

func (caller) Unsent() int                 { return 0 }
func (caller) Library() string             { return "" }
func (caller) WantsValkeyReplies() bool    { return false }
func (caller) Unlimited() bool             { return false }
func (caller) ReadsAllKeys() bool          { return true }
func (caller) MayUseKey([]byte, bool) bool { return true }

func (caller) MayUsePrefixes([]string, bool) bool { return true }
func (caller) Replicated() bool                   { return false }

func (r *Rig) beginTick() {
	r.Turn.Next = r.State.Next()
	r.Turn.Begin(r.loop.server.Loops()[0])
	r.Turn.Ticking = true
	r.Output.BeginTick()
	r.Output.StartBudget()
}

func (r *Rig) endTick() {
	r.Output.SwitchTo(nil)
	r.Output.EndTick()
	r.Turn.EndTick()
	for s := range r.clients {
		s.Conn.In = nil // a test sets it in place of sending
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

// ConnectFrom is Connect for a client at an IPv4 address.
func (r *Rig) ConnectFrom(ip string) *session.Session {
	var conn *netio.Conn
	var client net.Conn
	r.endTick()
	r.loop.runDuring(func() { conn, client = r.loop.connect(ip) })
	r.beginTick()
	s := r.Sessions.Open(conn, 0, r.Turn.Now)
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

// Fed returns the commands that entered the feed since the last call, with commas between them.
func (r *Rig) Fed() string {
	in := bytes.Join(r.feed.Views(nil, r.Effects.Feed.End()), nil)
	r.feed.Advance(len(in))
	var lines []string
	for parser := new(resp.Parser); len(in) > 0; {
		argv, n, err := parser.Next(in, nil, resp.Limits{MaxBulk: len(in)})
		if err != nil || n == 0 {
			r.t.Fatalf("the feed ends with %q: %v", in, err)
		}
		lines, in = append(lines, string(bytes.Join(argv, []byte(" ")))), in[n:]
	}
	return strings.Join(lines, ", ")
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

// Parse returns the row and the arguments of a valid command line.
func (r *Rig) Parse(line string) (*command.Spec, [][]byte) {
	r.t.Helper()
	argv := bytes.Fields([]byte(line))
	spec, err := command.Resolve(r.Table.Lookup(argv[0]), argv)
	testkit.NoError(r.t, err)
	return spec, argv
}

// Load makes a command line of s the running request.
func (r *Rig) Load(s *session.Session, line string) *command.Ctx {
	r.t.Helper()
	r.Output.SwitchTo(s)
	r.Output.BeginReply()
	r.Tx.Select(s.DB)
	spec, argv := r.Parse(line)
	r.Frame.Begin(s, spec, argv)
	r.Frame.FindKeys()
	return &r.Frame.Ctx
}

// Run loads a command line, and runs and commits it with all partitions locked.
func (r *Rig) Run(s *session.Session, line string) {
	r.t.Helper()
	c := r.Load(s, line)
	r.Tx.LockAll()
	defer r.Tx.Unlock()
	r.Runner.Run(r.Frame)
	r.Effects.Commit(c, s)
}

// Counts returns the statistics of a command.
func (r *Rig) Counts(name string) stats.Command {
	return r.Stats.Commands[r.Table.Lookup([]byte(name)).ID()]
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
