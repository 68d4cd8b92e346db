package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

var errInDoubt = errors.New("the outcome of the failover is unknown; send the source FAILOVER ABORT, then ROLE to " +
	"see which server is the primary")

// swapRoles cuts over with FAILOVER, and returns nil if the roles have changed. The source pauses writes, waits until
// the target has them all, and connects to it as a replica. Only that connection promotes the target. So the roles
// cannot change unless the way back works, and no write depends on this process staying alive.
func (r *replicator) swapRoles(ctx context.Context) error {
	if err := r.from.changes.set(ctx, loginSettings(r.options.Target)...); err != nil {
		return err
	}
	r.say(CuttingOver, "Pausing writes to swap the roles.")
	began := clock.Real.Mono()
	cause := r.failover(ctx)

	// Whatever has happened, the run must not end before the roles are clear.
	uninterrupted := context.WithoutCancel(ctx)
	swapped, err := r.endFailover(uninterrupted)
	if err != nil {
		return errors.Join(err, errInDoubt)
	}
	if err := r.checkPromotion(uninterrupted, swapped); err != nil {
		return err
	}

	if !swapped {
		host, port := r.options.Target.hostPort()
		late := fmt.Errorf("the failover did not finish within %v: the target lags, "+
			"or the source cannot log in to it at %s:%s (see the source's log)", r.options.MaxPause, host, port)
		return cmp.Or(cause, late)
	}
	took := clock.Real.Mono().Sub(began)
	r.say(CuttingOver, "The roles were swapped in %d ms.", took.Milliseconds())
	return nil
}

// checkPromotion makes sure that the target is a primary exactly if the source has stepped down.
func (r *replicator) checkPromotion(ctx context.Context, swapped bool) error {
	info, err := r.Target.Info(ctx, "replication")
	if err != nil {
		return nil // without an answer, trust the source
	}
	promoted := !info.IsReplica()
	if promoted == swapped {
		return nil
	}
	if swapped {
		return errors.New("the source has handed over to another replica than the target; " +
			"check --target-address, and send the source ROLE")
	}

	// The abort came too late for the target.
	host, port := r.options.Source.hostPort()
	if _, err := r.Target.Do(ctx, "REPLICAOF", host, port); err != nil {
		return fmt.Errorf("both the source and the target are now primaries; keep using the source: %w", err)
	}
	return nil
}

// failover starts a failover and waits for its end, for at most MaxPause.
func (r *replicator) failover(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	host, port := r.options.Target.hostPort()
	millis := strconv.FormatInt(r.options.MaxPause.Milliseconds(), 10)
	// Not interruptible, or it could arrive after FAILOVER ABORT.
	_, err := r.Source.Do(context.WithoutCancel(ctx), "FAILOVER", "TO", host, port, "TIMEOUT", millis)
	if err != nil {
		return err
	}

	limited, cancel := context.WithTimeout(ctx, r.options.MaxPause)
	defer cancel()
	err = remote.Poll(limited, func() (bool, error) {
		if err := r.requestAck(limited); err != nil {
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

// requestAck makes the target report its offset to the source now. The paused source would otherwise wait up to a
// second for the next regular acknowledgement.
func (r *replicator) requestAck(ctx context.Context) error {
	isPong := func(reply client.Reply) bool { return reply.Text == "PONG" }
	_, err := r.Target.Flush(ctx, isPong, remote.Command{"REPLCONF", "GETACK", "*"})
	return err
}

// endFailover aborts the failover if it is still running, and reports how it ended.
func (r *replicator) endFailover(ctx context.Context) (swapped bool, err error) {
	_, refusal := doWithRetry(ctx, r.Source, "FAILOVER", "ABORT") // refused if the failover is over
	text, err := doWithRetry(ctx, r.Source, "INFO")
	switch info := client.ParseInfo(text.Text); {
	case err != nil:
		return false, err
	case !sameServer(r.from.info, info):
		return false, errors.New("the source has restarted")
	case failingOver(info):
		return false, cmp.Or(refusal, errors.New("the source is still failing over"))
	default:
		return info.IsReplica(), nil
	}
}
