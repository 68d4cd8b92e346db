// Package verify compares the data of two servers while clients keep writing.
//
// A key is equal once both servers show the same type, expiry and value. A mismatch proves
// nothing by itself, because the two reads are not simultaneous and a replica lags. So the key
// is watched, the replica catches up, and the key is read again. It is different only if nobody
// wrote to it in all that time. A key that never holds still is busy, and takes a pause of
// writes to decide.
package verify

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

const (
	attempts    = 3  // how often to read something that clients may be changing
	maxExamples = 20 // how many different keys a result names
)

// Result is the outcome of a comparison. The counts are of keys. SCAN may return a key twice,
// and then it counts twice.
type Result struct {
	Equal           int64 `json:"equal"`
	Different       int64 `json:"different"`
	Busy            int64 `json:"busy"`
	Unsure          int64 `json:"unsure"` // keys not fully compared; Gaps says why
	FunctionsDiffer bool  `json:"functions_differ"`
	// Definitions says by name how search indexes and dictionaries differ.
	Definitions map[string]string `json:"definitions,omitempty"`
	Gaps        Gaps              `json:"gaps,omitempty"`
	Examples    []Example         `json:"examples,omitempty"`  // the first different keys
	BusyKeys    []Example         `json:"busy_keys,omitempty"` // the first busy keys; set by Add

	busy map[int][]string // database → keys that changed too often to compare
}

