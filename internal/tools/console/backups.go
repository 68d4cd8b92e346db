package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/backup/shards"
	"sigrun/internal/tools/console/gateway"
)

// This file has the endpoints of the Backups screen. None of them accepts a location or a node, returns the data in a
// backup, or deletes one.

// These are the defaults of sigrun backup.
const (
	backupTimeout  = time.Minute
	backupMaxPause = 3 * time.Second
)

// forBackupUsers limits an endpoint to users who could take a backup without the console. The console reaches the
// store with its own permissions, so no ACL rule would apply otherwise.
func forBackupUsers(next endpoint) endpoint {
	return func(r *request) (any, error) {
		if r.console.Backups == nil {
			return nil, &failure{http.StatusForbidden, "refused", "The console was started without --backups."}
		}
		// Only the seed is asked: a user may run a replica of their own, which would allow anything.
		reply, err := r.session.gateway.Do(r.ctx, gateway.Target{}, "ACL", "DRYRUN", r.session.User, "PSYNC", "?", "-1")
		if err != nil && !gateway.IsReply(err, "NOPERM") {
			return nil, fmt.Errorf("cannot check your permissions (%w). Use sigrun backup list instead", err)
		}
		if err != nil || reply.Text != "OK" {
			return nil, &failure{http.StatusForbidden, "refused", "To use backups, you need +psync and +acl|dryrun."}
		}
		return next(r)
	}
}

// backupRow describes one backup. Without a readable manifest, it has only ID, Time, Age and Problem.
type backupRow struct {
	ID      string `json:"id"`
	Name    string `json:"name"` // of its source
	Time    int64  `json:"time"` // Unix seconds
	Age     int64  `json:"age"`  // seconds
	Keys    int64  `json:"keys"`
	Size    int64  `json:"size"`    // bytes, compressed
	Problem string `json:"problem"` // why it cannot be restored, or ""
}

// listBackups returns the backups, the newest first, and the arguments that sigrun restore needs.
func listBackups(r *request, _ struct{}) (any, error) {
	c := r.console
	all, err := archive.List(r.ctx, c.Backups)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b *archive.Backup) int { return b.Time.Compare(a.Time) })
	rows := []backupRow{}
	for _, b := range all {
		row := backupRow{ID: b.ID, Name: b.Name, Time: b.Time.Unix(), Keys: b.Total().Keys, Size: b.Total().Size}
		row.Age = max(c.Clock.Wall()/1e6-row.Time, 0)
		if b.Problem != nil {
			row.Problem = b.Problem.Error()
		}
		rows = append(rows, row)
	}
	return map[string]any{"store": c.Backups.String(), "name": c.BackupName, "url": serverURL(r), "backups": rows}, nil
}

// serverURL returns the URL of the seed, with the session's user but without the password.
func serverURL(r *request) string {
	server := r.console.Server
	u := url.URL{Scheme: "redis", Host: server.Addr}
	if server.TLS != nil {
		u.Scheme = "rediss"
	}
	if r.session.User != "default" {
		u.User = url.UserPassword(r.session.User, "") // without the colon, the name would be read as a password
	}
	return u.String()
}

// takeBackup starts a backup of the seed, or of its whole cluster, with the session's credentials.
func takeBackup(r *request, _ struct{}) (any, error) {
	if err := r.caller("").CheckUnlocked("A backup"); err != nil {
		return nil, err
	}
	c := r.console
	source := shards.Seed{Endpoint: r.session.gateway.SeedEndpoint(), Timeout: backupTimeout}
	return nil, startBackupTask(r, "Backup", func(ctx context.Context, out report.Printer) error {
		job := backup.Job{Source: source, Store: c.Backups, Name: c.BackupName, MaxPause: backupMaxPause, Out: out}
		return job.Run(ctx)
	})
}

// verifyBackup starts to compare a backup's files with their checksums. Unlike sigrun backup verify, it does not load
// the data: the console often runs beside the server, and a second copy could exhaust that machine's memory.
func verifyBackup(r *request, in struct{ ID string }) (any, error) {
	all, err := archive.List(r.ctx, r.console.Backups)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(b *archive.Backup) bool { return b.ID == in.ID })
	if i < 0 {
		return nil, errors.New("there is no backup with this ID")
	}
	b := all[i]
	return nil, startBackupTask(r, "Verification of "+b.ID, func(ctx context.Context, out report.Printer) error {
		if err := b.Check(ctx, out.Meter("Reading", report.Bytes, b.Total().Size)); err != nil {
			return err
		}
		out.Say("All files match their checksums.")
		return nil
	})
}

// startBackupTask runs work in the background. It outlasts the request, but not the session.
func startBackupTask(r *request, title string, work func(context.Context, report.Printer) error) error {
	task := &r.console.backupTask
	out := report.Printer{Out: task, Err: task, Clock: r.console.Clock}
	return task.start(title, func() error { return work(r.session.ctx, out) })
}

func backupStatus(r *request, _ struct{}) (any, error) { return r.console.backupTask.current(), nil }
