package member

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/logs"
)

// folderTimeout is the minimum timeout for checking at shutdown that the quorum folder exists. The disk may hang.
const folderTimeout = time.Second

var (
	errScriptIsBusy = errors.New("a script is busy")
	errInterrupted  = errors.New("the save was interrupted")
)

// Rescue is called before a shutdown. A member whose folder is gone saves its data to quorum.RescueFile. Rescue returns
// an error only if that fails and the member may have the last copy. It waits for another save, but not for a busy
// script, and only until ctx ends. The caller holds no worker lock.
func (m *Member) Rescue(ctx context.Context) error {
	d := m.governing()
	if d == nil || !folderIsGone(d.log, max(folderTimeout, d.tasks.timeout)) {
		return nil
	}
	err := d.rescue(ctx)
	if err == nil {
		return nil
	}
	d.Logf(logs.Warning, "This member has lost its quorum directory, and cannot save its data to %s: %v",
		quorum.RescueFile, err)
	if status, _ := m.Status(); majorityHasTheData(&status.Status) {
		return nil
	}
	return err
}

// folderIsGone reports whether the log's folder has been removed. It does not rely on the periodic check, because an
// operator may remove the folder and shut down right away.
func folderIsGone(log *wal.Log, timeout time.Duration) bool {
	checked := make(chan struct{})
	go func() {
		defer close(checked)
		log.CheckFolder()
	}()
	timer := clock.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-checked:
	case <-timer.C:
	}
	return log.FilesRemoved()
}

// rescue has the node save its data, once no other save is in the way.
func (d *driver) rescue(shutdown context.Context) error {
	ctx, cancel := context.WithCancelCause(d.tasks.ctx)
	defer cancel(nil)
	defer context.AfterFunc(shutdown, func() { cancel(errInterrupted) })()
	go func() {
		if d.State.WaitFor(ctx, func() bool { return d.State.Any(state.Busy) }) {
			cancel(errScriptIsBusy)
		}
	}()
	return d.Persist.RetryWhileBusy(ctx, func() error {
		outcome := make(chan error, 1)
		d.step(func(n *quorum.Node) { n.Rescue(func(err error) { outcome <- err }) })
		if len(outcome) > 0 { // there is nothing to save, so a busy script does not matter
			return <-outcome
		}
		select {
		case err := <-outcome:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// majorityHasTheData reports whether the group has a leader, and a majority of the voters are up with working disks. A
// member whose folder was removed reports DiskFull.
func majorityHasTheData(s *quorum.Status) bool {
	sound := 0
	for _, m := range s.Members {
		if m.Voter && m.Up && !m.DiskFull {
			sound++
		}
	}
	return s.Served && sound > s.Voters/2
}

// warnOfRescuedData tells the operator about a rescued file, which may have writes that the group lacks.
func (d *driver) warnOfRescuedData() {
	path := filepath.Join(d.Config.String(config.Dir), quorum.RescueFile)
	if _, err := d.FS.Stat(path); err != nil {
		return
	}
	d.Logf(logs.Warning, "This member saved %s after losing its quorum directory. The file is not loaded "+
		"automatically. Before deleting it, load it into a separate server and check for data that the group lacks.",
		path)
}
