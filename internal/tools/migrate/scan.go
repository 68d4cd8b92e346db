package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/keycopy"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

const (
	copyPasses = 2 // the most passes while clients write
	maxPasses  = 4 // the most passes after writes have stopped
)

// scanner moves data key by key. It compares the servers and copies what differs, pass after
// pass. Keyspace events only keep the copy fresh: they can be lost, and some writes have none.
// The proof is a pass that finds nothing to copy after writes have stopped.
type scanner struct {
	*job
	events keyEvents
	copier *keycopy.Copier

	// recopied holds the keys that were copied although only their details differed. It is nil
	// until writes have stopped.
	recopied map[dbKey]verify.Mismatch

	lastSeen   int64 // the keys that the last pass has compared
	lastCopied int   // the keys that the last pass had to copy
}

type dbKey struct {
	db  int
	key string
}

func newScanner(j *job) *scanner {
	return &scanner{
		job:    j,
		events: keyEvents{job: j},
		copier: keycopy.New(j.Pair, client.Info{"sigrun_version": "0.1"}),
	}
}

// copy makes the first passes, while clients still write. It does not demand that the servers become equal. It
// subscribes first, so that it hears of writes to keys that a pass has already seen.
func (s *scanner) copy(ctx context.Context) error {
	if err := s.events.subscribe(ctx); err != nil {
		return err
	}
	_, err := s.converge(ctx, Copying, copyPasses)
	if err == nil && s.copier.RuleRefusal != nil {
		s.say(Copying, "warning: %v", s.copier.RuleRefusal)
	}
	return err
}

// cutOver makes the last passes behind the fence. Now one of them has to find nothing to copy.
func (s *scanner) cutOver(ctx context.Context) error {
	s.recopied = map[dbKey]verify.Mismatch{}
	s.copier.RuleRefusal = nil
	return s.fenced(ctx, func() error {
		equal, err := s.converge(ctx, CuttingOver, maxPasses)
		if err == nil && !equal {
			cause := cmp.Or(s.copier.RuleRefusal, errors.New("a client still writes, or the target evicts keys"))
			return fmt.Errorf("%w after %d passes: %v", ErrDifferent, maxPasses, cause)
		}
		return err
	})
}

func (s *scanner) summary() string {
	text := fmt.Sprintf("Compared %d keys in all databases.", s.lastSeen)
	if s.lastCopied > 0 {
		text += fmt.Sprintf(" The last pass still had to copy %d, so the copy may be incomplete.", s.lastCopied)
	}
	return text
}

// converge repeats the copy until a pass finds nothing to copy, at most passes times.
func (s *scanner) converge(ctx context.Context, step Step, passes int) (equal bool, err error) {
	for range passes {
		if _, err := s.followEvents(ctx); err != nil {
			return false, err
		}
		if equal, err := s.pass(ctx, step); equal || err != nil {
			return equal, err
		}
	}
	return false, nil
}

// pass copies the definitions first, so that the target indexes the keys as they arrive. It checks
// them again at the end: a temporary index may have expired there, and taken its documents along.
func (s *scanner) pass(ctx context.Context, step Step) (equal bool, err error) {
	gaps := verify.Gaps{}
	if _, err := s.copyDefinitions(ctx, step, gaps); err != nil {
		return false, err
	}
	if equal, err = s.copyAllKeys(ctx, step, gaps); err != nil {
		return false, err
	}
	if err := s.copier.CopyRules(ctx); err != nil {
		return false, err
	}
	changed, err := s.copyDefinitions(ctx, step, gaps)
	return equal && changed == 0, err
}

// copyDefinitions returns how many indexes and dictionaries it has changed. It also reports gaps.
func (s *scanner) copyDefinitions(ctx context.Context, step Step, gaps verify.Gaps) (changed int, err error) {
	if err := s.copyFunctions(ctx, gaps); err != nil {
		return 0, err
	}
	c, err := s.CompareSearch(ctx)
	if err != nil {
		return 0, err
	}
	if changed, err = c.Copy(ctx, s.Target); err != nil {
		return 0, err
	}
	if changed > 0 {
		s.say(step, "Copied %d search indexes and dictionaries.", changed)
	}
	maps.Copy(gaps, c.Gaps)
	return changed, s.reportGaps(step, gaps)
}

