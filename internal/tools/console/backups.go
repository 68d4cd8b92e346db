package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// This file has the endpoints of the Backups screen. None of them accepts a location or a node, returns the data in a
// backup, or deletes one. A task outlasts its request, but not the session.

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

// backupRow is a line of "sigrun backup list --json", with what only the console knows.
type backupRow struct {
	backup.Row
	Age                int64 `json:"age"` // seconds
	FailedVerification bool  `json:"failedVerification"`
}

// listBackups returns the backups, the newest first, and the arguments that sigrun restore needs.
func (c *Console) listBackups(r *request, _ struct{}) (any, error) {
	all, err := backup.Rows(r.ctx, *c.Backups)
	if err != nil {
		return nil, err
	}
	rows := []backupRow{}
	for _, b := range all {
		_, failed := c.badBackups.Load(b.ID)
		rows = append(rows, backupRow{b, max(c.Clock.Wall().Unix()-b.Time, 0), failed})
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
	job := backup.Job{Store: *c.Backups, Name: c.BackupName, MaxPause: backup.DefaultMaxPause}
	job.Source = deployment.Seed{Endpoint: r.session.gateway.SeedEndpoint(), Timeout: backup.DefaultTimeout}
	job.Out = c.backupTask.printer(c.Clock)
	return nil, c.backupTask.start("Backup", func() error { return job.Run(r.session.ctx) })
}

// verifyBackup starts to compare a backup's files with their checksums. Unlike sigrun backup verify, it does not load
// the data: the console often runs beside the server, and a second copy could exhaust that machine's memory.
func (c *Console) verifyBackup(r *request, in struct{ ID string }) (any, error) {
	all, err := backup.Rows(r.ctx, *c.Backups)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(all, func(b backup.Row) bool { return b.ID == in.ID }) {
		return nil, errors.New("there is no backup with this ID")
	}
	ctx, chosen := r.session.ctx, backup.Selection{Store: *c.Backups, ID: in.ID, Out: c.backupTask.printer(c.Clock)}
	return nil, c.backupTask.start("Verification of "+in.ID, func() error {
		if err := chosen.CheckFiles(ctx); err != nil {
			if ctx.Err() == nil {
				c.badBackups.Store(in.ID, nil)
			}
			return err
		}
		c.badBackups.Delete(in.ID)
		chosen.Out.Say("All files match their checksums.")
		return nil
	})
}

func (c *Console) backupStatus(*request, struct{}) (any, error) { return c.backupTask.current(), nil }
