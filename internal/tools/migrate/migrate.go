// Package migrate is "sigrun migrate". It moves the data of a running server, the source, to another, the target, and
// then puts the target in charge. Either may be Redis, Valkey or Sigrun.
//
// A run has four steps: check, copy, verify and cut over. It copies by replication if both servers allow that
// (replicate.go, failover.go), and otherwise key by key (scan.go). What cannot be copied or compared is a "gap", and
// stops the run unless the user accepts it by name.
//
// The package is only a client of both servers. Each run asks them how far the last one came, and reads from state
// files on the local disk only what they cannot tell. The source stays in charge until the last step succeeds.
package migrate

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/tools/migrate/remote"
)

// method is a way to move the data.
type method interface {
	copy(context.Context) error    // brings the data over and compares it
	keepUp(context.Context) error  // keeps the copy up to date; it is polled while the user decides
	cutOver(context.Context) error // puts the target in charge, or leaves the source in charge
	summary() string               // says how much of the copy has been compared
}

// Run checks both servers, copies and compares the data, and cuts over once that is confirmed.
// If it fails or ctx ends, the source is still the primary and accepts writes, unless the error
// says otherwise. It returns ErrDifferent, ErrIncomplete or ErrDeclined, possibly wrapped, for
// those outcomes.
func Run(ctx context.Context, o Options) error {
	j := newJob(o)
	defer j.close()

	srcInfo, dstInfo, err := j.identify(ctx)
	if err == nil {
		err = refuseClusters(o, srcInfo, dstInfo)
	}
	switch {
	case err != nil:
		return err
	case inCluster(srcInfo):
		return checkCluster(ctx, j)
	}
	return runStandalone(ctx, j)
}

func runStandalone(ctx context.Context, j *job) error {
	o := j.options
	src, err := collectFacts(ctx, j.Source)
	if err != nil {
		return err
	}
	dst, err := collectFacts(ctx, j.Target)
	if err != nil {
		return err
	}
	loadState(j, src, dst)

	alreadyDone := src.info.Follows(dst.info) && !dst.info.IsReplica()
	if alreadyDone {
		if !o.CheckOnly { // the last run may have been killed right after the cutover
			restoreSettings(ctx, j, true)
		}
		j.say(Done, "Nothing to do: %s is already the primary, and %s follows it.", o.Target.Addr, o.Source.Addr)
		return nil
	}

	report, err := checkAndReport(ctx, j, src, dst)
	switch {
	case err != nil:
		return err
	case o.CheckOnly && report.Method == byFailover:
		j.say(Done, "The checks passed. Nothing was changed. %s", howToReplace)
		return nil
	case o.CheckOnly:
		j.say(Done, "The checks passed. Nothing was changed.")
		return nil
	}

	j.canFence = src.canFence()
	j.failedBefore = dst.info.Int(failedCommands)
	j.SourceSearch.Thorough = report.Method == byScan && src.noPsync == nil
	j.lastCutOver.remove() // the target's data is a copy from now on

	var m method = &replicator{job: j}
	if report.Method == byScan {
		s := newScanner(j)
		defer s.events.close()
		m = s
	}
	err = migrate(ctx, j, m)
	if err == nil && o.Confirm != nil {
		j.lastCutOver.record(src.info, dst.info)
		dropForeignLogin(ctx, j, dst)
	}
	restoreSettings(ctx, j, err == nil)
	if err != nil {
		return err
	}
	j.say(Done, "%s\n%s%s", nextSteps(j, report), m.summary(), j.describeAccepted())
	return nil
}

var errProblems = errors.New("the checks found problems; nothing was changed")

// checkAndReport shows the report of the checks, and returns errProblems if it has any.
func checkAndReport(ctx context.Context, j *job, src, dst *serverFacts) (*Report, error) {
	report, err := check(ctx, j, src, dst)
	if err != nil {
		return nil, err
	}
	j.options.Report(Event{Step: Checking, Report: report})
	if len(report.Problems) > 0 {
		return nil, errProblems
	}
	return report, nil
}

// migrate copies the data, waits for the user's decision, and cuts over.
func migrate(ctx context.Context, j *job, m method) error {
	if err := m.copy(ctx); err != nil {
		return err
	}
	if j.options.Confirm == nil {
		return nil
	}
	if err := awaitConfirmation(ctx, m, j.options.Confirm()); err != nil {
		return err
	}
	if err := recheck(ctx, j); err != nil {
		return err
	}
	return m.cutOver(ctx)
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

// nextSteps tells the user where things stand and what to do next.
func nextSteps(j *job, report *Report) string {
	src, dst := j.Source.Addr, j.Target.Addr
	switch {
	case j.options.Confirm == nil && report.Method == byScan:
		return fmt.Sprintf("%s is still the primary, and the copy no longer follows it. "+
			"Run again with --replace to cut over.", src)
	case j.options.Confirm == nil:
		return fmt.Sprintf("%s is still the primary, and %s follows it. Run again to cut over.\n"+
			"Until then %[2]s keeps the source's login in %s.", src, dst, loginNames)
	case report.WayBack:
		return fmt.Sprintf("%s is the primary. Point your applications to it now.\n"+
			"%s is its replica. Run CONFIG REWRITE on both to keep these roles after a restart.\n"+
			"%[2]s keeps the new primary's login in %s.\nTo roll back, run this command with the two URLs swapped.",
			dst, src, loginNames)
	default:
		return fmt.Sprintf("%s is the primary. Point your applications to it now, and shut down %s.", dst, src)
	}
}
