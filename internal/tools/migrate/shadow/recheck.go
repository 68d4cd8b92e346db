package shadow

import (
	"context"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/verify"
)

// Unequal answers prove nothing, because a client may have written between them, or the new server may lag. So the
// read is repeated again and again. It counts as different only if the old server gives its first answer every time,
// and the new server never does. Comparing the old answers catches what MONITOR does not show, such as an eviction.
//
// The checks go on until the new server must have caught up. A replica is waited for by its offset before each check,
// so a short period will do. Any other server gets Options.MaxLag. The period also covers the skew of the clocks, by
// which a key may expire earlier on one side.
const (
	minChecks     = 20 // a value that flips back and forth could pass one check by chance, but not this many
	replicaPeriod = 500 * time.Millisecond
	maxSuspects   = 256 // for each old primary
)

// suspect is a read whose answers have been unequal so far.
type suspect struct {
	*call
	first   answer // of the old server
	samples int64  // how often the read was sampled meanwhile
	checks  int
	due     clock.Mono
}

func (s *sampler) suspect(r result) {
	id := r.identity()
	switch known := s.suspects[id]; {
	case known != nil:
		known.samples++
	case len(s.suspects) < maxSuspects:
		s.suspects[id] = &suspect{call: r.call, first: r.old, samples: 1}
	default:
		s.tally.count(r.call, skip(unconfirmed), 1)
	}
}

// recheck repeats the suspects that are due, and counts those that are settled.
func (s *sampler) recheck(ctx context.Context) error {
	var due []*call
	for _, suspect := range s.suspects {
		if suspect.due <= clock.Real.Mono() {
			due = append(due, suspect.call)
		}
	}
	for to, group := range byRoute(due) {
		period, err := s.catchUp(ctx, to)
		if err != nil {
			return err
		}
		results, err := s.repeat(ctx, to, group)
		if err != nil {
			return err
		}
		for _, r := range results {
			id := r.identity()
			suspect := s.suspects[id]
			if verdict, isSettled := suspect.judge(r, period, s.skew(to)); isSettled {
				s.tally.count(r.call, verdict, suspect.samples)
				delete(s.suspects, id)
			}
		}
	}
	return nil
}

// catchUp waits until a replica has all writes so far. It returns the period for which a mismatch must last.
func (s *sampler) catchUp(ctx context.Context, to route) (time.Duration, error) {
	new := s.new[to.node]
	info, err := new.Info(ctx, "replication")
	if err != nil || !info.IsReplica() {
		return s.MaxLag, err
	}
	primary, err := s.old.Info(ctx, "replication")
	if err != nil {
		return 0, err
	}
	return replicaPeriod, verify.WaitForOffset(ctx, new, primary)
}

// judge takes the result of one more check. If that does not settle the matter, it schedules the next one.
func (p *suspect) judge(r result, period, skew time.Duration) (verdict outcome, isSettled bool) {
	if r.skipped != "" {
		return skip(r.skipped), true
	}
	if mismatch(p.call, p.first, r.old, 0) != "" {
		return skip(keyChanged), true // even if the sides agree now, as they do once a key is deleted
	}
	difference := mismatch(p.call, r.old, r.new, skew)
	if difference == "" {
		return equalOutcome(r), true
	}

	p.checks++
	lasted := r.old.received.Sub(p.first.received)
	if p.checks >= minChecks && lasted >= period+skew {
		return outcome{kind: different, detail: difference}, true
	}
	p.due = r.old.received.Add(min(lasted, (period+skew)/minChecks)) // most mismatches end within milliseconds
	return outcome{}, false
}

// abandonSuspects counts the suspects that a failure has left unsettled.
func (s *sampler) abandonSuspects() {
	for _, suspect := range s.suspects {
		s.tally.count(suspect.call, skip(unconfirmed), suspect.samples)
	}
}
