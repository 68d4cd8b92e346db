package tscmd

import (
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// staysInSource reports whether a sample at time t leaves all destinations of s alone.
func staysInSource(s series.Series, t int64) bool {
	return !slices.ContainsFunc(s.Rules(), func(r series.Rule) bool { return !r.Holds(t) })
}

// cascade carries a change of a series through its rules, and through theirs. TS.CREATERULE refuses
// cycles and long chains, but RESTORE can bring them. Every cycle leads back to the origin, as
// each series has one source.
type cascade struct {
	c      *command.Ctx
	origin offheap.Ref
	depth  int
}

// open opens a destination of s into m.
func (k cascade) open(m *keyspace.Mutable, s named, key []byte) (d named, ok bool) {
	d, ok = s.destination(k.c, key)
	return d, ok && d.Ref != k.origin && k.depth <= maxChain && m.Open(k.c.Tx, d.key)
}

// stepsPerRule is the work of passing a sample to a rule, and perhaps on to its destination.
const stepsPerRule = 20

// afford charges the work that the rules of s have if its sample at time t changes, and reports
// whether that may happen. Unless the sample is the newest, they compute its bucket again.
func (k cascade) afford(s named, t int64) bool {
	if len(s.Rules()) == 0 {
		return true
	}
	b := k.c.Budget()
	if last, _ := s.Last(); t > last.Time {
		return b.Work(stepsPerRule * len(s.Rules()))
	}
	v := s.View()
	k.depth++
	for r, key := range s.EachRule {
		first, last := r.Around(t)
		if !b.Work(stepsPerRule + v.Steps(first, last)) {
			return false
		}
		if r.Holds(t) {
			continue
		}
		if d, ok := s.destination(k.c, key); ok && k.depth <= maxChain && !k.afford(d, first) {
			return false
		}
	}
	return true
}

// put adds a sample to s, which is open in m.
func (k cascade) put(m *keyspace.Mutable, s named, x series.Sample, p series.Policy) series.Outcome {
	outcome := s.Put(x, p)
	if outcome > series.Amended {
		return outcome
	}
	m.Changed(1)
	if len(s.Rules()) > 0 {
		k.depth++
		k.feed(s, x, outcome == series.Amended)
	}
	return outcome
}

func (k cascade) feed(s named, x series.Sample, late bool) {
	last, _ := s.Last()
	for r, key := range s.EachRule {
		if !late {
			if closed, ok := r.Feed(x); ok && k.write(s, key, closed) {
				k.c.Event(command.EventModule, "ts.add:dest", key)
			}
		} else if start, _ := r.Around(last.Time); x.Time >= start || r.Holds(x.Time) {
			*r = r.Recomputed(s.View(), x.Time)
		} else {
			k.rewrite(s, r, key, x.Time)
		}
	}
}

// write sets a bucket in a destination of s.
func (k cascade) write(s named, key []byte, bucket series.Sample) bool {
	var m keyspace.Mutable
	d, ok := k.open(&m, s, key)
	return ok && k.put(&m, d, bucket, series.Overwrite) <= series.Amended
}

// erase deletes buckets from a destination of s.
func (k cascade) erase(s named, key []byte, from, to int64) {
	var m keyspace.Mutable
	if d, ok := k.open(&m, s, key); ok {
		k.delete(&m, d, from, to)
	}
}

// rewrite computes the closed bucket of time t again.
func (k cascade) rewrite(s named, r *series.Rule, key []byte, t int64) {
	again := r.Recomputed(s.View(), t)
	if bucket, ok := again.Latest(); ok {
		k.write(s, key, bucket)
	} else {
		k.erase(s, key, again.Open, again.Open)
	}
}

// delete removes the samples in [from, to] from s, which is open in m.
func (k cascade) delete(m *keyspace.Mutable, s named, from, to int64) int {
	n := s.Delete(from, to)
	if n > 0 {
		m.Changed(1)
		k.depth++
		for r, key := range s.EachRule {
			k.retract(s, r, key, from, to)
		}
	}
	return n
}

// retract brings a rule up to date after a deletion. The bucket of the newest sample that is left
// becomes the open one.
func (k cascade) retract(s named, r *series.Rule, key []byte, from, to int64) {
	first, _ := r.Around(from)
	final, _ := r.Around(to)
	last, filled := s.Last()
	if !filled {
		*r = series.NewRule(r.State.Kind, r.Buckets)
		k.erase(s, key, first, final)
		return
	}
	open, _ := r.Around(last.Time)
	if open < r.Open {
		k.erase(s, key, open, r.Open)
	}
	if to >= open {
		*r = r.Recomputed(s.View(), open)
	}
	if first < open {
		k.rewrite(s, r, key, first)
		k.erase(s, key, first+1, min(final, open)-1)
	}
	if first < final && final < open {
		k.rewrite(s, r, key, final)
	}
}

const errDelExpired = tsErr + "When a series has compactions, deleting samples or compaction buckets beyond the series retention period is not possible"

// runDel answers TS.DEL key from to: the number of samples deleted.
func runDel(c *command.Ctx) error {
	from, to, err := parseSpan(c.Argv[2:])
	if err != nil {
		return err
	}
	widenIfLinked(c)
	var m keyspace.Mutable
	s, err := mutate(c, &m, c.Keys[0])
	if err != nil {
		return err
	}
	earliest := int64(math.MaxInt64)
	for _, l := range s.liveLinks(c) {
		start, _ := l.Around(from)
		earliest = min(earliest, start)
	}
	if earliest < s.Floor() {
		return errDelExpired
	}
	k := cascade{c: c, origin: s.Ref}
	if last, _ := s.Last(); !k.afford(s, from) || !k.afford(s, min(to, last.Time)) {
		return c.Budget().Err()
	}
	m.Open(c.Tx, s.key) // a destination may have expired
	n := k.delete(&m, s, from, to)
	c.W.Int(int64(n))
	if n > 0 {
		c.Event(command.EventModule, "ts.del", s.key.B)
	}
	return nil
}
