package server

import (
	"path/filepath"

	"sigrun/internal/config"
	"sigrun/internal/telemetry/audit"
)

// auditQueueBytes is how many bytes may wait for the audit file before events are dropped.
const auditQueueBytes = 4 << 20

// openAudit applies the settings of the audit file. It always reopens the file, to support log rotation. If opening
// fails, the old file stays in use.
func (s *Server) openAudit() error {
	var log *audit.Log
	if path := s.opt.Config.String(config.AuditFile); path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(s.opt.Config.String(config.Dir), path)
		}
		var err error
		if log, err = audit.Open(s.opt.FS, path, auditQueueBytes); err != nil {
			return err
		}
	}
	s.engine.Stats.SetAudit(log)
	s.engine.ACL.Changed = nil // describing a change takes time in proportion to all rules of the user
	if log != nil {
		s.engine.ACL.Changed = s.engine.Stats.AuditUser
	}
	old := s.audit
	s.audit = log
	if old != nil { // end the old log with a line that explains why its events change or stop
		old.Add(&audit.Event{Time: s.opt.Clock.Wall(), Kind: "admin", Result: "ok", Cmd: "audit settings changed"})
		old.Close()
	}
	return nil
}
