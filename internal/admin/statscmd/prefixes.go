package statscmd

import (
	"math"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/prefixes"
)

// PrefixHandlers returns the handler of PREFIXES.
func PrefixHandlers(walker *prefixes.Walker) map[string]command.Handler {
	return map[string]command.Handler{
		"prefixes": func(c *command.Ctx) error { return countPrefixes(c, walker) },
	}
}

const (
	maxPattern = 512 // bytes

	errPattern   = command.ReplyError("ERR a pattern must have 1 to 512 bytes")
	errSeparator = command.ReplyError("ERR SEPARATOR must have 1 to 8 bytes, and no letter, digit or brace")
	errManyWalks = command.ReplyError("TRYAGAIN too many different PREFIXES are running")
)

// prefixOptions holds the parsed options of PREFIXES.
type prefixOptions struct {
	prefixes.Query
	depth           int
	count           int // maximum number of children shown per prefix
	withKeys        bool
	withCold        bool // report cold values; set if the server has a disk tier
	maxAge, timeout time.Duration
}

func parsePrefixes(c *command.Ctx) (prefixOptions, error) {
	o := prefixOptions{Query: prefixes.Query{DB: c.Tx.DB(), Separator: ":"}, depth: 2, count: defaultCount}
	o.withCold = c.Tx.Tiered()
	o.Generation.Watch(c.Tx)
	a := c.Args(1)
	for a.More() {
		switch {
		case a.Option("match"):
			o.Match = string(nextPattern(&a))
		case a.Option("type"):
			o.Type = a.TypeName()
		case a.Flag("nottl"):
			o.NoTTL = true
		case a.Option("minmemory"):
			o.MinMemory = a.IntIn(0, math.MaxInt64, "ERR MINMEMORY must be >= 0")
		case a.Option("separator"):
			o.Separator = string(a.Next())
		case a.Option("depth"):
			o.depth = int(a.IntIn(1, prefixes.MaxDepth, "ERR DEPTH must be between 1 and 6"))
		case a.Option("count"):
			o.count = int(a.IntIn(1, math.MaxInt32, "ERR COUNT is out of range"))
		case a.Flag("withkeys"):
			o.withKeys = true
		case a.Option("maxage"):
			o.maxAge = time.Duration(a.IntIn(0, math.MaxInt32, "ERR MAXAGE is out of range")) * time.Millisecond
		case a.Option("timeout"):
			o.timeout = time.Duration(a.IntIn(0, math.MaxInt32, "ERR TIMEOUT is out of range")) * time.Millisecond
		default:
			return o, command.ErrSyntax
		}
	}
	if !prefixes.ValidSeparator(o.Separator) {
		a.Fail(errSeparator)
	}
	return o, a.Err()
}

// nextPattern returns a copy of a glob pattern that will be matched against many names.
func nextPattern(a *command.Args) []byte {
	pattern := a.Next()
	if len(pattern) == 0 || len(pattern) > maxPattern {
		a.Fail(errPattern)
		return nil
	}
	return slices.Clone(pattern)
}

// prefixWait is the state of a PREFIXES command that waits for its background scan.
type prefixWait struct {
	walk     *prefixes.Walk
	deadline clock.Mono // on the real clock
}

// satisfied reports whether the scan is complete or the deadline has passed. Asking for the result also keeps the scan
// from being dropped as unused.
func (w *prefixWait) satisfied() bool {
	return w.walk.Result().Complete || clock.Real.Mono() >= w.deadline
}

// countPrefixes implements PREFIXES. The client blocks during a background scan, and the command then runs again to
// reply.
func countPrefixes(c *command.Ctx, walker *prefixes.Walker) error {
	o, err := parsePrefixes(c)
	if err != nil {
		return err
	}
	wait := &prefixWait{deadline: math.MaxInt64}
	if c.Resumed != nil {
		wait = c.Resumed.Job.(*prefixWait)
	} else if o.timeout > 0 {
		wait.deadline = clock.Real.Mono().Add(o.timeout)
	}
	published := walker.Published.Next()
	// The user's rights may have changed during the wait.
	readable := exec.ReadablePatterns(c)
	if wait.walk == nil || !wait.walk.Answers(o.Query, readable) || wait.walk.Dropped() {
		wait.walk = walker.Join(o.Query, exec.SessionOf(c).User().Name(), readable, o.maxAge)
	}
	if wait.walk == nil {
		return errManyWalks
	}
	if wait.satisfied() || !c.MayBlock() {
		o.reply(c.W, wait.walk.Result())
		return nil
	}
	// The command also runs again at its deadline, and often enough to keep a slow walk from being dropped.
	timeLeft := wait.deadline.Sub(clock.Real.Mono())
	stopTimer := clock.AfterFunc(clock.Real, min(timeLeft, prefixes.AskEvery), walker.Published.Fire)
	return &command.Wait{
		Reason: command.ForResult, Until: published, Job: wait, Ended: stopTimer,
		Timeout: command.Timeout{Reply: (*resp.Writer).NullArray},
	}
}

func (o *prefixOptions) reply(w *resp.Writer, r *prefixes.Result) {
	var total prefixes.Counts
	for _, row := range r.Rows {
		if row.Depth == 1 {
			total.Add(row.Counts)
		}
	}
	w.Map(3 + o.countFields())
	w.BulkString("complete")
	w.Bool(r.Complete)
	w.BulkString("progress")
	w.Double(math.Floor(r.Progress*1e4) / 1e4)
	o.replyCounts(w, total)

	w.BulkString("prefixes")
	mark, n := w.Mark(), 0
	var siblings [prefixes.MaxDepth + 2]int // rows seen under the current parent, by depth
	deepest := o.depth                      // lowered to skip the children of an omitted row
	for i := range r.Rows {
		row := &r.Rows[i]
		if row.Depth > deepest {
			continue
		}
		siblings[row.Depth]++
		siblings[row.Depth+1] = 0
		if siblings[row.Depth] > o.count {
			deepest = row.Depth
			continue
		}
		deepest = o.depth
		o.replyRow(w, row)
		n++
	}
	w.PatchArray(mark, n)
}

func (o *prefixOptions) replyRow(w *resp.Writer, row *prefixes.Row) {
	fields := 2 + o.countFields()
	if o.withKeys {
		fields++
	}
	w.Map(fields)
	textField(w, "prefix", row.Prefix)
	intField(w, "depth", int64(row.Depth))
	o.replyCounts(w, row.Counts)
	if !o.withKeys {
		return
	}
	w.BulkString("largest")
	w.Map(len(row.Largest))
	for _, k := range row.Largest {
		intField(w, k.Name, k.Memory)
	}
}

// countFields is how many fields replyCounts writes.
func (o *prefixOptions) countFields() int {
	if o.withCold {
		return 4
	}
	return 3
}

func (o *prefixOptions) replyCounts(w *resp.Writer, c prefixes.Counts) {
	intField(w, "keys", c.Keys)
	intField(w, "memory", c.Memory)
	if o.withCold {
		intField(w, "cold", c.Cold)
	}
	intField(w, "no-ttl", c.NoTTL)
}

func intField(w *resp.Writer, name string, n int64) {
	w.BulkString(name)
	w.Int(n)
}

func textField(w *resp.Writer, name, text string) {
	w.BulkString(name)
	w.BulkString(text)
}
