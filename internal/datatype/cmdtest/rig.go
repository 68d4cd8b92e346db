// Package cmdtest runs command handlers without a server. It provides a command
// table and a keyspace, and captures each command's reply, effects and keyspace events.
package cmdtest

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// Start is the initial time of a Rig's clock, in Unix milliseconds.
const Start = 1_700_000_000_000

// maxBulk is the largest string that a Rig allows, in bytes: the server's own
// default.
const maxBulk = 512 << 20

// Rig runs commands. It is not safe for concurrent use.
type Rig struct {
	// Ctx is what handlers are given; tests may change its settings.
	Ctx command.Ctx
	// Mode is the mode in which commands run.
	Mode keyspace.Mode

	t                testing.TB
	table            *command.Table
	keyspace         *keyspace.Keyspace
	workerLock       *keyspace.WorkerLock
	writer           resp.Writer
	now              clock.UnixMilli
	db               int
	argv             [][]byte
	pos              []command.KeyPos
	expiredOrEvicted []byte
	encoded          feed.Commands // scratch
	effects          []byte
	events           []string
}

// New returns a Rig with these handlers, whose keyspace is checked and closed
// when the test ends.
func New(t testing.TB, handlers ...map[string]command.Handler) *Rig {
	t.Helper()
	return NewWithRows(t, nil, handlers...)
}

// NewWithRows is like [New], but adds command specs that are not in the catalog, such as a module's.
func NewWithRows(t testing.TB, rows []*command.Spec, handlers ...map[string]command.Handler) *Rig {
	t.Helper()
	all := map[string]command.Handler{}
	for _, h := range handlers {
		for name, run := range h {
			all[name] = run
		}
	}
	table, err := command.NewTable(slices.Concat(catalog.Specs(), rows), all)
	if err != nil {
		t.Fatal(err)
	}
	ks, err := keyspace.New(keyspace.Options{Databases: 16, Clock: clock.NewManual(Start * 1000)})
	if err != nil {
		t.Fatal(err)
	}
	r := newRig(t, table, ks)
	t.Cleanup(r.close)
	return r
}

// Beside returns another Rig on the keyspace of r, like another client. It has its own clock, and may run at the same
// time as r.
func (r *Rig) Beside() *Rig { return newRig(r.t, r.table, r.keyspace) }

func newRig(t testing.TB, table *command.Table, ks *keyspace.Keyspace) *Rig {
	r := &Rig{t: t, table: table, keyspace: ks, workerLock: ks.NewWorkerLock(), now: Start}
	r.Ctx.Tx = ks.NewTxn(r.workerLock, r)
	r.Ctx.W = &r.writer
	r.Ctx.Settings = &command.Settings{MaxBulk: maxBulk, Events: r}
	r.Ctx.Outcome.Effects.Wanted = true
	return r
}

func (r *Rig) close() {
	r.workerLock.Lock()
	r.Ctx.Tx.LockAll()
	if err := r.Ctx.Tx.Global().Check(); err != nil {
		r.t.Errorf("the keyspace is damaged: %v", err)
	}
	r.Ctx.Tx.Unlock()
	r.workerLock.Unlock()
	if err := r.keyspace.Close(); err != nil {
		r.t.Error(err)
	}
}

// KeyEvent implements command.Events.
func (r *Rig) KeyEvent(_ command.EventClass, event string, key []byte, db int) {
	text := event + ":" + string(key)
	if db != r.db {
		text += "@" + strconv.Itoa(db)
	}
	r.events = append(r.events, text)
}

// FieldEvent implements command.Events.
func (r *Rig) FieldEvent(string, []byte, [][]byte, int) {}

// Wants implements command.Events. A Rig has Valkey's events only.
func (r *Rig) Wants(classes command.EventClass) bool {
	return classes&^(command.EventOverwritten|command.EventTypeChanged) != 0
}

// WantsFields implements command.Events.
func (r *Rig) WantsFields() bool { return false }

// ExpiredOrEvicted implements keyspace.Observer.
func (r *Rig) ExpiredOrEvicted(_ *keyspace.Txn, key []byte, _ keyspace.Reason) {
	r.expiredOrEvicted = resp.AppendCommand(r.expiredOrEvicted, "UNLINK", string(key))
	r.Ctx.Event(command.EventExpired, "expired", key)
}

// FieldsExpired implements keyspace.Observer.
func (r *Rig) FieldsExpired(_ *keyspace.Txn, key []byte, parts [][]byte, gone bool) {
	words := []string{"HDEL", string(key)}
	for _, p := range parts {
		words = append(words, string(p))
	}
	r.expiredOrEvicted = resp.AppendCommand(r.expiredOrEvicted, words...)
	r.Ctx.Event(command.EventExpired|command.EventHash, "hexpired", key)
	if gone {
		r.Ctx.Event(command.EventGeneric, "del", key)
	}
}

// Keyspace is what the commands work on.
func (r *Rig) Keyspace() *keyspace.Keyspace { return r.keyspace }

// Now is the time of the Rig's clock.
func (r *Rig) Now() clock.UnixMilli { return r.now }

// Advance moves the clock forward.
func (r *Rig) Advance(ms int64) { r.SetNow(r.now.AddMillis(ms)) }

// SetNow sets the clock.
func (r *Rig) SetNow(ms clock.UnixMilli) { r.now = ms }

