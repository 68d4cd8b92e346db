package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

type setting struct{ name, value string }

// loginNames names the settings of loginSettings for the user.
const loginNames = "masteruser, masterauth and tls-replication"

// loginSettings returns the settings that a replica needs to connect to primary.
func loginSettings(primary Side) []setting {
	password := primary.CurrentPassword()
	if primary.User != "" && password == "" {
		password = "nopass" // a replica logs in only if it has a password, and such a user takes any
	}
	return []setting{
		{"masteruser", primary.User},
		{"masterauth", password},
		{"tls-replication", yesNo(primary.TLS != nil)},
	}
}

// change records a setting that this tool has changed and must restore.
type change struct {
	Original []byte   // the user's value
	Written  []string // fingerprints of the values that we have set
}

// settingChanges changes the settings of a server and restores them, also those that earlier runs have left changed.
type settingChanges struct {
	conn    *remote.Conn
	file    stateFile
	pending map[string]change // what is still to be restored; the content of file
	found   map[string]string // the values before this run, of the settings that it has changed
}

func newSettingChanges(conn *remote.Conn, file stateFile) *settingChanges {
	c := &settingChanges{conn: conn, file: file, pending: map[string]change{}, found: map[string]string{}}
	file.read(&c.pending)
	return c
}

// set changes the settings that do not have the wanted value yet.
func (c *settingChanges) set(ctx context.Context, wanted ...setting) error {
	for _, s := range wanted {
		r, err := c.conn.Do(ctx, "CONFIG", "GET", s.name)
		if err != nil {
			return err
		}
		was := r.At(1)
		lacksTLS := was.Nil && s.value == "no" // a build without TLS lacks its settings
		if was.Text == s.value || lacksTLS {
			continue
		}
		c.record(s, was.Text)
		// Not interruptible, or it could arrive after the command that undoes it.
		if _, err := c.conn.Do(context.WithoutCancel(ctx), "CONFIG", "SET", s.name, s.value); err != nil {
			return fmt.Errorf("cannot set %s: %w", s.name, err)
		}
	}
	return nil
}

// record stores the original value. It comes before the change, because the process may be killed at any time.
func (c *settingChanges) record(s setting, was string) {
	entry := c.pending[s.name]
	if ours := slices.Contains(entry.Written, fingerprint(was)); !ours {
		entry = change{Original: []byte(was)}
	}
	entry.Written = append(entry.Written, fingerprint(s.value))
	c.pending[s.name] = entry

	if _, known := c.found[s.name]; !known {
		c.found[s.name] = was
	}
	c.file.write(c.pending)
}

// restore gives the settings their original values, even if ctx has ended. Those in spared stay.
func (c *settingChanges) restore(ctx context.Context, spared []string) error {
	var failures []error
	for _, name := range slices.Sorted(maps.Keys(c.pending)) {
		if slices.Contains(spared, name) {
			continue
		}
		if err := c.putBack(ctx, setting{name, string(c.pending[name].Original)}); err != nil {
			failures = append(failures, err)
			continue
		}
		delete(c.pending, name)
		if len(c.pending) == 0 {
			c.file.remove()
		} else {
			c.file.write(c.pending)
		}
	}
	return errors.Join(failures...)
}

// putBack sets s, unless somebody else has changed the setting after us.
func (c *settingChanges) putBack(ctx context.Context, s setting) error {
	now, err := doWithRetry(ctx, c.conn, "CONFIG", "GET", s.name)
	if err == nil && slices.Contains(c.pending[s.name].Written, fingerprint(now.At(1).Text)) {
		_, err = doWithRetry(ctx, c.conn, "CONFIG", "SET", s.name, s.value)
	}
	if err != nil {
		return fmt.Errorf("cannot restore %s: %w", s.name, err)
	}
	return nil
}

// doWithRetry runs a command that may be repeated, even if ctx has ended or the connection has broken.
func doWithRetry(ctx context.Context, conn *remote.Conn, command ...string) (client.Reply, error) {
	ctx = context.WithoutCancel(ctx)
	reply, err := conn.Do(ctx, command...)
	if err != nil && !remote.Refused(err) {
		return conn.Do(ctx, command...)
	}
	return reply, err
}

// finish restores everything on a primary. A replica keeps the login that an earlier run has left
// it, and with keepLogin also the one that this run has given it.
func (c *settingChanges) finish(ctx context.Context, keepLogin bool) error {
	if len(c.pending) == 0 {
		return nil
	}
	text, err := doWithRetry(ctx, c.conn, "INFO", "replication")
	if err != nil {
		return fmt.Errorf("cannot restore %v: %w", slices.Sorted(maps.Keys(c.pending)), err)
	}

	info := client.ParseInfo(text.Text)
	if !info.IsReplica() && !failingOver(info) {
		return c.restore(ctx, nil)
	}
	var spared []string
	for _, s := range loginSettings(Side{}) {
		was, changed := c.found[s.name]
		fromThisRun := changed && was == string(c.pending[s.name].Original)
		if keepLogin || !fromThisRun {
			spared = append(spared, s.name)
		}
	}
	return c.restore(ctx, spared)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
