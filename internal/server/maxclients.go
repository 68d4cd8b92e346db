package server

import (
	"fmt"
	"strconv"

	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

// ownFiles is how many open files the server needs beside those of its clients. With one loop, that is Valkey's number.
func (s *Server) ownFiles() uint64 { return uint64(32 + (s.loops-1)*netio.FilesPerLoop) }

// fitClients raises the limit on open files to what maxclients needs, or else lowers maxclients to
// what the system allows. It does nothing if the server shares its process.
func (s *Server) fitClients() error {
	if !s.opt.OwnProcess {
		return nil
	}
	got, err := s.raiseFileLimit()
	switch {
	case err == nil:
		return nil
	case got <= s.ownFiles():
		need := s.opt.Config.Uint(config.MaxClients) + s.ownFiles()
		s.opt.Logf(logs.Warning,
			"Your current 'ulimit -n' of %d is not enough for the server to start. "+
				"Please increase your open file limit to at least %d. Exiting.", got, need)
		return err
	}
	return s.opt.Config.Assign(config.MaxClients, strconv.FormatUint(got-s.ownFiles(), 10))
}

// applyMaxClients raises the limit on open files after a change of maxclients.
func (s *Server) applyMaxClients() error {
	if !s.opt.OwnProcess {
		return nil
	}
	if got, err := s.raiseFileLimit(); err != nil {
		return fmt.Errorf("The operating system is not able to handle the specified number of clients, try with %d",
			got-min(got, s.ownFiles()))
	}
	return nil
}

// raiseFileLimit raises the limit on open files to what maxclients needs, and returns the new limit. It logs
// a refusal by the system.
func (s *Server) raiseFileLimit() (got uint64, err error) {
	clients := s.opt.Config.Uint(config.MaxClients)
	need := clients + s.ownFiles()
	had, err := proc.RaiseFileLimit(0)
	if err != nil || had == 0 || had >= need {
		return had, nil // an unknown limit counts as unlimited
	}
	if got, err = proc.RaiseFileLimit(need); err == nil {
		s.opt.Logf(logs.Notice, "Increased maximum number of open files to %d (it was originally set to %d).", got, had)
		return got, nil
	}
	if got <= s.ownFiles() {
		return got, err // too few files for even one client
	}
	s.opt.Logf(logs.Warning, "You requested maxclients of %d requiring at least %d max file descriptors.",
		clients, need)
	s.opt.Logf(logs.Warning, "Server can't set maximum open files to %d because of OS error: %s.",
		need, vfs.Reason(err))
	s.opt.Logf(logs.Warning,
		"Current maximum open files is %d. maxclients has been reduced to %d to compensate for low ulimit. If you need higher maxclients increase 'ulimit -n'.",
		got, got-s.ownFiles())
	return got, err
}
