package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/remote"
)

var errInDoubt = errors.New("the outcome of the failover is unknown; send the source FAILOVER ABORT, and ROLE to see who is in charge")

// swapRoles cuts over with FAILOVER. The source pauses writes, waits until the target has them
// all, and connects to it as a replica. Only that connection promotes the target. So the roles
// cannot change unless the way back works, and no write depends on this process staying alive.
func (r *replicator) swapRoles(ctx context.Context) error {
	if err := r.sourceSettings.set(ctx, loginTo(r.options.Target)...); err != nil {
		return err
	}
	r.say(CuttingOver, "Pausing writes to swap the roles.")
	began := clock.Real.Mono()
	cause := r.failover(ctx)
	swapped, err := r.endFailover(context.WithoutCancel(ctx))
	if err != nil {
		return errors.Join(err, errInDoubt)
	}
	if err := r.checkPromotion(context.WithoutCancel(ctx), swapped); err != nil {
		return err
	}
	if !swapped {
		host, port := r.options.Target.hostPort()
		late := fmt.Errorf("the failover did not finish within %v: the target lags, or the source cannot log in to it at %s:%s (see the source's log)",
			r.options.MaxPause, host, port)
		return cmp.Or(cause, late)
	}
	r.say(CuttingOver, "The roles were swapped in %d ms.", time.Duration(clock.Real.Mono()-began).Milliseconds())
	return nil
}

// checkPromotion makes sure that the target is a primary exactly if the source has stepped down.
func (r *replicator) checkPromotion(ctx context.Context, swapped bool) error {
	switch info, err := r.Target.Info(ctx, "replication"); {
	case err != nil, swapped != info.IsReplica(): // without an answer, the source's word counts
		return nil
	case swapped:
		return errors.New("the source has handed over to another replica than the target; check --target-address, and send the source ROLE")
	}
	host, port := r.options.Source.hostPort()
	if _, err := r.Target.Do(ctx, "REPLICAOF", host, port); err != nil { // the abort came too late for it
		return fmt.Errorf("the source is still in charge, but the target is a primary too: %w", err)
	}
	return nil
}

// failover starts a failover and waits for its end, for at most MaxPause.
func (r *replicator) failover(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	host, port := r.options.Target.hostPort()
	limit := strconv.FormatInt(r.options.MaxPause.Milliseconds(), 10)
	// Not interruptible, or it could arrive after FAILOVER ABORT.
	if _, err := r.Source.Do(context.WithoutCancel(ctx), "FAILOVER", "TO", host, port, "TIMEOUT", limit); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, r.options.MaxPause)
	defer cancel()
	err := remote.Poll(limited, func() (bool, error) {
		// A paused source waits for the replica's next acknowledgement, up to a second, unless we ask for it.
		isPong := func(reply remote.Reply) bool { return reply.Text == "PONG" }
		askForAck := remote.Command{"REPLCONF", "GETACK", "*"}
		if _, err := r.Target.Until(limited, isPong, askForAck, remote.Command{"PING"}); err != nil {
			return false, err
		}
		info, err := r.Source.Info(limited, "replication")
		return !failingOver(info), err
	})
	if limited.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// endFailover aborts the failover if it is still running, and reports how it ended.
func (r *replicator) endFailover(ctx context.Context) (swapped bool, err error) {
	for range 3 { // the connection may have broken
		var replies []remote.Reply
		if replies, err = r.Source.Pipeline(ctx, remote.Command{"FAILOVER", "ABORT"}); err != nil {
			continue
		}
		var info remote.Info
		if info, err = r.Source.Info(ctx, "replication"); err != nil {
			continue
		}
		if !failingOver(info) {
			return info.IsReplica(), nil
		}
		err = cmp.Or(replies[0].Err, errors.New("the source is still failing over"))
	}
	return false, err
}
