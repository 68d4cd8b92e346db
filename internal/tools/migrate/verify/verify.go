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
	"maps"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
)

const (
	attempts    = 3 // to catch a key at rest
	maxExamples = 20
)

// Result is the outcome of a comparison. The counts are of keys. SCAN may return a key twice,
// and then it counts twice.
type Result struct {
	Equal           int64 `json:"equal"`
	Different       int64 `json:"different"`
	Busy            int64 `json:"busy"`
	Unsure          int64 `json:"unsure"` // Gaps says why
	FunctionsDiffer bool  `json:"functions_differ"`
	// Definitions says by name how search indexes and dictionaries differ.
	Definitions map[string]string `json:"definitions,omitempty"`
	Gaps        Gaps              `json:"gaps,omitempty"`
	Examples    []Example         `json:"examples,omitempty"` // the first different keys

	busy map[int][]string // by database
}

// Example is a key that differs.
type Example struct {
	DB     int    `json:"db"`
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// Differs reports whether a difference is proven.
func (r *Result) Differs() bool {
	return r.Different > 0 || r.FunctionsDiffer || len(r.Definitions) > 0
}

// Compare compares the function libraries, the definitions of search, and all keys, or about
// sample keys if that is positive. It changes nothing. progress gets the number of keys read.
func (p Pair) Compare(ctx context.Context, sample int, progress func(keys int64)) (*Result, error) {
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
		progress(r.Equal + r.Different + r.Unsure + r.Busy)
		return err
	})
	if err == nil {
		err = p.compareFunctions(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	return r, p.compareSearch(ctx, r)
}

// CompareSearch reads the definitions of search once.
func (p Pair) CompareSearch(ctx context.Context) (*definitions.Comparison, error) {
	return definitions.Compare(ctx, p.SourceSearch, p.TargetSearch, p.Accepts)
}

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

func (p Pair) compareFunctions(ctx context.Context, r *Result) error {
	for range attempts {
		if err := p.CatchUp(ctx); err != nil {
			return err
		}
		var code [2]map[string]string
		err := p.both(func(side int, c *remote.Conn) (err error) {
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
	first, second, untouched, err := p.readWatched(ctx, keys)
	if err != nil {
		return keys, err
	}
	r.Equal += int64(len(keys) - len(second))
	var unsure []string
	for _, key := range second.Keys() {
		// RedisTimeSeries counts our own TS.INFO as a write, so only the two reads tell for a series.
		switch m := second[key]; {
		case !first[key].same(m):
			busy = append(busy, key)
		case untouched || m.Kind() == SeriesType:
			r.count(db, key, m)
		default:
			unsure = append(unsure, key)
		}
	}
	if len(keys) == 1 {
		return append(busy, unsure...), nil
	}
	// WATCH does not tell which key was written. Halve the group, or a busy key would hide its
	// neighbours' differences.
	for half := range slices.Chunk(unsure, (len(keys)+1)/2) {
		if err == nil {
			half, err = p.decide(ctx, r, db, half)
		}
		busy = append(busy, half...)
	}
	return busy, err
}

// count adds a key that held still while it was compared.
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

// readWatched reads keys twice, and reports whether they went unwritten meanwhile. The second
// read shows what WATCH misses: expiring hash fields, and changes to consumer groups.
func (p Pair) readWatched(ctx context.Context, keys []string) (first, second Mismatches, untouched bool, err error) {
	err = p.both(func(_ int, c *remote.Conn) error {
		_, err := c.Do(ctx, append(remote.Command{"WATCH"}, keys...)...)
		return err
	})
	var reads [2]Mismatches
	for i := 0; i < len(reads) && len(keys) > 0 && err == nil; i++ {
		if err = p.CatchUp(ctx); err == nil {
			reads[i], err = p.Read(ctx, keys)
			keys = reads[i].Keys()
		}
	}
	if err != nil {
		return nil, nil, false, err
	}
	var written [2]bool
	err = p.both(func(side int, c *remote.Conn) error {
		replies, err := c.All(ctx, remote.Command{"MULTI"}, remote.Command{"EXEC"})
		written[side] = err != nil || replies[1].Nil
		return err
	})
	return reads[0], reads[1], !written[source] && !written[target], err
}

// Settle decides the busy keys of r while writes to the primary wait, for at most limit. Keys
// that it has no time for stay busy, as do all if the server refuses CLIENT PAUSE.
func (p Pair) Settle(ctx context.Context, r *Result, limit time.Duration) (err error) {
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
	if err := p.CatchUp(ctx); err != nil {
		return err
	}
	// An interrupted PAUSE could arrive after its UNPAUSE.
	steady := context.WithoutCancel(ctx)
	if _, err = primary.Do(steady, "CLIENT", "PAUSE", strconv.FormatInt(limit.Milliseconds(), 10), "WRITE"); remote.Refused(err) {
		return nil
	}
	if err == nil {
		paused, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err = p.DecideBusy(paused, r)
		if paused.Err() != nil {
			err = context.Cause(ctx)
		}
	}
	if _, failed := primary.Do(steady, "CLIENT", "UNPAUSE"); failed != nil {
		return errors.Join(err, fmt.Errorf("writes resume by themselves within %v: %w", limit, failed))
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
		var left []string
		for batch := range slices.Chunk(keys, Batch) {
			if err == nil {
				batch, err = p.decide(ctx, r, db, batch)
			}
			left = append(left, batch...)
		}
		r.busy[db] = left
		r.Busy -= int64(len(keys) - len(left))
	}
	return err
}
