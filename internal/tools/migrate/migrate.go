// Package migrate is "sigrun migrate". It moves the data of running servers, the source, to others, the target, and
// then puts the target in charge. Either side may be Redis, Valkey or Sigrun, in any set-up.
//
// A run has five steps: check, copy, verify, cut over and drain. Two single servers copy by replication and then swap
// their roles, if both allow that (replicate.go, failover.go). In all other cases package copier moves the keys
// (copy.go), and the source is fenced at the cutover (fence.go). The copier reads the source's replication stream
// (stream.go), or scans the source where that is forbidden (scan.go).
//
// Success means that the target has all the data, and that the source takes no more writes. Whatever falls short of
// that is a "gap", and fails the run unless the user accepts it by name.
//
// The package is only a client of both sides. Each run asks them how far the last one came, and reads from state files
// on the local disk only what they cannot tell. The source stays in charge until the cutover succeeds.
package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/copier"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// method is a way to move the data.
type method interface {
	copy(context.Context) error     // brings the data over and compares it
	keepUp(context.Context) error   // keeps the copy up to date; it is polled while the user decides
	conclude(context.Context) error // completes the comparison of a run without a cutover
	cutOver(context.Context) error  // puts the target in charge, or leaves the source in charge
	stop() error                    // may be repeated; an error explains those of the other methods
	summary() string                // says how much of the copy has been compared
}

// Run checks both sides, copies and compares the data, and cuts over once that is confirmed. The last line of an error
// says which side is in charge. The error may wrap ErrDifferent, ErrIncomplete or ErrDeclined.
func Run(ctx context.Context, o Options) error {
	j := newJob(o)
	defer j.close()
	err := j.run(ctx)
	if err != nil && j.source.found != nil {
		return fmt.Errorf("%w\n%s", err, j.whoIsInCharge(ctx))
	}
	return err
}

func (j *job) run(ctx context.Context) error {
	err := inTurn(ctx, j.find, j.source.collectFacts, j.target.collectFacts, j.source.findLostStandbys)
	if err != nil {
		return err
	}
	src, dst := j.source.primaries[0].info, j.target.primaries[0].info
	j.tookOver = j.lastMove().TookOver
	j.swaps = j.source.found.IsSingle() && src.Follows(dst) && !dst.IsReplica()
	isOpen := func(s *serverFacts) bool { return !isRetired(s) }
	if j.swaps || j.tookOver && !j.source.any(isOpen) {
		return j.repeatFinish(ctx)
	}
	if err := j.refuseSecondRun(ctx); err != nil {
		return err
	}

	report, err := checkAndReport(ctx, j)
	if err != nil {
		return errors.Join(err, j.closeAgain(ctx))
	}
	if !j.options.CheckOnly {
		return j.move(ctx, report)
	}
	j.say(Done, "The checks passed for %v. No data was changed.", j.source.found)
	return nil
}

// repeatFinish does what an earlier run may have left undone after its cutover.
func (j *job) repeatFinish(ctx context.Context) error {
	gaps := j.foreseeableGaps()
	if !j.tookOver {
		gaps["unrecorded"] = "The source is a replica of the target, but no cutover between them is on record. " +
			"Are the URLs in the wrong order?"
	} else if j.lastMove().To.Identity != j.target.party().Identity {
		gaps[lossGap] = "The target has restarted or failed over since the cutover, so check that it has kept the data."
		if !j.swaps {
			how := j.source.primaries[0].howToOpen()
			gaps[lossGap] += " To use the source again, send each of its servers " + how + "."
		}
	}
	if err := j.reportGaps(Checking, gaps); err != nil {
		return err
	}
	j.tookOver = true
	if !j.options.CheckOnly {
		j.source.mustSave = true
		if err := j.finish(ctx, func() {}); err != nil {
			return err
		}
	}
	j.say(Done, "Nothing to do: %s has already taken over from %s.", j.target.name(), j.source.name())
	return nil
}

