package statscmd

import (
	"math"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/trace"
)

// TraceHandlers returns the subcommands of TRACE by full name.
func TraceHandlers() map[string]command.Handler {
	return map[string]command.Handler{
		"trace|help":  traceHelp,
		"trace|read":  readTrace,
		"trace|start": startTrace,
		"trace|stop":  stopTrace,
	}
}

const (
	traceSeconds    = 30
	maxTraceSeconds = 3600
	traceEntries    = 10_000

	errManyTraces = command.ReplyError("TRYAGAIN too many traces are running")
	errNoTrace    = command.ReplyError("ERR no such trace")
)

func startTrace(c *command.Ctx) error {
	t := &trace.Trace{Owner: exec.SessionOf(c).User().Name(), Sample: 1, Count: traceEntries}
	seconds := int64(traceSeconds)
	a := c.Args(2)
	for a.More() {
		switch {
		case a.Option("command"):
			t.Command = nextPattern(&a)
		case a.Option("key"):
			t.Key = nextPattern(&a)
		case a.Option("client"):
			t.Client = nextPattern(&a)
		case a.Option("user"):
			t.User = nextPattern(&a)
		case a.Option("slower"):
			t.MinDuration = time.Duration(a.IntIn(0, math.MaxInt32, "ERR SLOWER is out of range")) * time.Microsecond
		case a.Option("sample"):
			t.Sample = uint64(a.IntIn(1, math.MaxInt32, "ERR SAMPLE is out of range"))
		case a.Option("count"):
			t.Count = int(a.IntIn(1, math.MaxInt32, "ERR COUNT is out of range"))
		case a.Option("duration"):
			seconds = a.IntIn(1, maxTraceSeconds, "ERR DURATION must be between 1 and 3600")
		default:
			return command.ErrSyntax
		}
	}
	if err := a.Err(); err != nil {
		return err
	}
	e := exec.EngineOf(c)
	t.Deadline = e.Clock.Mono().Add(time.Duration(seconds) * time.Second)
	id, ok := e.Stats.Traces.Start(t)
	if !ok {
		return errManyTraces
	}
	exec.RecorderOf(c).WatchTraces() // trace the rest of this pipeline too
	c.W.Int(id)
	return nil
}

// findTrace returns the user's trace whose ID is argument 2.
func findTrace(c *command.Ctx) (*trace.Trace, error) {
	a := c.Args(2)
	t := exec.EngineOf(c).Stats.Traces.Find(a.Int(), exec.SessionOf(c).User().Name())
	if t == nil {
		a.Fail(errNoTrace)
	}
	return t, a.Err()
}

func stopTrace(c *command.Ctx) error {
	t, err := findTrace(c)
	if err != nil {
		return err
	}
	t.Stop()
	c.W.OK()
	return nil
}

func readTrace(c *command.Ctx) error {
	t, err := findTrace(c)
	if err != nil {
		return err
	}
	entries, dropped, running := t.Read()
	c.W.Map(3)
	c.W.BulkString("running")
	c.W.Bool(running)
	intField(c.W, "dropped", dropped)
	c.W.BulkString("commands")
	c.W.Array(len(entries))
	for i := range entries {
		replyTraced(c.W, &entries[i])
	}
	return nil
}

func replyTraced(w *resp.Writer, e *trace.Entry) {
	w.Map(9)
	intField(w, "time-usec", int64(e.Time))
	intField(w, "usec", e.Duration.Microseconds())
	intField(w, "reply-bytes", int64(e.ReplyBytes))
	intField(w, "db", int64(e.DB))
	textField(w, "addr", e.Addr)
	textField(w, "name", e.Name)
	textField(w, "user", e.User)
	textField(w, "within", e.Within)
	w.BulkString("command")
	w.Array(len(e.Args))
	for _, arg := range e.Args {
		w.Bulk(arg)
	}
}

func traceHelp(c *command.Ctx) error {
	c.Help(
		"START [COMMAND <pattern>] [KEY <pattern>] [CLIENT <pattern>] [USER <pattern>] [SLOWER <microseconds>]",
		"      [SAMPLE <ratio>] [COUNT <n>] [DURATION <seconds>]",
		"    Collect the commands that match, for 30 seconds or 10000 commands by default. Returns an ID.",
		"READ <id>",
		"    Return the commands collected since the last READ. At most 1000 are buffered; the rest are dropped.",
		"STOP <id>",
		"    End the trace early.",
	)
	return nil
}
