package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

const (
	copyPasses = 2 // the most passes while clients write
	maxPasses  = 4 // the most passes after writes have stopped
)

// scanProof compares both sides and copies what differs, pass after pass. The proof is a pass that finds nothing to
// copy after writes have stopped. It is for a copier that has only keyspace events, which can be lost, and which some
// writes lack. It is also for a target that does not say what else has changed it.
type scanProof struct {
	*liveCopy

	// recopied holds the keys that were copied although only their details differed. It is nil
	// until writes have stopped.
	recopied map[dbKey]verify.Mismatch

	lastPasses int   // how many passes have ended since writes have stopped
	lastSeen   int64 // the keys that the last pass has compared
	lastCopied int64 // the keys that the last pass had to copy, and the writes during it
}

type dbKey struct {
	db  int
	key string
}

// The last pass finds whatever has changed the target, so there is nothing to check.
func (s *scanProof) check(context.Context) error       { return nil }
func (s *scanProof) beforeFence(context.Context) error { return nil }

func (s *scanProof) prepare(context.Context) error {
	s.recopied, s.lastPasses = nil, 0
	return nil
}

// compareCopy makes the first passes, while clients still write. It does not demand that both sides become equal.
func (s *scanProof) compareCopy(ctx context.Context) error {
	_, err := s.converge(ctx, Copying, copyPasses)
	if refusal := s.copier.Stats().RuleRefusal; err == nil && refusal != nil {
		s.out(Copying).Warn("%v", refusal)
	}
	return err
}

func (s *scanProof) conclude(context.Context) error {
	if s.lastCopied == 0 {
		return nil
	}
	return s.reportBusy(Copying, s.copier.Written())
}

// behindFence makes the last passes. Now one of them has to find nothing to copy.
func (s *scanProof) behindFence(ctx context.Context) error {
	s.recopied = map[dbKey]verify.Mismatch{}
	equal, err := s.converge(ctx, CuttingOver, maxPasses)
	if err == nil && !equal {
		cause := cmp.Or(s.copier.Stats().RuleRefusal, errors.New("a client still writes, or the target evicts keys"))
		return fmt.Errorf("%w after %d passes: %v (%s); --exclude leaves keys out",
			ErrDifferent, maxPasses, cause, listSome(s.copier.Written()))
	}
	return err
}

func (s *scanProof) summary() string {
	return fmt.Sprintf("Compared %d keys %v.", s.lastSeen, s.options.Selection)
}

// converge repeats the copy until a pass finds nothing to copy, at most passes times.
func (s *scanProof) converge(ctx context.Context, step Step, passes int) (equal bool, err error) {
	for range passes {
		if equal, err := s.pass(ctx, step); equal || err != nil {
			return equal, err
		}
	}
	return false, nil
}

// pass compares all keys and copies those that differ. It reports whether there was nothing to copy. It checks the
// definitions before and after: a temporary index may have expired on the target, and taken its documents along.
func (s *scanProof) pass(ctx context.Context, step Step) (equal bool, err error) {
	if _, err := s.copyDefinitions(ctx, step); err != nil {
		return false, err
	}
	if err := s.copier.CatchUp(ctx); err != nil {
		return false, err
	}
	if s.writers == nil {
		s.copier.Watch() // to name the keys that keep changing
	}
	writesBefore := s.copier.Stats().Writes
	gaps := verify.Gaps{}
	seen, copied, err := s.copyDifferences(ctx, step, gaps)
	if err == nil {
		err = s.copier.CatchUp(ctx)
	}
	if err != nil {
		return false, err
	}

	followed := s.copier.Stats().Writes - writesBefore
	s.say(step, "Compared %d keys, copied %d, and followed %d writes.", seen, copied, followed)
	s.lastSeen, s.lastCopied = seen, copied
	if s.scans { // an event may stand for others that were lost, but the stream is whole
		s.lastCopied += followed
	}
	if s.recopied != nil {
		s.lastPasses++
	}
	if err := s.reportGaps(step, gaps); err != nil {
		return false, err
	}
	changed, err := s.copyDefinitions(ctx, step)
	return s.lastCopied == 0 && changed == 0, err
}

// copyDifferences returns how many keys it has compared, and how many of those it has copied.
func (s *scanProof) copyDifferences(ctx context.Context, step Step, gaps verify.Gaps) (seen, copied int64, err error) {
	total := s.source.sum(s.options.Selection.MaxKeys)
	meter := s.meter(step)
	for _, p := range s.pairs() {
		err := p.Walk(ctx, 0, func(db int, keys []string) error {
			differing, err := s.worthCopying(ctx, p.Pair, db, keys, gaps)
			if err != nil {
				return err
			}
			if s.writers == nil || s.lastPasses > 0 { // the first pass also finds writes from before the confirmation
				s.copier.Note(db, differing...)
			}
			seen += int64(len(keys))
			copied += int64(len(differing))
			meter.Set(report.Progress{Keys: seen, TotalKeys: total, Bytes: s.copier.Stats().Bytes})
			return s.copier.Refresh(ctx, p.index, db, differing)
		})
		s.close()
		if err != nil {
			return 0, 0, err
		}
	}
	return seen, copied, nil
}

// worthCopying returns the keys that differ. If a key differs only in its details, and copying it has not helped, that
// is a gap instead.
func (s *scanProof) worthCopying(
	ctx context.Context, p verify.Pair, db int, keys []string, gaps verify.Gaps,
) ([]string, error) {
	found, err := p.Read(ctx, keys)
	if err != nil {
		return nil, err
	}
	// Read again, because keys and fields expire in the middle of a read, even after writes have stopped.
	if found, err = p.Read(ctx, found.Keys()); err != nil {
		return nil, err
	}

	for key, mismatch := range found {
		if mismatch.Reason() != "" {
			continue
		}
		before, tried := s.recopied[dbKey{db, key}]
		copiedInVain := tried && before.SameSource(mismatch)
		if copiedInVain || !dataset.IsKnownType(mismatch.Kind()) {
			mismatch.AddTo(gaps)
			delete(found, key)
		} else if s.recopied != nil {
			s.recopied[dbKey{db, key}] = mismatch
		}
	}
	return found.Keys(), nil
}
