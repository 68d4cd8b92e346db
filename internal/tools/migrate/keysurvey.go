package migrate

import (
	"context"
	"slices"
	"sync/atomic"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// typeSample is the least number of keys that the checks look at.
const typeSample = 1000

// keySurvey is what a pass over the selected keys of one primary has found.
type keySurvey struct {
	*server
	checksStreams bool // look for streams that remember their producers
	hasProducers  bool

	types    map[string]int
	bySlot   [hashslot.Slots]int64 // how many keys each slot has
	seen     int64
	examples map[int][]string // database → the first keys of each type
}

// keysIn returns how many of the keys are in some slots.
func (s *keySurvey) keysIn(slots *hashslot.SlotSet) (keys int64) {
	for slot := range slots.All() {
		keys += s.bySlot[slot]
	}
	return keys
}

// visit adds keys of the selected database.
func (s *keySurvey) visit(ctx context.Context, db int, keys []string) error {
	kinds, err := s.DoAll(ctx, remote.ForKeys("TYPE", keys)...)
	var askStreams []remote.Command
	for i, kind := range kinds {
		s.add(db, keys[i], kind.Text)
		if s.checksStreams && kind.Text == "stream" {
			askStreams = append(askStreams, remote.Command{"XINFO", "STREAM", keys[i]})
		}
	}
	if len(askStreams) == 0 {
		return err
	}
	infos, err := s.Pipeline(ctx, askStreams...)
	s.hasProducers = s.hasProducers || slices.ContainsFunc(infos, verify.HasProducers)
	return err
}

func (s *keySurvey) add(db int, key, kind string) {
	if kind == "none" { // deleted meanwhile
		return
	}
	s.seen++
	s.bySlot[hashslot.Slot([]byte(key))]++
	s.types[kind]++
	if s.types[kind] <= dataset.DumpBatch {
		s.examples[db] = append(s.examples[db], key)
	}
}

// surveyKeys looks at the keys of each primary of the source, and adds gaps for the types that the target cannot hold.
func (c *checker) surveyKeys(ctx context.Context) error {
	const keepsProducers = "xidmprecord"
	src, srcErr := settings.Describe(ctx, c.source.primaries[0].Conn, keepsProducers)
	dst, _ := settings.Describe(ctx, c.target.primaries[0].Conn, keepsProducers) // on an error, assume the worst
	checksStreams := (srcErr != nil || src.Has(keepsProducers)) && !dst.Has(keepsProducers)

	// A sample may miss an unknown type, but then the copy fails. Lost producers would go unnoticed.
	sample := 0
	if c.options.Sample > 0 && !checksStreams && !hasPatterns(c.options.Selection) {
		sample = max(c.options.Sample, typeSample)
	}

	for _, p := range c.source.primaries {
		c.surveys = append(c.surveys, &keySurvey{
			server: p, checksStreams: checksStreams, types: map[string]int{}, examples: map[int][]string{},
		})
	}
	var seen atomic.Int64
	err := c.showKeys(Checking, &seen, c.source.sum(c.options.Selection.MaxKeys), func() error {
		return inParallel(c.surveys, func(s *keySurvey) error {
			defer s.Close()
			return c.options.Selection.Scan(ctx, s.Conn, s.slots, sample, func(db int, keys []string) error {
				seen.Add(int64(len(keys)))
				return s.visit(ctx, db, keys)
			})
		})
	})
	c.close()
	for _, s := range c.surveys {
		c.addSurvey(s)
	}
	return err
}

func (c *checker) addSurvey(s *keySurvey) {
	for kind, count := range s.types {
		c.Types[kind] += count
		if !dataset.IsKnownType(kind) {
			c.gaps.AddUnknownType(kind)
		}
	}
	if s.hasProducers {
		c.gaps.AddDetails("stream")
	}
}
