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

// mayLink reports whether a rule may join two keys.
func mayLink(c *command.Ctx, a, b keyspace.Key) bool {
	return c.Settings.Cluster == nil || a.Slot() == b.Slot()
}

// mayFollow reports whether a series may name another key as its source or destination.
func mayFollow(c *command.Ctx, own, other keyspace.Key) bool {
	return !bytes.Equal(own.B, other.B) && mayLink(c, own, other)
}

// follow looks up another series that s names. A write command deletes that series if it has expired, so that replicas
// miss it too.
func follow(c *command.Ctx, s keyedSeries, key []byte) (other keyedSeries, ok bool) {
	k := keyspace.KeyOf(key)
	if !mayFollow(c, s.key, k) {
		return other, false
	}
	o, ok := c.Tx.LookupRaw(k)
	if !ok || !timeseries.Is(o) {
		return other, false
	}
	if c.Tx.Expiry().Hides(o) {
		if !c.Spec.Is(command.Write) || !c.Tx.Exists(k) { // Exists deletes the expired key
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
	return d, hasSource(d.Series, s.key.B)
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
	last, hasSamples := s.Last()
	return bucketAfter(r, last, hasSamples)
}

// bucketAfter returns the open bucket of r, if it is newer than the last sample of its destination. r may be nil.
func bucketAfter(r *series.Rule, last series.Sample, hasSamples bool) []series.Sample {
	if r == nil {
		return nil
	}
	if x, ok := r.Latest(); ok && (!hasSamples || x.Time > last.Time) {
		return []series.Sample{x}
	}
	return nil
}

// appendNewest appends the open bucket to dst, or else the last sample, or nothing.
func appendNewest(dst, open []series.Sample, last series.Sample, hasSamples bool) []series.Sample {
	if open == nil && hasSamples {
		return append(dst, last)
	}
	return append(dst, open...)
}
