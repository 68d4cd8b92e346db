package server

import (
	"path/filepath"

	"sigrun/internal/config"
	"sigrun/internal/telemetry/audit"
)

// auditFile owns the file of audit events. Only the hooks of settings change it.
type auditFile struct {
	*core
	current *audit.Log // nil without audit-file
}

// open applies the settings of the audit file. It always reopens the file, so that a new one
// follows a log rotation. After an error nothing has changed.
func (a *auditFile) open() error {
	var log *audit.Log
	if path := a.opt.Config.String(config.AuditFile); path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(a.opt.Config.String(config.Dir), path)
		}
		var err error
		if log, err = audit.Open(a.opt.FS, path, int(a.opt.Config.Int(config.AuditQueueBytes))); err != nil {
			return err
		}
	}
	a.engine.Stats.SetAudit(log)
	old := a.current
	a.current = log
	if old != nil { // its last line explains why the events change or stop here
		old.Add(&audit.Event{Time: a.opt.Clock.Wall(), Kind: "admin", Result: "ok", Cmd: "audit settings changed"})
		return old.Close()
	}
	return nil
}

func (a *auditFile) close() error {
	if a.current == nil {
		return nil
	}
	return a.current.Close()
}
