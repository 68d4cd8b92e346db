package server

import (
	"math"

	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/logs"
)

// hookSettings makes what the server itself does follow its settings.
func (s *Server) hookSettings() {
	s.Config.OnApply(func() error {
		s.evictor.configure()
		return nil
	}, config.MaxMemory, config.MaxMemoryPolicy, config.MaxMemorySamples, config.LFULogFactor, config.LFUDecayTime)
	s.Config.OnApply(func() error {
		s.engine.ConfigureValues()
		return nil
	}, config.HashMaxListpackEntries, config.HashMaxListpackValue, config.HLLSparseMaxBytes, config.ListCompressDepth,
		config.ListMaxListpackSize, config.SetMaxIntsetEntries, config.SetMaxListpackEntries, config.SetMaxListpackValue,
		config.StreamNodeMaxBytes, config.StreamNodeMaxEntries, config.ZSetMaxListpackEntries, config.ZSetMaxListpackValue)
	s.Config.OnApply(func() error {
		s.engine.Stats.ConfigureLatency()
		return nil
	}, config.LatencyTracking)
	s.Config.OnApply(fileLimit{&s.Options}.apply, config.MaxClients)
	s.Config.OnApply(s.boundLoops(), config.IOThreads)
	s.Config.OnApply(func() error {
		s.engine.EvictClients()
		return nil
	}, config.MaxMemoryClients)
	s.Config.OnApply(s.openAudit, config.AuditFile, config.AuditEvents)
	s.followImportMode()
	s.Config.OnApply(func() error {
		s.followImportMode()
		return nil
	}, config.ImportMode)
	s.Config.OnApply(func() error {
		s.configureLog()
		return nil
	}, config.LogLevel, config.LogFormat, config.LogTimestampFormat)
	if s.OwnProcess {
		oom := &oomScore{Options: &s.Options}
		_ = oom.apply() // why it doesn't is in the log, and the server can do without
		s.Config.OnApply(oom.apply, config.OOMScoreAdj, config.OOMScoreAdjValues)
	}
	watchdog := s.followWatchdog()
	_ = watchdog() // never fails
	s.Config.OnApply(watchdog, config.WatchdogPeriod)
	s.listeners.followSettings()
	s.Config.OnApply(title{&s.Options}.show, config.ProcTitleTemplate, config.Port, config.TLSPort, config.Bind)
}

// boundLoops follows io-threads. What held before need not be what the setting said: all
// loops serve unless somebody sets it.
func (s *Server) boundLoops() func() error {
	now, before := math.MaxInt32, math.MaxInt32
	return func() error {
		if s.Config.TakingBack() {
			s.net.SetActiveMax(before)
			now = before
			return nil
		}
		before, now = now, int(s.Config.Int(config.IOThreads))
		if !s.net.SetActiveMax(now) {
			s.Logf(logs.Warning, "Fewer event loops are running than io-threads %d asks for. Restart the server to add the rest.", now)
		}
		return nil
	}
}

func (s *Server) followImportMode() {
	s.engine.State.Set(state.Importing, s.Config.Bool(config.ImportMode))
}

// configureLog makes the log follow its settings.
func (s *Server) configureLog() {
	if s.Logger == nil {
		return
	}
	s.Logger.SetLevel(logs.Level(s.Config.Int(config.LogLevel)))
	s.Logger.SetForm(logs.Form(s.Config.Int(config.LogFormat)), logs.Stamp(s.Config.Int(config.LogTimestampFormat)))
}

// hookPersistence makes what keeps the data on disk follow its settings, also those that
// have changed while the data were loaded.
func (s *Server) hookPersistence() error {
	s.Config.OnApply(s.persist.Rewriter.Configure,
		config.AppendOnly, config.AppendFsync, config.AOFTimestampEnabled, config.AOFChecksum, config.NoAppendFsyncOnRewrite,
		config.AOFDisableAutoGC, config.AOFRewriteIncrementalFsync)
	s.Config.OnApply(s.persist.Rewriter.CheckDir, config.Dir)
	s.Config.OnApply(s.persist.Saver.CheckDir, config.Dir, config.Save)
	return s.persist.Rewriter.Configure()
}
