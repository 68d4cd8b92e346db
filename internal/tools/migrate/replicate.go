package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// replicator moves data by making the target a replica of the source.
type replicator struct {
	*job
	result *verify.Result
}

// maxFullSyncs is how often the copy may start over. Each try makes the source take a snapshot.
const maxFullSyncs = 3

var errNoSync = errors.New("the target cannot copy the source")

// copy copies once more if an earlier run has left the target with other data than the source.
func (r *replicator) copy(ctx context.Context) error {
	src, dst, err := r.Info(ctx, "default")
	if err != nil {
		return err
	}
	if err := r.attach(ctx, src, dst); err != nil {
		return err
	}
	err = r.syncAndCompare(ctx, src, dst)
	switch {
	case !errors.Is(err, ErrDifferent):
		return err
	case !r.options.Replace && r.targetTakesWrites(ctx):
		return fmt.Errorf("%w; clients may have written to the target, so copying again needs --replace", err)
	case !dst.IsReplica():
		return fmt.Errorf("%w; run the command again to copy again", err)
	}
	r.say(Copying, "The copy of an earlier run differs from the source. Copying again.")
	if err := r.startOver(ctx); err != nil {
		return err
	}
	return r.syncAndCompare(ctx, src, dst)
}

func (r *replicator) targetTakesWrites(ctx context.Context) bool {
	readOnly, _ := r.Target.Do(ctx, "CONFIG", "GET", "replica-read-only") // without an answer, it may
	return readOnly.At(1).Text != "yes"
}

// startOver forces a full sync. A promoted replica starts a history that its primary does not know.
func (r *replicator) startOver(ctx context.Context) error {
	info, err := r.Target.Info(ctx, "replication")
	if err != nil {
		return err
	}
	if !info.IsReplica() {
		return errors.New("somebody has made the target a primary")
	}
	r.TargetSearch.Forget()
	_, err = r.Target.All(context.WithoutCancel(ctx),
		remote.Command{"REPLICAOF", "NO", "ONE"}, remote.Command{"REPLICAOF", info["master_host"], info["master_port"]})
	return err
}

// syncAndCompare gets the INFO of both servers from before the target was attached.
func (r *replicator) syncAndCompare(ctx context.Context, src, dst remote.Info) error {
	r.say(Copying, "The target is a replica of the source. Waiting for the data.")
	err := r.awaitSync(ctx, src, dst)
	if err != nil && !dst.IsReplica() { // a user who interrupts may have noticed that the target's data is about to go
		_, failed := r.Target.Do(context.WithoutCancel(ctx), "REPLICAOF", "NO", "ONE")
		return errors.Join(err, failed)
	}
	if err != nil {
		return err
	}
	r.say(Copying, "The target has the data and follows new writes.")
	if r.result, err = r.compare(ctx); err != nil {
		return err
	}
	return r.judge(Verifying, *r.result)
}

// attach makes the target follow the source, under the address that FAILOVER will name.
func (r *replicator) attach(ctx context.Context, src, dst remote.Info) error {
	host, port := r.options.Target.hostPort()
	wanted := []setting{{"replica-announce-ip", host}, {"replica-announce-port", port}}
	// A link that the user has made to another address may need another login, or TLS.
	ownLink := dst.Follows(src) && primaryOf(dst) != net.JoinHostPort(r.options.Source.hostPort())
	if !ownLink {
		wanted = append(wanted, loginTo(r.options.Source)...)
	}
	err := r.targetSettings.set(ctx, wanted...)
	switch {
	case err != nil:
	case !dst.IsReplica():
		host, port := r.options.Source.hostPort()
		_, err = r.Target.Do(context.WithoutCancel(ctx), "REPLICAOF", host, port)
	case dst.Follows(src) && replicaState(src, r.options.Target) == "":
		_, err = r.Target.Do(ctx, "CLIENT", "KILL", "TYPE", "master") // it reconnects, announces itself and continues
	}
	return err
}

