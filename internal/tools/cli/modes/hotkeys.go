package modes

import (
	"slices"
	"sort"

	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/format"
)

type hotKey struct {
	name    string // quoted
	counter int64
}

// HotKeys finds the keys with the highest LFU counters.
func HotKeys(s *session.Session, o Options) error {
	return inScope(s, func(sc *scope) error { return reportHotKeys(sc, o) })
}

func reportHotKeys(sc *scope, o Options) error {
	h := hotKeyScan{keyScan: keyScan{scope: sc}, limit: int(o.HotKeysCount)}
	if err := h.run(o, "hot", h.measureKeys); err != nil {
		return err
	}
	for _, key := range h.top {
		h.s.Printf("hot key found with counter: %d\tkeyname: %s\n", key.counter, key.name)
	}
	return nil
}

// hotKeyScan keeps the keys with the highest counters.
type hotKeyScan struct {
	keyScan
	limit int
	top   []hotKey // at most limit, the hottest first
}

func (h *hotKeyScan) measureKeys(keys []string) error {
	counters, err := askEach(h.s, len(keys), func(i int) []string { return []string{"OBJECT", "FREQ", keys[i]} })
	if err != nil {
		return err
	}
	for i, counter := range counters {
		if counter.Err != nil {
			return session.Failure(counter.Err)
		}
		key := hotKey{format.Quote(keys[i]), counter.Int()}
		if counter.Nil {
			h.s.Logf("Warning: OBJECT freq on '%s' failed (may have been deleted)", key.name)
		}
		h.countKey()
		h.add(key)
	}
	return nil
}

func (h *hotKeyScan) add(key hotKey) {
	rank := sort.Search(len(h.top), func(i int) bool { return h.top[i].counter < key.counter })
	if rank >= h.limit || key.counter <= 0 {
		return
	}
	kept := h.top[:min(len(h.top), h.limit-1)]
	h.top = slices.Insert(kept, rank, key)
	h.s.Printf("%sHot key '%s' found so far with counter %d\n", h.progress, key.name, key.counter)
}