// copyAllKeys compares all keys and copies those that differ. It reports whether there was nothing to copy.
func (s *scanner) copyAllKeys(ctx context.Context, step Step, gaps verify.Gaps) (equal bool, err error) {
	info, err := s.Source.Info(ctx, "keyspace")
	if err != nil {
		return false, err
	}
	total := info.Keys()
	show := s.progressMeter(step)

	var seen int64
	var copied, followed int
	var eventsDue clock.Mono
	err = s.Walk(ctx, 0, func(db int, keys []string) error {
		differing, err := s.worthCopying(ctx, db, keys, gaps)
		if err != nil {
			return err
		}
		if err := s.copier.CopyKeys(ctx, db, differing); err != nil {
			return err
		}
		seen += int64(len(keys))
		copied += len(differing)

		if began := clock.Real.Mono(); began >= eventsDue {
			writes, err := s.followEvents(ctx)
			if err != nil {
				return err
			}
			followed += writes
			now := clock.Real.Mono()
			eventsDue = now.Add(now.Sub(began)) // events get at most half of the time
		}
		show(Progress{Keys: seen, TotalKeys: max(seen, total)}, seen, total)
		return nil
	})
	if err != nil {
		return false, err
	}

	writes, err := s.followEvents(ctx)
	followed += writes
	s.say(step, "Compared %d keys, copied %d, and followed %d writes.", seen, copied, followed)
	s.lastSeen, s.lastCopied = seen, copied+followed
	return s.lastCopied == 0, err
}

// worthCopying returns the keys that differ. If a key differs only in its details, and copying it has not helped, that
// is a gap instead.
func (s *scanner) worthCopying(ctx context.Context, db int, keys []string, gaps verify.Gaps) ([]string, error) {
	found, err := s.Read(ctx, keys)
	if err != nil {
		return nil, err
	}
	// Read again, because keys and fields expire in the middle of a read, even after writes have stopped.
	if found, err = s.Read(ctx, found.Keys()); err != nil {
		return nil, err
	}

	for key, mismatch := range found {
		if mismatch.Reason() != "" {
			continue
		}
		before, tried := s.recopied[dbKey{db, key}]
		copiedInVain := tried && before.SameSource(mismatch)
		if copiedInVain || !verify.Comparable(mismatch.Kind()) {
			mismatch.AddTo(gaps)
			delete(found, key)
		} else if s.recopied != nil {
			s.recopied[dbKey{db, key}] = mismatch
		}
	}
	return found.Keys(), nil
}

// copyFunctions replaces the target's function libraries if they differ. A refusal becomes a gap.
func (s *scanner) copyFunctions(ctx context.Context, gaps verify.Gaps) error {
	wanted, sourceErr := s.Source.Libraries(ctx)
	present, targetErr := s.Target.Libraries(ctx)
	err := cmp.Or(sourceErr, targetErr)
	if err == nil && !maps.Equal(wanted, present) {
		err = s.loadFunctions(ctx, wanted)
	}
	if remote.Refused(err) {
		gaps.AddFunctions(err)
		return nil
	}
	return err
}

// loadFunctions flushes the target's libraries first, so that none stays which the source lacks.
func (s *scanner) loadFunctions(ctx context.Context, wanted map[string]string) error {
	commands := []remote.Command{{"FUNCTION", "FLUSH"}}
	for _, code := range wanted {
		commands = append(commands, remote.Command{"FUNCTION", "LOAD", code})
	}
	_, err := s.Target.DoAll(ctx, commands...)
	return err
}

// followEvents copies the keys that events have named so far, and counts the clients' writes.
func (s *scanner) followEvents(ctx context.Context) (writes int, err error) {
	changed, writes, err := s.events.take(ctx)
	if err != nil {
		return writes, err
	}
	for db, keys := range changed {
		slices.Sort(keys)
		if err := s.copier.CopyKeys(ctx, db, slices.Compact(keys)); err != nil {
			return 0, err
		}
	}
	return writes, nil
}

func (s *scanner) keepUp(ctx context.Context) error {
	if _, _, err := s.Info(ctx, "keyspace"); err != nil { // keeps the idle connections alive
		return err
	}
	_, err := s.followEvents(ctx)
	return err
}
