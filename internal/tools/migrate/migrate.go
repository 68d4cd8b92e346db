// Package migrate is "sigrun migrate". It moves the data of running servers, the source, to others, the target, and
// then puts the target in charge. Either side may be Redis, Valkey or Sigrun, in any set-up.
//
// A run has five steps: check, copy, verify, cut over and drain. Two single servers copy by replication and then swap
// their roles, if both allow that (replicate.go, failover.go). In all other cases package copier moves the keys
// (copy.go), and the source is fenced at the cutover (fence.go). The copier reads the source's replication stream
// (stream.go), or scans the source where that is forbidden (scan.go). What cannot be copied or compared is a "gap", and
// stops the run unless the user accepts it by name.
//
// The package is only a client of both sides. Each run asks them how far the last one came, and reads from state files
// on the local disk only what they cannot tell. The source stays in charge until the cutover succeeds.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/copier"
	"sigrun/internal/tools/shared/remote"
)

// method is a way to move the data.
type method interface {
	copy(context.Context) error    // brings the data over and compares it
	keepUp(context.Context) error  // keeps the copy up to date; it is polled while the user decides
	cutOver(context.Context) error // puts the target in charge, or leaves the source in charge
	summary() string               // says how much of the copy has been compared
}

// Run checks both sides, copies and compares the data, and cuts over once that is confirmed.
// If it fails or ctx ends, the source is still the primary and accepts writes, unless the error
// says otherwise. It returns ErrDifferent, ErrIncomplete or ErrDeclined, possibly wrapped, for
// those outcomes.
func Run(ctx context.Context, o Options) error {
	j := newJob(o)
	defer j.close()
	if err := j.find(ctx); err != nil {
		return err
	}
	for _, s := range j.sides() {
		if err := s.collectFacts(ctx); err != nil {
			return err
		}
	}
	if j.hasCutOver() {
		j.repeatFinish(ctx)
		return nil
	}
	if err := j.refuseSecondRun(ctx); err != nil {
		return err
	}

	reopened := &fence{}
	defer reopened.close()
	report, err := checkAndReport(ctx, j, reopened)
	if err == nil {
		err = j.copySetUp(ctx)
	}
	var summary string
	if err == nil && !o.CheckOnly {
		summary, err = j.move(ctx, report)
	}
	hasCutOver := err == nil && !o.CheckOnly && o.Confirm != nil
	if !hasCutOver {
		err = errors.Join(err, reopened.restore(ctx))
	}
	if report != nil && !o.CheckOnly {
		j.rewriteUnderSentinel(ctx)
	}
	switch {
	case err != nil:
		return err
	case o.CheckOnly:
		j.say(Done, "The checks passed for %v. No data was changed.", j.source.found)
	case hasCutOver:
		j.finish(ctx, report, summary)
	default:
		j.say(Done, "%s\n%s", j.describeStandstill(report), summary)
	}
	return nil
}

// hasCutOver reports whether an earlier run has put the target in charge.
func (j *job) hasCutOver() bool {
	src, dst := j.source.primaries[0].info, j.target.primaries[0].info
	if j.source.found.IsSingle() && src.Follows(dst) {
		return !dst.IsReplica()
	}
	isOpen := func(s *serverFacts) bool { return s.fenceState() != fenceClosed }
	return !j.source.any(isOpen) && j.lastCutOver.shows(src, dst)
}

// repeatFinish does what an earlier run may have left undone after its cutover.
func (j *job) repeatFinish(ctx context.Context) {
	o := j.options
	if !o.CheckOnly {
		j.restoreSettings(ctx, true)
	}
	// Without the record, the URLs may just be those of a replica and its primary, in the wrong order.
	isRecorded := j.lastCutOver.shows(j.source.primaries[0].info, j.target.primaries[0].info)
	if isRecorded && !o.CheckOnly && o.Confirm != nil {
		j.drain(ctx)
	}
	j.say(Done, "Nothing to do: %s has already taken over from %s.", o.Target.Addr, o.Source.Addr)
}

