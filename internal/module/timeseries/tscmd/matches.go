package tscmd

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// match is a series that a filter has selected.
type match struct {
	key   string
	order uint64  // the first 8 bytes of the key after the prefix that all matches share
	group *string // interned value of the GROUPBY label; nil without GROUPBY
}

// bytesPerGroup is the memory for a value of the label of GROUPBY, apart from its text.
const bytesPerGroup = 64

// findMatches returns the matches that the user may read, in the order of their groups and keys. denied says that there
// are others. With the name of a label in groupBy, it leaves out the series that lack this label.
func (r *reader) findMatches(groupBy []byte) (found []match, denied bool, err error) {
	b := r.c.Budget()
	groups := map[string]*string{}
	denied, err = r.eachMatch(func(key string, labels series.Labels) {
		m := match{key: key}
		if groupBy != nil {
			m.group = intern(groups, labels.Get(groupBy), b)
			if m.group == nil {
				return
			}
		}
		if len(found) == cap(found) {
			r.unlock() // do not hold the partition lock while a long list is copied
		}
		if room, ok := budget.Grow(b, found, 1); ok {
			found = append(room, m)
		}
	})
	if err != nil {
		return nil, false, err
	}
	return sortMatches(found), denied, nil
}

// prefetchBatch is how many series are prefetched together.
const prefetchBatch = 16

// prefetch starts loading the first prefetchBatch series of next, so that their cache misses overlap. The caller holds
// either no partition lock or all of them.
func (r *reader) prefetch(next []match) {
	next = next[:min(len(next), prefetchBatch)]
	r.names = r.names[:0]
	for _, m := range next {
		r.names = append(r.names, m.key...)
	}
	keys := make([]keyspace.Key, 0, prefetchBatch)
	names := r.names
	for _, m := range next {
		keys = append(keys, keyspace.KeyOf(names[:len(m.key)]))
		names = names[len(m.key):]
	}
	tx := r.c.Tx
	tx.Keyspace().Prefetcher().Values(tx.DB(), keys, nil)
}

// intern returns the one copy of value in known. It returns nil if value is nil, or if the budget is spent.
func intern(known map[string]*string, value []byte, b *budget.Budget) *string {
	if value == nil {
		return nil
	}
	shared := known[string(value)]
	if shared == nil && b.Take(bytesPerGroup+len(value)) {
		shared = new(string(value))
		known[*shared] = shared
	}
	return shared
}

// sortMatches sorts by group and key, and removes duplicates. With match.order, most comparisons need not load the
// keys.
func sortMatches(all []match) []match {
	if len(all) < 2 {
		return all
	}
	shared := commonPrefixLen(all)
	for i := range all {
		var b [8]byte
		copy(b[:], all[i].key[shared:])
		all[i].order = binary.BigEndian.Uint64(b[:])
	}

	slices.SortFunc(all, func(a, b match) int {
		switch {
		case a.group != b.group:
			return strings.Compare(*a.group, *b.group)
		case a.order != b.order:
			return cmp.Compare(a.order, b.order)
		}
		return strings.Compare(a.key, b.key)
	})
	return slices.CompactFunc(all, func(a, b match) bool { return a.order == b.order && a.key == b.key })
}

func commonPrefixLen(all []match) int {
	prefix := all[0].key
	for _, m := range all {
		n := 0
		for n < min(len(m.key), len(prefix)) && m.key[n] == prefix[n] {
			n++
		}
		prefix = prefix[:n]
	}
	return len(prefix)
}
