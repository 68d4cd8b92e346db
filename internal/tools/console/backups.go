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
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// This file has the endpoints of the Backups screen. None of them accepts a location or a node, returns the data in a
// backup, or deletes one.

// The same defaults as in sigrun backup.
const (
	backupTimeout  = time.Minute
	backupMaxPause = 3 * time.Second
)

// forBackupUsers limits an endpoint to users who could take a backup without the console. The console reaches the
// store with its own permissions, so no ACL rule would apply otherwise.
func (c *Console) forBackupUsers(next endpoint) endpoint {
	return func(r *request) (any, error) {
		if c.Backups == nil {
			return nil, &failure{http.StatusForbidden, "refused", "The console was started without --backups."}
		}
		// Only the seed is asked: a user may run a replica of their own, which would allow anything.
		reply, err := r.session.gateway.Do(r.ctx, gateway.Target{}, "ACL", "DRYRUN", r.session.User, "PSYNC", "?", "-1")
		if err != nil && !remote.HasCode(err, "NOPERM") {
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
	Name    string `json:"name"` // the source's name
	Time    int64  `json:"time"` // Unix seconds
	Age     int64  `json:"age"`  // seconds
	Keys    int64  `json:"keys"`
	Size    int64  `json:"size"`    // bytes, compressed
	Problem string `json:"problem"` // why it cannot be restored, or ""

	FailedVerification bool `json:"failedVerification"`
}

// listBackups returns the backups, the newest first, and the arguments that sigrun restore needs.
func (c *Console) listBackups(r *request, _ struct{}) (any, error) {
	all, err := archive.List(r.ctx, archive.Store{Store: c.Backups})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b *archive.Backup) int { return b.Time.Compare(a.Time) })
	rows := []backupRow{}
	for _, b := range archive.Whole(all) {
		row := backupRow{ID: b.ID, Name: b.Name, Time: b.Time.Unix(), Keys: b.Total().Keys, Size: b.Total().Size}
		row.Age = max(c.Clock.Wall().Unix()-row.Time, 0)
		_, row.FailedVerification = c.badBackups.Load(b.ID)
		if b.Problem != nil {
			row.Problem = b.Problem.Error()
		}
		rows = append(rows, row)
	}
	return map[string]any{
		"store": c.Backups.String(), "name": c.BackupName, "url": c.serverURL(r.session.User), "backups": rows,
	}, nil
}

// serverURL returns the URL of the seed, with a user but without a password.
func (c *Console) serverURL(user string) string {
	server := c.Server
	u := url.URL{Scheme: "redis", Host: server.Addr}
	if server.TLS != nil {
		u.Scheme = "rediss"
	}
	if user != "default" {
		u.User = url.UserPassword(user, "") // without the colon, the name would be read as a password
	}
	return u.String()
}

// takeBackup starts a backup of the seed, or of its whole cluster, with the session's credentials.
func (c *Console) takeBackup(r *request, _ struct{}) (any, error) {
	if err := r.caller("").CheckUnlocked("A backup"); err != nil {
		return nil, err
	}
	source := deployment.Seed{Endpoint: r.session.gateway.SeedEndpoint(), Timeout: backupTimeout}
	return nil, c.startBackupTask(r.session, "Backup", func(ctx context.Context, out report.Printer) error {
		job := backup.Job{Source: source, Name: c.BackupName, MaxPause: backupMaxPause, Out: out}
		job.Store = archive.Store{Store: c.Backups}
		return job.Run(ctx)
	})
}

// verifyBackup starts to compare a backup's files with their checksums. Unlike sigrun backup verify, it does not load
// the data: the console often runs beside the server, and a second copy could exhaust that machine's memory.
func (c *Console) verifyBackup(r *request, in struct{ ID string }) (any, error) {
	all, err := archive.List(r.ctx, archive.Store{Store: c.Backups})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(b *archive.Backup) bool { return b.ID == in.ID })
	if i < 0 {
		return nil, errors.New("there is no backup with this ID")
	}
	b := all[i]
	title := "Verification of " + b.ID
	return nil, c.startBackupTask(r.session, title, func(ctx context.Context, out report.Printer) error {
		if err := b.Check(ctx, out.Meter("Reading", report.Bytes, b.Total().Size)); err != nil {
			if ctx.Err() == nil {
				c.badBackups.Store(b.ID, nil)
			}
			return err
		}
		c.badBackups.Delete(b.ID)
		out.Say("All files match their checksums.")
		return nil
	})
}

// startBackupTask runs work in the background. It outlasts the request, but not the session.
func (c *Console) startBackupTask(s *session, title string, work func(context.Context, report.Printer) error) error {
	task := &c.backupTask
	out := report.Printer{Out: task, Err: task, Clock: c.Clock}
	return task.start(title, func() error { return work(s.ctx, out) })
}

func (c *Console) backupStatus(*request, struct{}) (any, error) { return c.backupTask.current(), nil }