// Select changes the database.
func (r *Rig) Select(db int) { r.db = db }

// Do runs a command line and returns the reply in the bytes of the protocol.
func (r *Rig) Do(words ...string) string {
	r.argv = r.argv[:0]
	for _, w := range words {
		r.argv = append(r.argv, []byte(w))
	}
	r.Run(r.argv)
	return string(r.writer.Buf)
}

// Line splits a command line at spaces, runs it, and returns the raw reply.
func (r *Rig) Line(line string) string { return r.Do(strings.Fields(line)...) }

// Ask runs a command line and returns its reply as a tree.
func (r *Rig) Ask(t testing.TB, words ...string) testkit.Reply {
	t.Helper()
	r.Do(words...)
	return r.reply(t)
}

// reply parses the reply to the last command.
func (r *Rig) reply(t testing.TB) testkit.Reply {
	t.Helper()
	reply, err := testkit.ReadReply(bufio.NewReader(bytes.NewReader(r.writer.Buf)))
	if err != nil {
		t.Fatalf("%q is no reply: %v", r.writer.Buf, err)
	}
	return reply
}

// Run runs a command line; its reply is in Ctx.W until the next one. It doesn't
// allocate by itself.
func (r *Rig) Run(argv [][]byte) {
	c := &r.Ctx
	r.writer.Buf, r.effects = r.writer.Buf[:0], r.effects[:0]
	r.expiredOrEvicted, r.events = r.expiredOrEvicted[:0], r.events[:0]
	spec := r.resolve(argv)
	if spec == nil {
		return
	}
	c.Begin(spec, argv)
	c.Tx.SetNow(r.now)
	c.Tx.Select(r.db)
	c.Tx.Begin(r.Mode)
	r.findKeys(spec, argv)
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	if spec.NeedsAllPartitions(argv) {
		c.Tx.LockAll()
	} else {
		c.Tx.Lock(c.Keys)
	}
	defer c.Tx.Unlock()
	if err := spec.Run(c); err != nil {
		r.writer.Error(err.Error())
	}
	r.effects = append(r.effects, r.expiredOrEvicted...)
	if c.Tx.Changes() > 0 {
		c.Outcome.Effects.AddTo(&r.encoded, argv)
		r.effects = r.encoded.AppendTo(r.effects)
		r.encoded.Reset()
	}
}

// resolve finds the command, and answers if there is none or the number of
// arguments is wrong.
func (r *Rig) resolve(argv [][]byte) *command.Spec {
	spec := command.Select(r.table.Lookup(argv[0]), argv)
	switch {
	case spec == nil:
		r.writer.Error("ERR unknown command")
		return nil
	case spec.Run == nil || !spec.ArityOK(len(argv)):
		r.writer.Error("ERR wrong number of arguments for '" + spec.Name + "' command")
		return nil
	}
	return spec
}

// findKeys fills Ctx.Keys with the keys of argv, or leaves it empty if they cannot be located.
func (r *Rig) findKeys(spec *command.Spec, argv [][]byte) {
	c := &r.Ctx
	c.Keys = c.Keys[:0]
	var err error
	if r.pos, err = spec.AppendKeys(argv, r.pos[:0]); err != nil {
		return
	}
	for _, p := range r.pos {
		c.Keys = append(c.Keys, keyspace.KeyOf(argv[p.Index]))
	}
}

// Effects returns, as text, what the last command added to the feed. Deletions of
// expired keys come first.
func (r *Rig) Effects() []string {
	var lines []string
	for _, args := range r.logged() {
		lines = append(lines, strings.Join(args, " "))
	}
	return lines
}

// ReplayOn runs the effects of the last command on another Rig.
func (r *Rig) ReplayOn(replica *Rig) {
	for _, args := range r.logged() {
		if reply := replica.Do(args...); reply[0] == '-' {
			r.t.Errorf("the replica refuses %q: %s", args, reply)
		}
	}
}

// logged returns the commands that the last one added to the feed.
func (r *Rig) logged() [][]string {
	var p resp.Parser
	var commands [][]string
	for b := r.effects; len(b) > 0; {
		args, n, err := p.Next(b, nil, resp.Limits{MaxBulk: maxBulk})
		if err != nil || n == 0 {
			r.t.Fatalf("the feed holds no commands: %q", b)
		}
		words := make([]string, len(args))
		for i, a := range args {
			words[i] = string(a)
		}
		commands = append(commands, words)
		b = b[n:]
	}
	return commands
}

// Events returns the last command's keyspace events in the form "set:key". Events
// outside the selected database end in "@" and the database's number.
func (r *Rig) Events() []string { return r.events }

// Allocs runs the command lines on r in order, and fails if one allocates on the Go
// heap after its first run. Words may be quoted as in scripts. Invariant builds skip
// the test, because their checks allocate.
func Allocs(t *testing.T, r *Rig, lines ...string) {
	t.Helper()
	if invariant.Enabled {
		t.Skip("checks of invariants allocate")
	}
	r.Ctx.Settings.Events = nil // recording events in the Rig would allocate
	for _, line := range lines {
		t.Run(line[:min(len(line), 100)], func(t *testing.T) {
			argv, ok := resp.AppendWords(nil, []byte(line))
			if !ok {
				t.Fatalf("unbalanced quotes: %s", line)
			}
			r.Run(argv)
			testkit.Allocs(t, 0, func() { r.Run(argv) })
		})
	}
}
