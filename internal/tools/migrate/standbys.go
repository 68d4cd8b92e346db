package migrate

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// awaitStandbys waits until replicas of the target have the copy too. A failover could otherwise lose far more than the
// writes of a moment. It returns the replicas that answer, and warns about the others.
func (j *job) awaitStandbys(ctx context.Context, standbys []client.Endpoint) (answering []client.Endpoint, err error) {
	var primaries []client.Info
	for _, p := range j.target.primaries {
		info, err := p.Info(ctx, "replication")
		if err != nil {
			return nil, err
		}
		primaries = append(primaries, info)
	}

	var mu sync.Mutex
	err = inParallel(standbys, func(standby client.Endpoint) error {
		answers, err := j.awaitStandby(ctx, standby, primaries)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err != nil:
			return fmt.Errorf("while waiting for %s, a replica of the target: %w", standby.Addr, err)
		case answers:
			answering = append(answering, standby)
		default:
			j.say(CuttingOver, "warning: %s, a replica of the target, does not answer. It may lack the copy.",
				standby.Addr)
		}
		return nil
	})
	return answering, err
}

// awaitStandby waits until a replica has reached the offset in the INFO of its primary, or stops answering.
func (j *job) awaitStandby(ctx context.Context, at client.Endpoint, primaries []client.Info) (answers bool, err error) {
	standby := j.target.To(at)
	defer standby.Close()
	patience := failoverTimeouts * j.options.Timeout
	deadline := clock.Real.Mono().Add(patience)
	err = remote.Poll(ctx, func() (done bool, err error) {
		info, err := standby.Info(ctx, "replication")
		answers = err == nil
		hasReached := func(goal client.Info) bool { return info.Follows(goal) && info.Offset() >= goal.Offset() }
		switch {
		case !answers, slices.ContainsFunc(primaries, hasReached):
			return true, context.Cause(ctx)
		case clock.Real.Mono() > deadline:
			return false, fmt.Errorf("it has not caught up after %v", patience)
		}
		return false, nil
	})
	return answers, err
}
