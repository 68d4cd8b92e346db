package exec

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/telemetry/stats"
)

// workerRig lets a test drive the stages of one real worker by hand.
type workerRig struct {
	*exectest.Rig
	w    *worker
	t    testing.TB
	feed *feed.Reader
}

func newWorkerRig(t testing.TB, moreRows ...*command.Spec) *workerRig {
	r := &workerRig{Rig: exectest.New(t, moreRows...), t: t}
	maps.Copy(r.Handlers, Handlers())
	e := NewEngine(Options{
		Keyspace: r.Tx.Keyspace(), Table: r.Table, Config: r.Config, Clock: r.Clock, ACL: r.Sessions.Users,
		Feed: feed.New(0), Loops: 2,
	})
	t.Cleanup(e.Close)
	r.feed, _ = e.Feed.Tail()
	t.Cleanup(r.feed.Close)
	r.w = e.addWorker(0, r.WorkerLock)
	r.w.turn.monitor, r.WorkerLock.Preempted = nil, nil // the test keeps the loop, even during a slow command
	r.Tx, r.State, r.Sessions = r.w.tx, e.State, &e.Sessions
	r.OnTicks(r.beginTick, r.endTick)
	return r
}

func (r *workerRig) beginTick(l *netio.Loop) {
	r.w.turn.loop = l // set early, so that the engine does not learn of the loop and posts nothing to it
	r.w.prepareTurn(l)
	r.w.turn.ticking = true
	r.w.output.beginTick()
	r.w.output.startBudget()
}

func (r *workerRig) endTick() {
	r.w.output.switchTo(nil)
	r.w.output.endTick()
	r.w.turn.endTick()
}

// Fed returns the commands that entered the feed since the last call, with commas between them.
func (r *workerRig) Fed() string {
	in := bytes.Join(r.feed.Views(nil, r.w.engine.Feed.End()), nil)
	r.feed.Advance(len(in))
	var lines []string
	for parser := new(resp.Parser); len(in) > 0; {
		argv, n, err := parser.Next(in, nil, resp.Limits{MaxBulk: len(in)})
		if err != nil || n == 0 {
			r.t.Fatalf("the feed ends with %q (error %v), want a complete command", in, err)
		}
		lines, in = append(lines, string(bytes.Join(argv, []byte(" ")))), in[n:]
	}
	return strings.Join(lines, ", ")
}

// Load makes a command line of s the running request.
func (r *workerRig) Load(s *session.Session, line string) *command.Ctx {
	r.t.Helper()
	r.w.output.switchTo(s)
	r.w.output.beginReply()
	r.Tx.Select(s.DB)
	spec, argv := r.Parse(line)
	r.w.frame.begin(s, spec, argv)
	r.w.frame.findKeys()
	return &r.w.frame.ctx
}

// Run loads a command line, and runs and commits it with all partitions locked.
func (r *workerRig) Run(s *session.Session, line string) {
	r.t.Helper()
	c := r.Load(s, line)
	r.Tx.LockAll()
	defer r.Tx.Unlock()
	r.w.runCommand(&r.w.frame)
	r.w.effects.commit(c, s)
}

// Counts returns the statistics of a command.
func (r *workerRig) Counts(name string) stats.Command {
	return r.w.stats.Commands[r.Table.Lookup([]byte(name)).ID()]
}
