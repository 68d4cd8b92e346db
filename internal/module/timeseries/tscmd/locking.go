package tscmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/offheap"
)

// A command learns which other keys it needs only from the rules of its own keys. It then locks their partitions too.
// That releases its own partitions for a moment, in which the rules may change. So it looks again, until nothing is
// missing. Each round adds a partition, and so the rounds end.
//
// All of this comes before the command's first change. It then holds every partition that it uses until its effects are
// in the feed, like a command that names all its keys.

// missingKeys are keys that a command may use, and whose partitions it has not locked.
type missingKeys []keyspace.Key

// maxFollowed is the most rules that a command follows in one direction. It looks one rule beyond the longest chain.
const maxFollowed = maxChain + 1

// holdsLinkedKeys reports whether the command has locked all that rules can lead to. In a cluster, a rule stays within
// a hash slot, and so within a partition.
func holdsLinkedKeys(c *command.Ctx) bool { return c.Settings.Cluster != nil || c.Tx.Locks.All() }

// lock locks the missing partitions, and reports whether there were any. Earlier lookups are then no longer valid. It
// returns the error of command.Ctx.Relock.
func (m missingKeys) lock(c *command.Ctx) (again bool, err error) {
	if len(m) == 0 {
		return false, nil
	}
	return true, c.Relock(m)
}

// with adds key to m if its partition is not locked. Otherwise it returns the key's series, if there is one.
func (m missingKeys) with(c *command.Ctx, key []byte) (_ missingKeys, s keyedSeries, ok bool) {
	k := keyspace.KeyOf(key)
	if !c.Tx.Locks.HoldsAll([]keyspace.Key{k}) {
		return append(m, k), s, false
	}
	s, ok = peek(c, k)
	return m, s, ok
}

// withDestinations follows the rules of s up to depth levels down, and adds each destination whose partition is not
// locked.
func (m missingKeys) withDestinations(c *command.Ctx, s keyedSeries, depth int) missingKeys {
	for _, key := range s.EachRule {
		more, d, ok := m.with(c, key)
		m = more
		if ok && depth > 1 && hasSource(d.Series, s.key.B) {
			m = m.withDestinations(c, d, depth-1)
		}
	}
	return m
}

// withSources follows the chain of sources up from s, and adds the first one whose partition is not locked.
func (m missingKeys) withSources(c *command.Ctx, s keyedSeries) missingKeys {
	for range maxFollowed {
		key, ok := s.Source()
		if ok {
			m, s, ok = m.with(c, key)
		}
		if !ok {
			break
		}
	}
	return m
}

func hasSource(s series.Series, key []byte) bool {
	source, ok := s.Source()
	return ok && bytes.Equal(source, key)
}

func isLinked(s series.Series) bool {
	_, isDestination := s.Source()
	return isDestination || len(s.Rules()) > 0
}

// usualLinks is how many missing keys need no allocation.
const usualLinks = 8

// lockIfLinked locks the partitions of all series that rules join to the command's keys, in either direction. It
// reports whether there are any.
func lockIfLinked(c *command.Ctx) (linked bool, err error) {
	for {
		missing := make(missingKeys, 0, usualLinks)
		seen := map[offheap.Ref]bool{}
		for _, k := range c.Keys {
			s, ok := peek(c, k)
			if !ok || !isLinked(s.Series) || seen[s.Ref] {
				continue
			}
			if holdsLinkedKeys(c) {
				return true, nil
			}
			seen[s.Ref] = true
			missing = missing.withDestinations(c, s, maxFollowed).withSources(c, s)
		}
		if again, err := missing.lock(c); !again || err != nil {
			return len(seen) > 0, err
		}
	}
}

// lockDestinations locks the partitions of the rule destinations reachable from s. If again is true, the locks were
// released meanwhile, and the caller must start over.
func lockDestinations(c *command.Ctx, s keyedSeries) (again bool, err error) {
	if holdsLinkedKeys(c) {
		return false, nil
	}
	missing := make(missingKeys, 0, usualLinks)
	return missing.withDestinations(c, s, maxFollowed).lock(c)
}

// lockPolicy locks the partitions of the destinations that the compaction policy will create for a new series. If again
// is true, the locks were released meanwhile, and the caller must start over.
func lockPolicy(c *command.Ctx, key []byte, rules []policyRule) (again bool, err error) {
	if holdsLinkedKeys(c) {
		return false, nil
	}
	var missing missingKeys
	for _, rule := range rules {
		missing, _, _ = missing.with(c, rule.destination(key))
	}
	return missing.lock(c)
}