// refuseSecondRun fails if another run is copying to the target.
func (j *job) refuseSecondRun(ctx context.Context) error {
	const grace = 2 * time.Second // for the target to notice that the last run has ended
	deadline := clock.Real.Mono().Add(grace)
	return deployment.Each(ctx, j.target.primaries, func(ctx context.Context, _ int, p *server) error {
		return remote.Poll(ctx, func() (bool, error) {
			addr, err := copier.FindRunning(ctx, p.Conn, j.options.Selection)
			if addr != "" && clock.Real.Mono() > deadline {
				err = fmt.Errorf("another migration is copying to %s, from %s; finish or stop it first", p.Addr, addr)
			}
			return addr == "", err
		})
	})
}

var errProblems = errors.New("the checks found problems; nothing was changed")

// checkAndReport shows the report of the checks, and returns errProblems if it has any.
func checkAndReport(ctx context.Context, j *job) (*Report, error) {
	report, err := check(ctx, j)
	if err != nil {
		return nil, err
	}
	report.Source.Sentinel, report.Target.Sentinel = j.source.Sentinel, j.target.Sentinel
	j.out(Checking).Result("report", report, "%s", report.text())
	if len(report.Problems) > 0 {
		return nil, errProblems
	}
	return report, nil
}

// move takes all steps that change something, and undoes what was only meant for the time of the run.
func (j *job) move(ctx context.Context, report *Report) error {
	j.swaps, j.tookOver = report.Method == byReplication, false
	m, err := j.newMethod(ctx, report)
	if err == nil {
		err = j.copyAndCutOver(ctx, m)
	}
	if j.tookOver {
		defer m.stop()
		var next string
		if err := j.finish(ctx, func() { next = j.describeFuture(ctx, report) }); err != nil {
			j.say(CuttingOver, "%s", next)
			return err
		}
		j.say(Done, "%s is the primary. %s\n%s\n%s%s",
			j.target.name(), j.howToSwitch(), next, m.summary(), j.describeAccepted())
		return nil
	}

	if m != nil {
		err = cmp.Or(m.stop(), err)
	}
	err = errors.Join(err, j.closeAgain(ctx))
	gaps := verify.Gaps{}
	j.source.settle(ctx, true, gaps) // a source that may have become a replica needs its login
	j.target.settle(ctx, err == nil, gaps)
	if errors.Is(err, ErrDeclined) {
		j.say(CuttingOver, "%s", j.describeStandstill())
	}
	if err := cmp.Or(err, j.reportGaps(Copying, gaps)); err != nil {
		return err
	}
	j.say(Done, "%s\n%s%s", j.describeStandstill(), m.summary(), j.describeAccepted())
	return nil
}

// newMethod prepares both sides, and returns the way to move the data.
func (j *job) newMethod(ctx context.Context, report *Report) (method, error) {
	if err := inTurn(ctx, j.tryToSave, j.copySetUp, j.prepareTarget); err != nil {
		return nil, err
	}
	if j.swaps {
		return newReplicator(j), nil
	}
	return newLiveCopy(j, report), nil
}

func (j *job) copyAndCutOver(ctx context.Context, m method) error {
	j.record()
	if err := m.copy(ctx); err != nil {
		return err
	}
	if j.options.Confirm == nil {
		return m.conclude(ctx)
	}
	if err := awaitConfirmation(ctx, m, j.options.Confirm()); err != nil {
		return err
	}
	if err := m.cutOver(ctx); err != nil {
		return err
	}
	j.tookOver = true
	j.record()
	return nil
}

// awaitConfirmation keeps the copy up to date until the user answers. It returns ErrDeclined for a no.
func awaitConfirmation(ctx context.Context, m method, answer <-chan bool) error {
	return remote.Poll(ctx, func() (bool, error) {
		select {
		case yes := <-answer:
			if !yes {
				return false, ErrDeclined
			}
			return true, nil
		default:
			return false, m.keepUp(ctx)
		}
	})
}

