package server

import (
	"path/filepath"

	"sigrun/internal/audit"
	"sigrun/internal/config"
)

// openAudit follows the settings about the audit file. The file is opened anew each
// time, so that one that was moved away is begun again. After an error all is as it
// was.
func (s *Server) openAudit() error {
	var log *audit.Log
	if path := s.Config.String(config.AuditFile); path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(s.Config.String(config.Dir), path)
		}
		var err error
		if log, err = audit.Open(s.FS, path, int(s.Config.Int(config.AuditQueueBytes))); err != nil {
			return err
		}
	}
	s.engine.Stats.SetAudit(log)
	old := s.auditLog
	s.auditLog = log
	if old != nil { // its last line: from here on other events are told, or none
		old.Add(&audit.Event{Time: s.Clock.Wall(), Kind: "admin", Result: "ok", Cmd: "audit settings changed"})
		return old.Close()
	}
	return nil
}

func (s *Server) closeAudit() error {
	if s.auditLog == nil {
		return nil
	}
	return s.auditLog.Close()
}
