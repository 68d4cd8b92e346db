package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
)

// streamProof is for a copier that reads the replication stream. That misses no write, so one comparison is enough, and
// the cutover only has to wait for the end of the stream.
type streamProof struct {
	*liveCopy
	comparison *comparison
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
	copied := func() (keys, bytes int64) {
		stats := s.copier.Stats()
		return stats.Keys, stats.Bytes
	}
	total := s.source.sum(s.options.Selection.MaxKeys)
	return s.showProgress(Copying, total, copied, func() error { return s.copier.CatchUp(ctx) })
}

func (s *streamProof) beforeFence(ctx context.Context) error {
	if err := s.decideBusyKeys(ctx, s.comparison); err != nil {
		return err
	}
	return s.copier.CatchUp(ctx) // this keeps the pause short
}

func (s *streamProof) behindFence(ctx context.Context) error {
	if s.canFence() {
		var cancel context.CancelFunc
		tooSlow := errors.New("the target did not catch up within --max-pause")
		ctx, cancel = context.WithTimeoutCause(ctx, s.options.MaxPause, tooSlow)
		defer cancel()
	}
	return s.copier.CatchUp(ctx)
}

func (s *streamProof) summary() string { return s.describeResult(s.comparison.total()) }
