package server

import (
	"fmt"
	"strconv"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

// ownFiles is how many open files the server needs beside those of its clients.
const ownFiles = 32

// fileLimit keeps the limit on open files and maxclients in step.
type fileLimit struct{ *Options }

// fitClients raises the limit on open files to what maxclients needs, or else lowers maxclients to
// what the system allows. It does nothing if the server shares its process.
func (f fileLimit) fitClients() error {
	if !f.OwnProcess {
		return nil
	}
	got, err := f.raise()
	switch {
	case err == nil:
		return nil
	case got <= ownFiles:
		need := f.Config.Uint(config.MaxClients) + ownFiles
		f.Logf(logs.Warning,
			"Your current 'ulimit -n' of %d is not enough for the server to start. "+
				"Please increase your open file limit to at least %d. Exiting.", got, need)
		return err
	}
	return f.Config.Assign(config.MaxClients, strconv.FormatUint(got-ownFiles, 10))
}

// apply follows a change of maxclients.
func (f fileLimit) apply() error {
	if !f.OwnProcess {
		return nil
	}
	if got, err := f.raise(); err != nil {
		return fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d",
			max(int64(got)-ownFiles, 0))
	}
	return nil
}

// raise raises the limit on open files to what maxclients needs, and returns the new limit. It logs
// a refusal by the system.
func (f fileLimit) raise() (got uint64, err error) {
	clients := f.Config.Uint(config.MaxClients)
	need := clients + ownFiles
	had, err := proc.RaiseFileLimit(0)
	if err != nil || had == 0 || had >= need {
		return had, nil // an unknown limit counts as none
	}
	if got, err = proc.RaiseFileLimit(need); err == nil {
		f.Logf(logs.Notice, "Increased maximum number of open files to %d (it was originally set to %d).", got, had)
		return got, nil
	}
	if got <= ownFiles {
		return got, err // not even worth a try with fewer clients
	}
	f.Logf(logs.Warning, "You requested maxclients of %d requiring at least %d max file descriptors.", clients, need)
	f.Logf(logs.Warning, "Server can't set maximum open files to %d because of OS error: %s.", need, vfs.Reason(err))
	f.Logf(logs.Warning,
		"Current maximum open files is %d. maxclients has been reduced to %d to compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
		got, max(int64(got)-ownFiles, 0))
	return got, err
}
