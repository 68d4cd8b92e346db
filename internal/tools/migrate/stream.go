package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/copier"
)

// streamProof is for a copier that reads the replication stream. That misses no write, so one comparison is enough as
// long as nobody else changes the target. The cutover then only has to wait for the end of the stream.
type streamProof struct {
	*liveCopy
	comparison *comparison
	guards     map[string]*writeGuard // by the address of a primary of the target; none with a selection
	wipes      map[string]int64       // with a selection, the count before the last comparison instead
}

// errCompareAgain interrupts the copy, because the last comparison proves nothing any more.
var errCompareAgain = errors.New("the keys must be compared again")

// prepare checks the target once more after an interruption, because a copy that starts over would delete what clients
// have written.
func (s *streamProof) prepare(ctx context.Context) error {
	if !s.options.Selection.IsAll() { // other applications may use the target
		s.wipes = map[string]int64{}
		for _, p := range s.target.primaries {
			s.wipes[p.Addr] = wipes(p.info)
		}
		return nil
	}
	guards := map[string]*writeGuard{}
	for _, p := range s.target.primaries {
		info, err := p.Info(ctx, "everything")
		if err != nil {
			return err
		}
		guards[p.Addr] = newWriteGuard(info)
		if old := s.guards[p.Addr]; old != nil && old.canTell(info) {
			if err := s.refuseForeignWrite(p, info); err != nil {
				return err
			}
			guards[p.Addr].baseline = s.copier.Sent(p.Addr) // the server may not have run all of these yet
			for name, count := range old.baseline {
				guards[p.Addr].baseline[name] += count
			}
		}
	}
	s.guards = guards
	return nil
}

func (s *streamProof) refuseForeignWrite(p *server, info client.Info) error {
	if name := s.guards[p.Addr].foreignWrite(info, s.copier.Sent(p.Addr)); name != "" {
		return fmt.Errorf("a client has sent %s to %s, and that command can write; "+
			"keep applications off the target until the cutover", name, p.Addr)
	}
	return nil
}

// check fails if anything but the copier can have changed the target.
func (s *streamProof) check(ctx context.Context) error {
	for i, p := range s.target.primaries {
		info := s.target.found.Primaries[i].Info
		if before, isCounted := s.wipes[p.Addr]; isCounted && wipes(info) != before {
			return fmt.Errorf("%w, because a client may have sent FLUSHALL or SWAPDB to %s", errCompareAgain, p.Addr)
		}
		if guard := s.guards[p.Addr]; guard != nil {
			if !guard.canTell(info) {
				return fmt.Errorf("%w, because the statistics of %s no longer show who writes", errCompareAgain, p.Addr)
			}
			if err := s.refuseForeignWrite(p, info); err != nil {
				return err
			}
		}
		if s.replays {
			mode, err := p.Do(ctx, "CONFIG", "GET", importMode)
			if mode.At(1).Text != "yes" {
				return cmp.Or(err, fmt.Errorf("%w, because %s has left %s", copier.ErrStartOver, p.Addr, importMode))
			}
		}
	}
	if s.indexChanged {
		return fmt.Errorf("%w, because a search index has changed", errCompareAgain)
	}
	return nil
}

func (s *streamProof) compareCopy(ctx context.Context) (err error) {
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

func (s *streamProof) conclude(ctx context.Context) error { return s.decideBusyKeys(ctx, s.comparison) }

func (s *streamProof) beforeFence(ctx context.Context) error { return s.conclude(ctx) }

func (s *streamProof) behindFence(ctx context.Context) error { return s.copier.CatchUp(ctx) }

func (s *streamProof) summary() string { return s.describeResult(s.comparison.total()) }
