package tscmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// A rule is live only while its source and its destination name each other. So deleting, expiring or overwriting either
// key ends it, and a forged RESTORE payload cannot reach other keys.

// lockForRules locks each shard, so that the command can follow rules. It may release the command's own shards in
// between, so earlier lookups are no longer valid. In a cluster it does nothing: there a rule stays within a hash slot,
// and so within a shard.
func lockForRules(c *command.Ctx) {
	if c.Settings.OneSlot == nil {
		c.Tx.RelockEachShard()
	}
}

// lockIfLinked calls lockForRules if a key of the command has a source or rules.
func lockIfLinked(c *command.Ctx) (linked bool) {
	for _, k := range c.Keys {
		s, ok := peek(c, k)
		if !ok {
			continue
		}
		if _, hasSource := s.Source(); hasSource || len(s.Rules()) > 0 {
			lockForRules(c)
			return true
		}
	}
	return false
}

// mayLink reports whether a rule may join two keys.
func mayLink(c *command.Ctx, a, b keyspace.Key) bool {
	return c.Settings.OneSlot == nil || a.Slot() == b.Slot()
}

// follow looks up another series that s names. A write command deletes that series if it has expired, so that replicas
// miss it too.
func follow(c *command.Ctx, s keyedSeries, key []byte) (other keyedSeries, ok bool) {
	k := keyspace.KeyOf(key)
	if bytes.Equal(key, s.key.B) || !mayLink(c, s.key, k) {
		return other, false
	}
	o, ok := c.Tx.LookupRaw(k)
	if !ok || !timeseries.Is(o) {
		return other, false
	}
	if c.Tx.Expiry().Hides(o) {
		if !c.Spec.Is(command.Write) || !c.Tx.Exists(k) { // Exists deletes it
			return other, false
		}
	}
	return keyedSeries{timeseries.Of(o), k}, true
}

// destinationOf returns the series under key, if it names s as its source.
func destinationOf(c *command.Ctx, s keyedSeries, key []byte) (d keyedSeries, ok bool) {
	if d, ok = follow(c, s, key); !ok {
		return d, false
	}
	source, ok := d.Source()
	return d, ok && bytes.Equal(source, s.key.B)
}

// sourceOf returns the series that is compacted into s, and its live rule. The rule is nil if there is none.
func sourceOf(c *command.Ctx, s keyedSeries) (from keyedSeries, r *series.Rule) {
	key, ok := s.Source()
	if !ok {
		return from, nil
	}
	if from, ok = follow(c, s, key); !ok {
		return from, nil
	}
	return from, from.RuleFor(s.key.B)
}

// liveLinks returns copies of the live rules.
func liveLinks(c *command.Ctx, s keyedSeries) (live []series.Link) {
	for _, l := range s.Links() {
		if _, ok := destinationOf(c, s, l.Key); ok {
			live = append(live, l)
		}
	}
	return live
}

// openBucket returns what the option LATEST adds to s: no sample or one.
func openBucket(c *command.Ctx, s keyedSeries) []series.Sample {
	_, r := sourceOf(c, s)
	if r == nil {
		return nil
	}
	last, hasSamples := s.Last()
	if x, ok := r.Latest(); ok && (!hasSamples || x.Time > last.Time) {
		return []series.Sample{x}
	}
	return nil
}

// appendNewest appends the newest sample to dst, if there is one. With latest, that may be the open bucket.
func appendNewest(c *command.Ctx, s keyedSeries, dst []series.Sample, latest bool) []series.Sample {
	if latest {
		if open := openBucket(c, s); open != nil {
			return append(dst, open...)
		}
	}
	if last, ok := s.Last(); ok {
		return append(dst, last)
	}
	return dst
}
