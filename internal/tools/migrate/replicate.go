package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/verify"
)

// replicator moves data by making the target a replica of the source.
//
// The servers do the copying, and the replicator only watches their INFO. It attaches the target, waits until that has
// caught up, and compares the data. At the cutover, the two swap roles (failover.go).
//
// The target may still be attached from an earlier run, so each step looks at the roles first. REPLICAOF is sent with a
// context that cannot be cancelled, so that an interrupt does not leave its outcome unknown.
type replicator struct {
	*job
	pair
	comparison   *comparison
	failedBefore int64        // the target's failedCommands when the run began
	stopGuard    func() error // nil without a guard
}

func newReplicator(j *job) *replicator {
	p := j.pairs()[0]
	return &replicator{job: j, pair: p, failedBefore: p.to.info.Int(failedCommands)}
}

// maxFullSyncs is how often the copy may start over. Each try makes the source take a snapshot.
const maxFullSyncs = 3

var errNoSync = errors.New("the target cannot copy the source")

// copy attaches the target, waits for the data and compares it. It copies once more if an earlier run has left the
// target with other data than the source.
func (r *replicator) copy(ctx context.Context) error {
	src, dst, err := r.Info(ctx, "default")
	if err != nil {
		return err
	}
	if err := r.attach(ctx, src, dst); err != nil {
		return err
	}
	if !r.options.accepts(lossGap) {
		r.startGuard(src)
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

// startGuard detaches the target as soon as the source is gone. If that came back with less data, its replica would
// delete the rest within a second. So the guard does not poll, but waits for an idle connection to break.
func (r *replicator) startGuard(src client.Info) {
	running, cancel := context.WithCancel(context.Background())
	source, target := r.Source.Clone(), r.Target.Clone()
	verdict := make(chan error, 1)
	go func() {
		defer source.Close()
		defer target.Close()
		for {
			isLast := running.Err() != nil
			if info, err := source.Info(context.Background(), "server"); err != nil || !sameServer(src, info) {
				_, err := doWithRetry(running, target, "REPLICAOF", "NO", "ONE")
				verdict <- cmp.Or(err, errDetached)
				return
			}
			if isLast {
				verdict <- nil
				return
			}
			_ = source.Exchange(running, func(idle *client.Conn) error {
				_, err := idle.Receive()
				return err
			})
		}
	}()
	r.stopGuard = sync.OnceValue(func() error {
		cancel()
		return <-verdict
	})
}

var errDetached = errors.New("the target has been detached")

func (r *replicator) stop() error {
	if r.stopGuard == nil {
		return nil
	}
	err := r.stopGuard()
	if err == errDetached && !r.tookOver {
		return r.reportLoss("The source has stopped, and may have lost writes. The target no longer follows it")
	}
	return err
}

func (r *replicator) conclude(ctx context.Context) error { return r.decideBusyKeys(ctx, r.comparison) }

// targetTakesWrites reports whether clients may write to the target although it is a replica.
func (r *replicator) targetTakesWrites(ctx context.Context) bool {
	readOnly, _ := r.Target.Do(ctx, "CONFIG", "GET", "replica-read-only") // on an error, assume writable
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
	_, err = r.Target.DoAll(context.WithoutCancel(ctx),
		remote.Command{"REPLICAOF", "NO", "ONE"},
		remote.Command{"REPLICAOF", info["master_host"], info["master_port"]},
	)
	return err
}

// syncAndCompare waits for the data and verifies it. src and dst are the INFO from before the target was attached.
func (r *replicator) syncAndCompare(ctx context.Context, src, dst client.Info) error {
	r.say(Copying, "The target is a replica of the source. Waiting for the data.")
	err := r.awaitSync(ctx, src, dst)
	if err != nil && !dst.IsReplica() {
		// Detach the target again. The user may have interrupted the run to keep the target's data from being
		// overwritten.
		_, failed := r.Target.Do(context.WithoutCancel(ctx), "REPLICAOF", "NO", "ONE")
		return errors.Join(err, failed)
	}
	if err != nil {
		return err
	}

	r.say(Copying, "The target has the data and follows new writes.")
	if r.comparison, err = r.compare(ctx, []pair{r.pair}); err != nil {
		return err
	}
	return r.reportResult(Verifying, *r.comparison.total())
}

func (r *replicator) summary() string { return r.describeResult(r.comparison.total()) }

// attach makes the target follow the source, under the address that FAILOVER will name.
func (r *replicator) attach(ctx context.Context, src, dst client.Info) error {
	targetHost, targetPort := r.options.Target.hostPort()
	wanted := []setting{{"replica-announce-ip", targetHost}, {"replica-announce-port", targetPort}}
	// A link that the user has made to another address may need another login, or TLS.
	sourceHost, sourcePort := r.options.Source.hostPort()
	usersLink := dst.Follows(src) && primaryOf(dst) != net.JoinHostPort(sourceHost, sourcePort)
	if !usersLink {
		wanted = append(wanted, loginSettings(r.options.Source)...)
	}
	err := r.to.changes.set(ctx, wanted...)
	if err != nil {
		return err
	}

	announced := replicaState(src, r.options.Target) != ""
	switch {
	case !dst.IsReplica():
		_, err = r.Target.Do(context.WithoutCancel(ctx), "REPLICAOF", sourceHost, sourcePort)
	case dst.Follows(src) && !announced: // make the target reconnect and announce its address
		_, err = r.Target.Do(ctx, "CLIENT", "KILL", "TYPE", "master")
	}
	return err
}

// awaitSync waits until the target has loaded a snapshot and the writes that came meanwhile.
//
// The goal is fixed when the target comes online, because a busy source would always be ahead. The timeout counts from
// the last progress, so a large copy may take as long as it needs.
func (r *replicator) awaitSync(ctx context.Context, srcBefore, dstBefore client.Info) error {
	var (
		goal         int64  // the source's offset when the target came online
		applied      int64  // the target's highest offset so far
		downReason   string // why the target last said that its link is down
		lastProgress = clock.Real.Mono()
	)
	meter := r.meter(Copying)
	return remote.Poll(ctx, func() (bool, error) {
		src, dst, err := r.Info(ctx, "default")
		if err != nil {
			return false, err
		}
		if why := dst["master_link_down_reason"]; why != "" && why != downReason {
			downReason = why
			r.say(Copying, "The target reports: %s", why)
		}

		now := clock.Real.Mono()
		state := replicaState(src, r.options.Target)
		switch {
		case dst.Follows(src) && state == "online":
			goal = cmp.Or(goal, src.Offset())
			if dst.Offset() >= goal {
				return true, nil
			}
			if dst.Offset() > applied {
				applied = dst.Offset()
				lastProgress = now
			}
		case state != "" || dst["master_sync_in_progress"] == "1":
			lastProgress = now // the servers time out a stalled transfer themselves
		}
		progress := syncProgress(src, dst, dstBefore)
		done, _, _ := progress.Measure()
		progress.WaitingFor = waitingFor(state, src, dst, done)
		meter.Set(progress)

		if fullSyncs := src.Int("sync_full") - srcBefore.Int("sync_full"); fullSyncs > maxFullSyncs {
			return false, fmt.Errorf("%w: the sync keeps starting over; "+
				"see both logs, and client-output-buffer-limit on the source", errNoSync)
		}
		if now.Sub(lastProgress) > r.options.Timeout {
			reason := cmp.Or(downReason, "no progress; see its log, and --source-address")
			return false, fmt.Errorf("%w: %s", errNoSync, reason)
		}
		return false, nil
	})
}

// waitingFor says what holds up a sync, or returns "" while data moves. state is that of the target in the source's
// INFO, and done comes from syncProgress.
func waitingFor(state string, src, dst client.Info, done int64) string {
	receiving := dst.Int("master_sync_read_bytes") > 0 || dst["loading"] == "1"
	switch {
	case dst.Follows(src) && state != "online":
		return "the source to list the target as online"
	case dst.Follows(src), receiving:
		return ""
	case state == "":
		return "the target to connect and log in to the source"
	case done > 0:
		return ""
	case src["aof_rewrite_in_progress"] == "1":
		return "the source to finish rewriting its AOF"
	case state == "wait_bgsave" && src["rdb_bgsave_in_progress"] != "1":
		return "the source to start its snapshot, which its setting repl-diskless-sync-delay postpones"
	}
	return "the source to send its snapshot"
}

// syncProgress measures a sync in bytes if the snapshot's size is known, and otherwise in keys.
func syncProgress(src, dst, dstBefore client.Info) (p report.Progress) {
	const inputField = "total_net_repl_input_bytes"
	p.Bytes = max(dst.Int(inputField)-dstBefore.Int(inputField), dst.Int("master_sync_read_bytes"))
	p.TotalKeys, p.TotalBytes = src.Keys(), max(dst.Int("master_sync_total_bytes"), 0)

	switch {
	case dst.Follows(src):
		p.Keys = dst.Keys()
		p.Lag = max(src.Offset()-dst.Offset(), 0)
	case dst["loading"] == "1":
		p.Keys = dst.Keys()
	default:
		p.Keys = src.Int("current_save_keys_processed")
	}
	return p
}

// keepUp waits until the target has all writes so far.
func (r *replicator) keepUp(ctx context.Context) error {
	src, err := r.Source.Info(ctx, "replication")
	if err != nil {
		return err
	}
	return verify.WaitForOffset(ctx, r.Target, src)
}

// cutOver makes the target the primary. It makes its last checks and lets the target catch up before it changes a role.
func (r *replicator) cutOver(ctx context.Context) error {
	if err := r.prepareCutOver(ctx); err != nil {
		return err
	}
	gaps := verify.Gaps{}
	info, err := r.Target.Info(ctx, "default")
	if err != nil {
		return err
	}
	if n := info.Int(failedCommands) - r.failedBefore; n > 0 {
		gaps["failed-commands"] = fmt.Sprintf("%d commands of the source have failed on the target; see its log.", n)
	}
	if r.to.mayRestartAsReplica() {
		r.target.mustSave = true
		r.target.save(ctx, gaps) // any earlier, this would leave a target that the user gives up as a replica
	}
	if err := r.reportGaps(CuttingOver, gaps); err != nil {
		return err
	}
	// The second of these keeps the pause short.
	if err := inTurn(ctx, r.conclude, r.keepUp, r.swapRoles); err != nil {
		return err
	}
	r.tookOver = true
	_ = r.stop()
	r.dropForeignLogin(ctx)
	return nil
}

// failedCommands is the field of INFO that counts the commands from a primary that have failed.
const failedCommands = "unexpected_error_replies"

// dropForeignLogin takes the source's password off a target that has taken over, because its next failover would fail
// with it. That is needed only if the target followed the source before this run, and no state file says what it had
// before. It then gets its own login.
func (r *replicator) dropForeignLogin(ctx context.Context) {
	const user, password = 0, 1 // indexes of loginSettings
	own := loginSettings(r.options.Target)
	foreign := loginSettings(r.options.Source)[password]

	_, willBeRestored := r.to.changes.pending[foreign.name]
	hasForeign := foreign.value != "" && foreign != own[password] && r.to.setting(foreign.name) == foreign.value
	if willBeRestored || !hasForeign || !r.to.info.IsReplica() {
		return
	}

	permanent := newSettingChanges(r.Target, stateFile{})
	if err := permanent.set(context.WithoutCancel(ctx), own[user], own[password]); err != nil {
		r.out(CuttingOver).Warn("The target still has the source's password: %v", err)
		return
	}
	r.say(CuttingOver, "Replaced the source's login in the target's masteruser and masterauth with the "+
		"target's own login.")
}
