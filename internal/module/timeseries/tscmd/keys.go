package tscmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// Most errors begin with tsErr. Some have no code.
const (
	tsErr   = command.ReplyError("ERR TSDB: ")
	bareErr = command.ReplyError("TSDB: ")

	errNoKey     = tsErr + "the key does not exist"
	errWrongType = "ERR " + command.ErrWrongType
)

// named is a series with its key.
type named struct {
	series.Series
	key keyspace.Key
}

// read looks up a series that must exist.
func read(c *command.Ctx, k keyspace.Key) (named, error) {
	switch o, ok, err := c.Read(k, timeseries.Is); {
	case err != nil:
		return named{}, errWrongType
	case !ok:
		return named{}, errNoKey
	default:
		return named{timeseries.Of(o), k}, nil
	}
}

// mutate is read for a series that may change.
func mutate(c *command.Ctx, m *keyspace.Mutable, k keyspace.Key) (named, error) {
	switch {
	case !m.Open(c.Tx, k):
		return named{}, errNoKey
	case !timeseries.Is(m.Object):
		return named{}, errWrongType
	}
	return named{timeseries.Of(m.Object), k}, nil
}

// change applies edit to a series that exists.
func change(c *command.Ctx, k keyspace.Key, edit func(series.Series)) {
	m, _ := c.Tx.Mutate(k)
	edit(timeseries.Of(m.Object))
	m.Changed(1)
}

// peek looks up a series without any side effect. It may have expired.
func peek(c *command.Ctx, k keyspace.Key) (s named, ok bool) {
	if o, ok := c.Tx.LookupRaw(k); ok && timeseries.Is(o) {
		return named{timeseries.Of(o), k}, true
	}
	return s, false
}

// widen lets the command follow rules, on the terms of keyspace.Widen. In a cluster, rules stay
// within a hash slot, and so within a shard.
func widen(c *command.Ctx) {
	if c.Settings.OneSlot == nil {
		c.Tx.RelockEachShard()
	}
}

// widenIfLinked calls widen if a key of the command has a source or rules.
func widenIfLinked(c *command.Ctx) (linked bool) {
	for _, k := range c.Keys {
		if s, ok := peek(c, k); ok {
			if _, ok := s.Source(); ok || len(s.Rules()) > 0 {
				widen(c)
				return true
			}
		}
	}
	return false
}

func mayLink(c *command.Ctx, a, b keyspace.Key) bool {
	return c.Settings.OneSlot == nil || a.Slot() == b.Slot()
}

// follow looks up another series that s refers to. A write deletes it if it has expired, so that
// replicas miss it too.
func follow(c *command.Ctx, s named, key []byte) (other named, ok bool) {
	k := keyspace.KeyOf(key)
	if bytes.Equal(key, s.key.B) || !mayLink(c, s.key, k) {
		return other, false
	}
	o, ok := c.Tx.LookupRaw(k)
	if !ok || !timeseries.Is(o) || c.Tx.Expiry().Hides(o) && !(c.Spec.Is(command.Write) && c.Tx.Exists(k)) {
		return other, false
	}
	return named{timeseries.Of(o), k}, true
}

// A rule counts only while its source and its destination name each other. So deleting, expiring
// or overwriting either key ends it, and a forged RESTORE payload cannot reach other keys.

// destination returns the series under key if s has a live rule for it.
func (s named) destination(c *command.Ctx, key []byte) (d named, ok bool) {
	if d, ok = follow(c, s, key); !ok {
		return d, false
	}
	source, ok := d.Source()
	return d, ok && bytes.Equal(source, s.key.B)
}

// source returns the series that is compacted into s, and its rule. The rule is nil if there is none.
func (s named) source(c *command.Ctx) (from named, r *series.Rule) {
	if key, ok := s.Source(); ok {
		if from, ok = follow(c, s, key); ok {
			r = from.RuleFor(s.key.B)
		}
	}
	return from, r
}

// liveLinks returns copies of the rules that count.
func (s named) liveLinks(c *command.Ctx) (live []series.Link) {
	for _, l := range s.Links() {
		if _, ok := s.destination(c, l.Key); ok {
			live = append(live, l)
		}
	}
	return live
}

// openBucket returns what LATEST adds to s: no sample or one.
func (s named) openBucket(c *command.Ctx) []series.Sample {
	if _, r := s.source(c); r != nil {
		last, filled := s.Last()
		if x, ok := r.Latest(); ok && (!filled || x.Time > last.Time) {
			return []series.Sample{x}
		}
	}
	return nil
}

// newest appends the newest sample to dst, if there is one.
func newest(c *command.Ctx, s named, dst []series.Sample, latest bool) []series.Sample {
	if latest {
		if open := s.openBucket(c); open != nil {
			return append(dst, open...)
		}
	}
	if last, ok := s.Last(); ok {
		return append(dst, last)
	}
	return dst
}
