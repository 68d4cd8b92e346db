package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/copier"
	"sigrun/internal/tools/shared/report"
)

// streamProof is for a copier that reads the replication stream. That misses no write, so one comparison is enough as
// long as nobody else changes the target. The cutover then only has to wait for the end of the stream.
type streamProof struct {
	*liveCopy
	comparison *comparison
	guards     []writeGuard // one for each primary of the target; none with a selection
}

// errCompareAgain interrupts the copy, because the last comparison proves nothing any more.
var errCompareAgain = errors.New("the keys must be compared again")

// prepare checks the target once more after an interruption, because a copy that starts over would delete what clients
// have written.
func (s *streamProof) prepare(ctx context.Context) error {
	if !s.options.Selection.IsAll() { // other applications may use the target
		return nil
	}
	guards := make([]writeGuard, len(s.target.primaries))
	for i, p := range s.target.primaries {
		if i < len(s.guards) {
			guards[i] = s.guards[i]
		}
		if err := guards[i].restart(ctx, p, s.sentTo(i)); err != nil {
			return err
		}
	}
	s.guards = guards
	return nil
}

func (s *streamProof) sentTo(primary int) func() commandCounts {
	return func() commandCounts { return s.copier.Sent(primary) }
}

// check fails if anything but the copier can have changed the target.
func (s *streamProof) check(ctx context.Context) error {
	for i := range s.guards {
		if err := s.guards[i].check(ctx, s.target.primaries[i], s.sentTo(i)); err != nil {
			return err
		}
	}
	for _, p := range s.target.primaries {
		if err := s.checkImportMode(ctx, p); err != nil {
			return err
		}
	}
	if s.indexChanged {
		return fmt.Errorf("%w, because a search index has changed", errCompareAgain)
	}
	return nil
}

func (s *streamProof) checkImportMode(ctx context.Context, p *server) error {
	if !s.replays {
		return nil
	}
	mode, err := p.Do(ctx, "CONFIG", "GET", importMode)
	if err == nil && mode.At(1).Text != "yes" {
		return fmt.Errorf("%w, because %s has left %s", copier.ErrStartOver, p.Addr, importMode)
	}
	return err
}

func (s *streamProof) compare(ctx context.Context) (err error) {
	s.say(Copying, "Copying the snapshots of %s.", describePrimaries(s.source))
	began := clock.Real.Mono()
	if err := s.awaitData(ctx); err != nil {
		return err
	}
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond)
	s.say(Copying, "The target has the data after %v, and follows new writes.", took)
	if _, err := s.copyDefinitions(ctx, Copying); err != nil {
		return err
	}

	s.indexChanged = false
	pairs := s.pairs()
	for i, p := range pairs {
		pairs[i].AwaitCopy = func(ctx context.Context, keys []string) error {
			return s.copier.CatchUpKeys(ctx, p.index, keys)
		}
	}
	s.comparison, err = s.job.compare(ctx, pairs)
	// A failover explains both errors and differences, so it comes first.
	if failure := cmp.Or(s.copier.Err(), s.recheck(ctx)); failure != nil {
		return failure
	}
	if err != nil {
		return err
	}
	err = s.reportResult(Verifying, *s.comparison.total())
	if refusal := s.copier.Stats().RuleRefusal; err != nil && refusal != nil {
		return fmt.Errorf("%w: %v", err, refusal)
	}
	return err
}

// awaitData waits until the copier has caught up, and shows its progress.
func (s *streamProof) awaitData(ctx context.Context) error {
	total := s.source.sum(s.options.Selection.MaxKeys)
	copied := func() report.Progress {
		stats := s.copier.Stats()
		return report.Progress{Keys: stats.Keys, TotalKeys: total, Bytes: stats.Bytes}
	}
	return s.meter(Copying).Watch(copied, func() error { return s.copier.CatchUp(ctx) })
}

func (s *streamProof) beforeFence(ctx context.Context) error {
	if err := s.decideBusyKeys(ctx, s.comparison); err != nil {
		return err
	}
	return s.copier.CatchUp(ctx) // this keeps the pause short
}

func (s *streamProof) behindFence(ctx context.Context) error { return s.copier.CatchUp(ctx) }

func (s *streamProof) summary() string { return s.describeResult(s.comparison.total()) }