// refuseSecondRun fails if another run is copying to the target.
func (j *job) refuseSecondRun(ctx context.Context) error {
	const grace = 2 * time.Second // for the target to notice that the last run has ended
	deadline := clock.Real.Mono().Add(grace)
	return inParallel(j.target.primaries, func(p *server) error {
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
func checkAndReport(ctx context.Context, j *job, reopened *fence) (*Report, error) {
	report, err := check(ctx, j, reopened)
	if err != nil {
		return nil, err
	}
	j.out(Checking).Result("report", report, "%s", report.text())
	if len(report.Problems) > 0 {
		return nil, errProblems
	}
	return report, nil
}

// move copies the data, waits for the user's decision, and cuts over. It returns what has been compared.
func (j *job) move(ctx context.Context, report *Report) (summary string, err error) {
	defer func() { j.restoreSettings(ctx, err == nil) }()
	j.lastCutOver.remove() // the target's data is a copy from now on
	if err := j.prepareTarget(ctx); err != nil {
		return "", err
	}

	var m method
	if report.Method == byReplication {
		m = newReplicator(j)
	} else {
		c := newLiveCopy(j, report)
		defer c.stop()
		m = c
	}
	if err := m.copy(ctx); err != nil {
		return "", err
	}
	if j.options.Confirm != nil {
		if err := awaitConfirmation(ctx, m, j.options.Confirm()); err != nil {
			return "", err
		}
		if err := m.cutOver(ctx); err != nil {
			return "", err
		}
		j.lastCutOver.record(j.source.primaries[0].info, j.target.primaries[0].info)
	}
	return m.summary() + j.describeAccepted(), nil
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

// restoreSettings ends a run. Its failures do not change who is in charge, so they are warnings.
func (j *job) restoreSettings(ctx context.Context, succeeded bool) {
	sourceErr := j.source.restoreSettings(ctx, true) // a source that has become a replica always needs its login
	targetErr := j.target.restoreSettings(ctx, succeeded)
	if err := errors.Join(sourceErr, targetErr); err != nil {
		j.say(Copying, "warning: %v", err)
	}
}

// rewriteUnderSentinel ends a run. A Sentinel runs CONFIG REWRITE in each failover, which may have saved a temporary
// setting or a fence. A server would get that back at its next start.
func (j *job) rewriteUnderSentinel(ctx context.Context) {
	for _, s := range j.sides() {
		if s.Sentinel == "" {
			continue
		}
		for _, endpoint := range s.endpoints() {
			conn := s.To(endpoint)
			_, err := conn.Do(context.WithoutCancel(ctx), "CONFIG", "REWRITE")
			conn.Close()
			if err != nil && !remote.Refused(err) { // then the Sentinel cannot have saved anything either
				j.say(Copying, "warning: Run CONFIG REWRITE on %s (%v).", conn.Addr, err)
			}
		}
	}
}

// finish does what follows the cutover. None of that can fail the run, because the target is in charge.
func (j *job) finish(ctx context.Context, report *Report, summary string) {
	src, dst := j.source.Addr, j.target.Addr
	var next string
	switch {
	case !j.options.Selection.IsAll():
		next = fmt.Sprintf("%s still has the keys, and still accepts writes to them.", src)
	case report.Method == byReplication:
		next = fmt.Sprintf("%s is its replica. Run CONFIG REWRITE on both to keep these roles after a restart.\n"+
			"%[1]s keeps the new primary's login in %s.", src, loginNames)
	case j.canFence():
		next = fmt.Sprintf("%s refuses writes, at least until it restarts, and its data is now stale.", src)
	default:
		next = fmt.Sprintf("%s still accepts writes, so keep its writers stopped.", src)
	}
	if report.WayBack {
		next += "\nTo roll back, run this command with the source and the target swapped"
		sourceLooksLive := report.Method != byReplication && !j.canFence() // it is neither a replica nor fenced
		if sourceLooksLive {
			next += ", and with --replace"
		}
		next += "." + j.keepWayBack(ctx)
	}
	if j.options.Drain > 0 {
		j.say(CuttingOver, "%s has taken over. Point your applications to it now.", dst)
		j.drain(ctx)
	}
	j.say(Done, "%s is the primary. Point your applications to it now.\n%s\n%s", dst, next, summary)
}

// describeStandstill tells the user where things stand after a run without a cutover.
func (j *job) describeStandstill(report *Report) string {
	src, dst := j.source.Addr, j.target.Addr
	if report.Method == byReplication {
		return fmt.Sprintf("%s is still the primary, and %s follows it. Run again to cut over.\n"+
			"Until then %[2]s keeps the source's login in %s.", src, dst, loginNames)
	}
	return fmt.Sprintf("%s is still the primary, and the copy no longer follows it. "+
		"Run again with --replace to cut over.", src)
}