// Example is a key that differs, or is busy.
type Example struct {
	DB     int    `json:"db"`
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// String names the key.
func (e Example) String() string { return fmt.Sprintf("db %d, key %.200q", e.DB, e.Key) }

// Differs reports whether a difference is proven.
func (r *Result) Differs() bool {
	return r.Different > 0 || r.FunctionsDiffer || len(r.Definitions) > 0
}

// Keys returns the number of keys that were read.
func (r *Result) Keys() int64 { return r.Equal + r.Different + r.Unsure + r.Busy }

// Add adds the final result for other slots to r, whose Gaps and Definitions must not be nil.
func (r *Result) Add(other *Result) {
	r.Equal += other.Equal
	r.Different += other.Different
	r.Busy += other.Busy
	r.Unsure += other.Unsure
	r.FunctionsDiffer = r.FunctionsDiffer || other.FunctionsDiffer
	maps.Copy(r.Definitions, other.Definitions)
	maps.Copy(r.Gaps, other.Gaps)
	r.Examples = append(r.Examples, other.Examples...)
	r.Examples = r.Examples[:min(len(r.Examples), maxExamples)]
	for db, keys := range other.busy {
		for _, key := range keys[:min(len(keys), maxExamples-len(r.BusyKeys))] {
			r.BusyKeys = append(r.BusyKeys, Example{db, key, "keeps changing"})
		}
	}
}

// CompareKeys compares all keys, or about sample keys if that is positive. It changes nothing. progress gets the size
// of each batch of keys.
func (p Pair) CompareKeys(ctx context.Context, sample int, progress func(keys int64)) (*Result, error) {
	r := &Result{Gaps: Gaps{}, busy: map[int][]string{}}
	err := p.Walk(ctx, sample, func(db int, keys []string) error {
		found, err := p.Read(ctx, keys)
		suspects := found.Keys()
		r.Equal += int64(len(keys) - len(suspects))
		for i := 0; i < attempts && err == nil; i++ {
			suspects, err = p.decide(ctx, r, db, suspects)
		}
		r.busy[db] = append(r.busy[db], suspects...)
		r.Busy += int64(len(suspects))
		progress(int64(len(keys)))
		return err
	})
	return r, err
}

// CompareDefinitions adds the function libraries and the definitions of search to a result of CompareKeys.
func (p Pair) CompareDefinitions(ctx context.Context, r *Result) error {
	if p.Indexes != nil {
		return p.compareSearch(ctx, r)
	}
	if !p.Selection.IsAll() {
		return nil
	}
	if err := p.compareFunctions(ctx, r); err != nil {
		return err
	}
	return p.compareSearch(ctx, r)
}

// CompareSearch reads the definitions of search once.
func (p Pair) CompareSearch(ctx context.Context) (*definitions.Comparison, error) {
	return p.Indexes.Compare(ctx, p.SourceSearch, p.TargetSearch, p.Accepts)
}

// compareSearch compares the search definitions. It retries after a difference, because a client may be changing them.
func (p Pair) compareSearch(ctx context.Context, r *Result) error {
	for attempt := 1; ; attempt++ {
		if err := p.CatchUp(ctx); err != nil {
			return err
		}
		c, err := p.CompareSearch(ctx)
		if err != nil {
			return err
		}
		if len(c.Differences) == 0 || attempt == attempts {
			r.Definitions = c.Differences
			maps.Copy(r.Gaps, c.Gaps)
			return nil
		}
	}
}

// compareFunctions compares the function libraries. It tries several times, because a client may just be loading one.
func (p Pair) compareFunctions(ctx context.Context, r *Result) error {
	for range attempts {
		if err := p.CatchUp(ctx); err != nil {
			return err
		}
		var code [2]map[string]string
		err := p.OnBoth(func(side int, c *remote.Conn) (err error) {
			code[side], err = c.Libraries(ctx)
			return err
		})
		if remote.Refused(err, "NOPERM") {
			r.Gaps.AddFunctions(err)
			return nil
		}
		if err != nil || maps.Equal(code[source], code[target]) {
			return err
		}
	}
	r.FunctionsDiffer = !p.Accepts(FunctionsGap)
	return nil
}

// decide counts the keys that prove equal or different, and returns the rest, also on error.
func (p Pair) decide(ctx context.Context, r *Result, db int, keys []string) (busy []string, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	if p.Slots != nil { // on a cluster node, WATCH takes only the keys of one slot
		if groups := GroupBySlot(keys); len(groups) > 1 {
			return decideEach(ctx, p, r, db, slices.Values(groups))
		}
	}
	first, second, unwritten, err := p.readWatched(ctx, keys)
	if err != nil {
		return keys, err
	}
	r.Equal += int64(len(keys) - len(second))

	var unsure []string // keys unchanged between both reads, although some watched key was written
	for _, key := range second.Keys() {
		mismatch := second[key]
		switch {
		case !first[key].same(mismatch):
			busy = append(busy, key)
		case unwritten:
			r.count(db, key, mismatch)
		case mismatch.Kind() == dataset.SeriesType: // to RedisTimeSeries, our own TS.INFO is a write
			r.count(db, key, mismatch)
		default:
			unsure = append(unsure, key)
		}
	}
	if len(keys) == 1 {
		return append(busy, unsure...), nil
	}

	// WATCH does not tell which key was written. Bisect the group, or a busy key would hide its neighbours'
	// differences.
	unsure, err = decideEach(ctx, p, r, db, slices.Chunk(unsure, (len(keys)+1)/2))
	return append(busy, unsure...), err
}

// decideEach counts the equal and different keys of each group in turn, and returns the keys that remain undecided.
func decideEach(ctx context.Context, p Pair, r *Result, db int, groups iter.Seq[[]string]) (busy []string, err error) {
	for keys := range groups {
		if err == nil {
			keys, err = p.decide(ctx, r, db, keys)
		}
		busy = append(busy, keys...)
	}
	return busy, err
}

// GroupBySlot returns the keys of each hash slot, in the order of the slots.
func GroupBySlot(keys []string) (groups [][]string) {
	bySlot := map[int][]string{}
	for _, key := range keys {
		slot := hashslot.Slot([]byte(key))
		bySlot[slot] = append(bySlot[slot], key)
	}
	for _, slot := range slices.Sorted(maps.Keys(bySlot)) {
		groups = append(groups, bySlot[slot])
	}
	return groups
}

// count records a mismatch for a key that was not written while it was compared.
func (r *Result) count(db int, key string, m Mismatch) {
	if m.Reason() == "" {
		r.Unsure++
		m.AddTo(r.Gaps)
		return
	}
	r.Different++
	if len(r.Examples) < maxExamples {
		r.Examples = append(r.Examples, Example{db, key, m.Reason()})
	}
}

// readWatched reads keys twice under WATCH, and reports whether they went unwritten meanwhile. The second read covers
// only the mismatches of the first. It shows what WATCH misses: expiring hash fields, and changes to consumer groups.
func (p Pair) readWatched(ctx context.Context, keys []string) (first, second Mismatches, unwritten bool, err error) {
	err = p.OnBoth(func(_ int, c *remote.Conn) error {
		_, err := c.Do(ctx, append(remote.Command{"WATCH"}, keys...)...)
		return err
	})
	if err != nil {
		return nil, nil, false, err
	}
	if first, err = p.readCaughtUp(ctx, keys); err != nil {
		return nil, nil, false, err
	}
	if second, err = p.readCaughtUp(ctx, first.Keys()); err != nil {
		return nil, nil, false, err
	}

	// An empty transaction fails exactly if a watched key was written.
	var written [2]bool
	err = p.OnBoth(func(side int, c *remote.Conn) error {
		replies, err := c.DoAll(ctx, remote.Command{"MULTI"}, remote.Command{"EXEC"})
		written[side] = err != nil || replies[1].Nil
		return err
	})
	return first, second, !written[source] && !written[target], err
}

// readCaughtUp waits for the replica to catch up, and then returns the keys that are not equal.
func (p Pair) readCaughtUp(ctx context.Context, keys []string) (Mismatches, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	if err := p.CatchUp(ctx, keys...); err != nil {
		return nil, err
	}
	return p.Read(ctx, keys)
}

// DecideBusyInPause decides the busy keys of r while writes to the primary wait, for at most limit. Keys that it has
// no time for stay busy, as do all if the server refuses CLIENT PAUSE.
func (p Pair) DecideBusyInPause(ctx context.Context, r *Result, limit time.Duration) error {
	if r.Busy == 0 {
		return nil
	}
	src, dst, err := p.Info(ctx, "replication")
	if err != nil {
		return err
	}
	primary := p.Source
	if src.Follows(dst) {
		primary = p.Target
	}
	if err := p.CatchUp(ctx); err != nil { // this keeps the pause short
		return err
	}

	hasPaused := false
	err = deployment.Pause(ctx, []*remote.Conn{primary}, limit, func(ctx context.Context) error {
		hasPaused = true
		return p.DecideBusy(ctx, r)
	})
	if errors.Is(err, deployment.ErrPauseEnded) || !hasPaused && remote.Refused(err) {
		return nil
	}
	return err
}

// DecideBusy compares the busy keys of r again. Keys that still change stay busy.
func (p Pair) DecideBusy(ctx context.Context, r *Result) error {
	err := p.CatchUp(ctx)
	for db, keys := range r.busy {
		if err == nil {
			err = p.Select(ctx, db)
		}
		left := keys
		if err == nil {
			left, err = decideEach(ctx, p, r, db, slices.Chunk(keys, dataset.BatchSize))
		}
		r.busy[db] = left
		r.Busy -= int64(len(keys) - len(left))
	}
	return err
}