// awaitSync waits until the target has loaded a snapshot and the writes that came meanwhile.
func (r *replicator) awaitSync(ctx context.Context, srcBefore, dstBefore remote.Info) error {
	var goal, applied int64 // offsets
	var reason string
	show, active := r.meter(Copying), clock.Real.Mono()
	return remote.Poll(ctx, func() (bool, error) {
		src, dst, err := r.Info(ctx, "default")
		if err != nil {
			return false, err
		}
		if why := dst["master_link_down_reason"]; why != "" && why != reason {
			reason = why
			r.say(Copying, "The target reports: %s", why)
		}
		now, state := clock.Real.Mono(), replicaState(src, r.options.Target)
		if dst.Follows(src) && state == "online" {
			goal = cmp.Or(goal, src.Offset())
			if dst.Offset() >= goal {
				return true, nil
			}
			if dst.Offset() > applied {
				applied, active = dst.Offset(), now
			}
		} else if state != "" || dst["master_sync_in_progress"] == "1" {
			active = now // the servers time out a stalled transfer themselves
		}
		show(syncProgress(src, dst, dstBefore))
		switch {
		case src.Int("sync_full")-srcBefore.Int("sync_full") > maxFullSyncs:
			return false, fmt.Errorf("%w: the sync keeps starting over; see both logs, and client-output-buffer-limit on the source", errNoSync)
		case time.Duration(now-active) > r.options.Timeout:
			return false, fmt.Errorf("%w: %s", errNoSync, cmp.Or(reason, "no progress; see its log, and --source-address"))
		}
		return false, nil
	})
}

// syncProgress measures a sync in bytes if the snapshot's size is known, and otherwise in keys.
func syncProgress(src, dst, dstBefore remote.Info) (p Progress, done, total int64) {
	const received = "total_net_repl_input_bytes"
	p = Progress{TotalKeys: src.Keys(), Bytes: max(dst.Int(received)-dstBefore.Int(received), dst.Int("master_sync_read_bytes"))}
	switch {
	case dst.Follows(src):
		p.Keys, p.Lag = dst.Keys(), max(src.Offset()-dst.Offset(), 0)
	case dst["loading"] == "1":
		p.Keys = dst.Keys()
	default:
		p.Keys = src.Int("current_save_keys_processed")
	}
	if size := dst.Int("master_sync_total_bytes"); size > 0 {
		return p, dst.Int("master_sync_read_bytes"), size
	}
	return p, p.Keys, p.TotalKeys
}

func (r *replicator) keepUp(ctx context.Context) error {
	src, err := r.Source.Info(ctx, "replication")
	if err != nil {
		return err
	}
	return verify.Reach(ctx, r.Target, src)
}

func (r *replicator) cutOver(ctx context.Context) error {
	memory, err := r.Target.Info(ctx, "memory")
	if err != nil {
		return err
	}
	if used, limit := memory.Int("used_memory")-memory.Int("mem_not_counted_for_evict"), memory.Int("maxmemory"); limit > 0 && used > limit+limit/100 {
		// A full cache hovers around its limit, hence the one percent.
		return fmt.Errorf("the target uses %s, and would evict keys or refuse writes; raise its maxmemory", megabytes(used))
	}
	if r.result.Busy > 0 {
		if err := r.settle(ctx); err != nil {
			return err
		}
		if err := r.judge(CuttingOver, *r.result); err != nil {
			return err
		}
	}
	if err := r.keepUp(ctx); err != nil {
		return err
	}
	if !r.options.NoWayBack {
		return r.swapRoles(ctx)
	}
	return r.fenced(ctx, func() error {
		limited, cancel := context.WithTimeoutCause(ctx, r.options.MaxPause, errors.New("the target did not catch up within --max-pause"))
		defer cancel()
		err := r.keepUp(limited)
		if err == nil {
			_, err = r.Target.Do(context.WithoutCancel(ctx), "REPLICAOF", "NO", "ONE")
		}
		return err
	})
}

// settle decides the keys that were too busy to compare.
func (r *replicator) settle(ctx context.Context) error {
	if r.options.WritersStopped { // perhaps by CLIENT PAUSE, which the end of our own pause would lift
		return r.DecideBusy(ctx, r.result)
	}
	r.say(CuttingOver, "Pausing writes to compare the busy keys.")
	return r.Settle(ctx, r.result, r.options.MaxPause)
}