// finish makes a cutover last, and sends the clients to the target. It calls whenSaved in between. Whatever fails, the
// target stays in charge.
func (j *job) finish(ctx context.Context, whenSaved func()) error {
	uninterrupted, gaps := context.WithoutCancel(ctx), verify.Gaps{}
	if !j.swaps && j.canFence() {
		if err := j.source.setFence(uninterrupted, j.source.endpoints(), fenceClosed, gaps); err != nil {
			gaps[settingsGap] = fmt.Sprintf("The source may not remember that the cutover has finished (%v).", err)
		}
	}
	if j.writers == nil { // the watch may need a temporary setting
		j.source.settle(ctx, true, gaps)
	}
	j.target.mayHaveSaved = j.target.mayHaveSaved || j.swaps
	j.target.settle(ctx, true, gaps)
	whenSaved()

	if j.options.Drain > 0 && j.options.Confirm != nil {
		j.say(CuttingOver, "%s has taken over. %s", j.target.name(), j.howToSwitch())
		j.drain(ctx)
	}
	if j.writers != nil {
		j.writers.finish(ctx, gaps)
		j.source.settle(ctx, true, gaps)
	}
	if err := j.reportGaps(CuttingOver, gaps); err != nil {
		return remote.Markf(err, "the cutover has happened, but has left a problem")
	}
	if j.target.writeState(uninterrupted) != takesWrites ||
		j.stopsWrites() && j.source.writeState(uninterrupted) == takesWrites {
		return errors.New("the cutover has happened, but has not lasted")
	}
	return nil
}

func (j *job) howToSwitch() string { return j.whereToConnect() + j.howToSelect() }

func (j *job) whereToConnect() string {
	switch {
	case j.target.Sentinel != "":
		return "Point your applications to that Sentinel and its peers now, with the login that those want, if any."
	case j.source.Sentinel != "" && j.target.primaries[0].info.InGroup():
		return "Point your applications to it now. Those that use Sentinel take all members as their Sentinels, " +
			"with the group's password. 'sigrun quorum status' lists the members."
	}
	return "Point your applications to it now."
}

// describeFuture says what has become of the source, and keeps the way back open.
func (j *job) describeFuture(ctx context.Context, report *Report) (text string) {
	src := j.source.name()
	switch {
	case !j.takesWholeSource():
		text = src + " still has the keys, and still accepts writes to them."
	case j.swaps:
		text = fmt.Sprintf("%s is its replica, and keeps the new primary's login in %s.", src, loginNames)
	case j.canFence():
		text = fmt.Sprintf("%s refuses writes with NOREPLICAS, and its data is now stale. A rollback lifts that. "+
			"To lift it without one, send each of its servers %s.", src, j.source.primaries[0].howToOpen())
	default:
		text = src + " still accepts writes, so keep its writers stopped."
	}
	if j.options.WholeSource {
		text += fmt.Sprintf("\nTo roll back while the data still fits, swap the URLs, end them with /%d and /%d, "+
			"and pass --writers-stopped.", j.options.Selection.TargetDB, j.options.Selection.SourceDB)
	}
	if !report.WayBack {
		return text
	}
	text += "\nTo roll back, run this command with the source and the target swapped"
	if j.source.Sentinel != "" || j.target.Sentinel != "" {
		text += ", also in the options for Sentinel"
	}
	if !j.stopsWrites() { // the source looks live
		text += ", and with --replace"
	}
	if j.target.primaries[0].info.InGroup() && !j.source.primaries[0].info.InGroup() {
		text += ". Leaving a group means less protection, which you confirm with --accept persistence,replicas"
	}
	return text + "." + j.keepWayBack(ctx)
}

// describeStandstill tells the user where things stand after a run without a cutover.
func (j *job) describeStandstill() string {
	src, dst := j.source.name(), j.target.name()
	if j.swaps {
		return fmt.Sprintf("%s is still the primary, and %s follows it. Run again to cut over.\n"+
			"Until then %[2]s keeps the source's login in %s.", src, dst, loginNames)
	}
	return src + " is still the primary, and the copy no longer follows it. Run again with --replace to cut over."
}
