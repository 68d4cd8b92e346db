package tscmd

import (
	"cmp"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

const (
	errNotSeries = tsErr + "the key is not a TSDB key"
	errTooOld    = tsErr + "Timestamp is older than retention"
	errDuplicate = tsErr + "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode"
	errAmount    = tsErr + "invalid increase/decrease value"
	errIncrNaN   = tsErr + "cannot increment/decrement NaN value"
	errIncrLate  = bareErr + "timestamp must be equal to or higher than the maximum existing timestamp"
)

// add puts a into s, which is open in m, and replies unless it fails.
func (f family) add(c *command.Ctx, m *keyspace.Mutable, s named, a *addition) error {
	a.policy = cmp.Or(a.policy, s.Options().Policy, series.Block+series.Policy(f.config.Int(settingDuplicatePolicy)))
	a.near = s.Ignores(a.Sample)
	if a.near && a.policy == series.KeepLast {
		last, _ := s.Last()
		a.outcome = series.Unchanged
		c.W.Int(last.Time)
		return nil
	}
	k := cascade{c: c, origin: s.Ref}
	if len(s.Rules()) > 0 {
		if !k.afford(s, a.Time) {
			return c.Budget().Err()
		}
		m.Open(c.Tx, s.key) // a destination may have expired
	}
	stored := s.Stored()
	a.outcome = k.put(m, s, a.Sample, a.policy)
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

// openOrCreate opens the command's series for a sample at time t, and enters the shards that this needs.
func (f family) openOrCreate(c *command.Ctx, m *keyspace.Mutable, t int64, options words) (s named, created bool, err error) {
	k, policy := c.Keys[0], f.config.String(settingCompactionPolicy)
	if policy != "" {
		if o, ok := c.Tx.LookupRaw(k); !ok || c.Tx.Expiry().Hides(o) {
			widen(c)
		}
	}
	if s, err = mutate(c, m, k); err == nil && !staysInSource(s.Series, t) {
		widen(c)
		s, err = mutate(c, m, k)
	}
	if err != errNoKey {
		return s, false, err
	}
	d := f.defaults()
	if err := d.parse(c, options); err != nil {
		return s, false, err
	}
	f.compact(c, d.store(c, k), policy)
	s, err = mutate(c, m, k)
	return s, true, err
}

// runAdd answers TS.ADD key time value [option ...]: the time.
func (f family) runAdd(c *command.Ctx) error {
	var a addition
	if err := a.parse(c, c.Argv[1:]); err != nil {
		return err
	}
	var m keyspace.Mutable
	s, created, err := f.openOrCreate(c, &m, a.Time, c.Argv[4:])
	if err == errWrongType {
		return errNotSeries
	} else if err == nil && !created {
		err = parsePolicy(c.Argv[4:], "on_duplicate", &a.policy)
	}
	if err != nil {
		return err
	}
	if err := f.add(c, &m, s, &a); err != nil || a.outcome == series.Unchanged {
		return err
	}
	if c.Propagating() && (created || !a.verbatim()) {
		a.addEffect(c)
	}
	c.Event(command.EventModule, "ts.add", s.key.B)
	return nil
}

// runMAdd answers TS.MADD (key time value) ...: for each its time or its error.
func (f family) runMAdd(c *command.Ctx) error {
	if len(c.Argv)%3 != 1 {
		return command.ErrArity(c.Spec)
	}
	for i, k := range c.Keys {
		if s, ok := peek(c, k); ok && len(s.Rules()) > 0 {
			if t, _ := timeOrNow(c, c.Arg(3*i+2)); !staysInSource(s.Series, t) {
				widen(c)
				break
			}
		}
	}
	c.W.Array(len(c.Keys))
	done, verbatim := make([]addition, 0, 16), true
	late := backfill{c: c}
	for i, k := range c.Keys {
		var a addition
		if err := f.addToExisting(c, &late, k, c.Argv[3*i+1:], &a); err != nil {
			c.W.Error(err.Error())
		} else if a.outcome != series.Unchanged {
			c.Event(command.EventModule, "ts.add", k.B)
		}
		if c.Propagating() {
			done, verbatim = append(done, a), verbatim && a.verbatim()
		}
	}
	late.finish()
	if !verbatim {
		addEffects(c, done)
	}
	return nil
}

func (f family) addToExisting(c *command.Ctx, late *backfill, k keyspace.Key, args words, a *addition) error {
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
	late.before(s)
	err = f.add(c, &m, s, a)
	late.after(s, a)
	return err
}

// runIncrBy answers TS.INCRBY and TS.DECRBY key amount [TIMESTAMP time] [option ...]: the time.
func (f family) runIncrBy(c *command.Ctx) (err error) {
	amount, ok := num.ParseFloat(c.Arg(2))
	if !ok {
		return errAmount
	} else if c.Spec.Name == "ts.decrby" {
		amount = -amount
	}
	t := c.Now()
	if rest, ok := words(c.Argv[3:]).after("timestamp"); ok {
		if t, err = timeOrNow(c, rest.at(0)); err != nil {
			return err
		}
	}
	if s, ok := peek(c, c.Keys[0]); ok && c.Origin == command.FromReplay {
		last, _ := s.Last()
		t = max(t, last.Time) // an older primary sends no time, and its clock may be ahead
	}
	var m keyspace.Mutable
	s, _, err := f.openOrCreate(c, &m, t, c.Argv[3:])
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
	if err := f.add(c, &m, s, &a); err != nil || a.outcome == series.Unchanged {
		return err
	}
	if c.Propagating() {
		c.Effect([]byte(c.Spec.Name), s.key.B, c.Arg(2), []byte("TIMESTAMP"), decimal(t))
	}
	c.Event(command.EventGeneric, c.Spec.Name, s.key.B)
	return nil
}
