package tscmd

import (
	"cmp"
	"errors"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// TS.ADD, TS.MADD, TS.INCRBY and TS.DECRBY take the same steps for a sample:
//
//  1. They lock more partitions if the sample may reach the destination of a rule (locking.go). That comes before any
//     change, because it may release the command's own partitions for a moment.
//  2. They store the sample and pass it to the rules (add, and cascade.go). TS.MADD has a shortcut for late samples
//     (backfill.go).
//  3. They propagate it in a form that does not depend on a replica's clock or default policy (addition.go).

const (
	errNotSeries = tsErr + "the key is not a TSDB key"
	errTooOld    = tsErr + "Timestamp is older than retention"
	errDuplicate = tsErr + "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, " +
		"or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM"
	errAmount   = tsErr + "invalid increase/decrease value"
	errIncrNaN  = tsErr + "cannot increment/decrement NaN value"
	errIncrLate = bareErr + "timestamp must be equal to or higher than the maximum existing timestamp"
)

// add stores a sample in the series s, passes it to the compaction rules, and replies with its time. m is the key of s,
// opened for writing. If add returns an error, it has not replied.
//
// It records in a which duplicate policy applied and what became of the sample. The caller needs both to propagate it.
func (in instance) add(c *command.Ctx, m *keyspace.Mutable, s keyedSeries, a *addition) error {
	a.policy = cmp.Or(a.policy, s.Options().Policy, in.duplicatePolicy())
	a.nearDuplicate = s.Ignores(a.Sample)
	// IGNORE applies only under the policy LAST. The client then gets the time of the sample that stays.
	if a.nearDuplicate && a.policy == series.KeepLast {
		a.outcome = series.Unchanged
		last, _ := s.Last()
		c.W.Int(last.Time)
		return nil
	}

	// The budget pays for the rules in advance, so that a refusal cannot leave a destination behind its source.
	rules := cascade{c: c, origin: s.Ref}
	if len(s.Rules()) > 0 {
		if !rules.charge(s, a.Time) {
			return c.Budget().Err()
		}
		m.Open(c.Tx, s.key) // charge may have deleted an expired destination, which invalidates m
	}
	stored := s.Stored()
	a.outcome = rules.put(m, s, a.Sample, a.policy)
	a.inserted = a.outcome == series.Amended && s.Stored() > stored

	switch a.outcome {
	case series.Expired:
		return errTooOld
	case series.Refused:
		return errDuplicate
	}
	c.W.Int(a.Time)
	return nil
}

// errRelocked makes a handler start over: other commands have run, so the present time may have changed.
var errRelocked = errors.New("the partitions were locked again")

// openOrCreate opens the command's key into m, and locks the partitions that a sample at time t needs. If the key is
// missing, it creates the series from the arguments c.Argv[options:], and returns true. It may return errRelocked.
func (in instance) openOrCreate(c *command.Ctx, m *keyspace.Mutable, t int64, options int) (keyedSeries, bool, error) {
	k := c.Keys[0]
	s, err := mutate(c, m, k)
	exists, again := err == nil, false
	var policy []policyRule
	switch {
	case exists && reachesDestination(s.Series, t, 0):
		again, err = lockDestinations(c, s)
	case err == errNoKey:
		// validated when the setting was set
		policy, _ = parseCompactionPolicy(in.config.String(settingCompactionPolicy))
		again, err = lockPolicy(c, k.B, policy)
	}
	if again && err == nil {
		return s, false, errRelocked
	}
	if err != nil {
		return s, false, err
	}
	if exists { // an existing series keeps its options, so only check the syntax
		a := c.Args(options)
		checkOptions(c, &a, options, seriesOptions)
		return s, false, a.Err()
	}

	d, err := in.define(c, options)
	if err != nil {
		return s, false, err
	}
	s = d.create(c, k)
	in.applyCompactionPolicy(c, s, policy)
	s, err = mutate(c, m, k)
	return s, true, err
}

// runAdd answers TS.ADD key time value [option ...] with the time.
func (in instance) runAdd(c *command.Ctx) error {
	const firstOption = 4
	var a addition
	if err := a.parse(c, c.Argv[1:]); err != nil {
		return err
	}
	var m keyspace.Mutable
	s, created, err := in.openOrCreate(c, &m, a.Time, firstOption)
	if err == errRelocked {
		return in.runAdd(c)
	}
	if err == errWrongType {
		return errNotSeries
	}
	if err != nil {
		return err
	}
	options := c.Args(firstOption)
	// On an existing series, ON_DUPLICATE overrides the policy for this one sample.
	if !created && options.Seek("on_duplicate") {
		a.policy = takePolicy(&options)
	}
	if err := options.Err(); err != nil {
		return err
	}

	if err := in.add(c, &m, s, &a); err != nil || a.outcome == series.Unchanged {
		return err
	}
	if c.Propagating() && (created || !a.verbatim()) {
		a.propagate(c)
	}
	c.Event(command.EventModule, "ts.add", s.key.B)
	return nil
}

// runMAdd answers TS.MADD (key time value) ... with the time or the error of each sample.
func (in instance) runMAdd(c *command.Ctx) error {
	if len(c.Argv)%3 != 1 {
		return command.ErrArity(c.Spec)
	}
	if anyReachesDestination(c) {
		if _, err := lockIfLinked(c); err != nil {
			return err
		}
	}

	const usualSamples = 16 // up to this many samples need no heap allocation
	done := make([]addition, 0, usualSamples)
	verbatim := true
	late := backfill{c: c}
	c.W.Array(len(c.Keys))
	for i, k := range c.Keys {
		var a addition
		if err := in.addToExisting(c, &late, k, c.Argv[3*i+1:], &a); err != nil {
			c.W.Error(err.Error())
		} else if a.outcome != series.Unchanged {
			c.Event(command.EventModule, "ts.add", k.B)
		}
		if c.Propagating() {
			done = append(done, a)
			verbatim = verbatim && a.verbatim()
		}
	}
	late.finish()

	if !verbatim {
		propagateAll(c, done)
	}
	return nil
}

// anyReachesDestination reports whether any sample of TS.MADD may change the destination of a compaction rule.
func anyReachesDestination(c *command.Ctx) bool {
	var pending int64
	for i, k := range c.Keys {
		s, ok := peek(c, k)
		if !ok || len(s.Rules()) == 0 {
			continue
		}
		t, _ := timeOrNow(c, c.Arg(3*i+2))
		if reachesDestination(s.Series, t, pending) {
			return true
		}
		pending = max(pending, t)
	}
	return false
}

// addToExisting adds one sample of TS.MADD, and replies unless it fails. args begin with its key.
func (in instance) addToExisting(c *command.Ctx, late *backfill, k keyspace.Key, args [][]byte, a *addition) error {
	if err := a.parse(c, args); err != nil {
		return err
	}
	var m keyspace.Mutable
	s, err := mutate(c, &m, k)
	if err != nil {
		return errNotSeries
	}
	if late.insert(&m, s, a) {
		c.W.Int(a.Time)
		return nil
	}

	late.beforeAdd(s)
	err = in.add(c, &m, s, a)
	late.afterAdd(s, a)
	return err
}

// runIncrBy answers TS.INCRBY and TS.DECRBY key amount [TIMESTAMP time] [option ...] with the time.
func (in instance) runIncrBy(c *command.Ctx) error {
	const firstOption = 3
	amount, ok := num.ParseFloatOrHex(c.Arg(2))
	if !ok {
		return errAmount
	}
	if c.Spec.Name == "ts.decrby" {
		amount = -amount
	}
	t, err := incrementTime(c, c.Args(firstOption))
	if err != nil {
		return err
	}

	var m keyspace.Mutable
	s, _, err := in.openOrCreate(c, &m, t, firstOption)
	if err == errRelocked {
		return in.runIncrBy(c)
	}
	if err != nil {
		return err
	}
	last, _ := s.Last()
	switch {
	case t < last.Time:
		return errIncrLate
	case math.IsNaN(last.Value):
		return errIncrNaN
	}

	a := addition{Sample: series.Sample{Time: t, Value: last.Value + amount}, policy: series.KeepLast}
	if err := in.add(c, &m, s, &a); err != nil || a.outcome == series.Unchanged {
		return err
	}
	if c.Propagating() {
		c.Effect([]byte(c.Spec.Name), s.key.B, c.Arg(2), []byte("TIMESTAMP"), decimal(t))
	}
	c.Event(command.EventGeneric, c.Spec.Name, s.key.B)
	return nil
}

// incrementTime is the time of the sample that TS.INCRBY or TS.DECRBY adds.
func incrementTime(c *command.Ctx, options command.Args) (t int64, err error) {
	t = int64(c.Now())
	if options.Seek("timestamp") {
		if t, err = timeOrNow(c, options.Peek()); err != nil {
			return 0, err
		}
	}
	if c.Origin != command.FromReplay {
		return t, nil
	}
	// An older primary sends no time, and its clock may be ahead of ours.
	if s, ok := peek(c, c.Keys[0]); ok {
		last, _ := s.Last()
		t = max(t, last.Time)
	}
	return t, nil
}
