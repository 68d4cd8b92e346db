package modes

import (
	"slices"
	"sort"

	"sigrun/internal/tools/cli/format"
	"sigrun/internal/tools/cli/session"
)

type hotKey struct {
	name    string // quoted
	counter int64
}

// HotKeys finds the keys with the highest LFU counters.
func HotKeys(s *session.Session, o Options) error {
	v, most := survey{s: s}, int(o.HotKeysCount)
	var top []hotKey // the hottest first
	err := v.run(o, "hot", func(keys []string) error {
		counters, err := askEach(s, len(keys), func(i int) []string { return []string{"OBJECT", "FREQ", keys[i]} })
		for i, r := range counters {
			if r.Err != nil {
				return session.Failure(r.Err)
			}
			key := hotKey{format.Quote(keys[i]), r.Int()}
			if r.Nil {
				s.Logf("Warning: OBJECT freq on '%s' failed (may have been deleted)", key.name)
			}
			v.countKey()
			rank := sort.Search(len(top), func(j int) bool { return top[j].counter < key.counter })
			if rank < most && key.counter > 0 {
				top = slices.Insert(top[:min(len(top), most-1)], rank, key)
				s.Printf("%sHot key '%s' found so far with counter %d\n", v.progress, key.name, key.counter)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, key := range top {
		s.Printf("hot key found with counter: %d\tkeyname: %s\n", key.counter, key.name)
	}
	return nil
}
