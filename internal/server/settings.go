package server

import (
	"math"

	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/state"
	"sigrun/internal/sys/logs"
)

// hookSettings registers the hooks that apply changed settings to the server.
func (s *Server) hookSettings() {
	s.opt.Config.OnApply(s.applyMemoryLimit, config.MemoryLimit)
	s.opt.Config.OnApply(s.tier.configure,
		config.MaxMemory, config.TierMaxSize, config.TierMinValueSize, config.TierTimeout)
	s.onChange(s.evictor.configure,
		config.MaxMemory, config.MaxMemoryPolicy, config.MaxMemorySamples, config.LFULogFactor, config.LFUDecayTime,
		config.ValueCompression, config.DatabaseMaxMemory, config.DatabaseMaxMemoryPolicy)
	s.onChange(s.engine.ConfigureValues,
		config.HashMaxListpackEntries, config.HashMaxListpackValue, config.HLLSparseMaxBytes, config.ListCompressDepth,
		config.ListMaxListpackSize, config.SetMaxIntsetEntries, config.SetMaxListpackEntries,
		config.SetMaxListpackValue, config.StreamIDMPDuration, config.StreamIDMPMaxSize,
		config.StreamNodeMaxBytes, config.StreamNodeMaxEntries, config.ZSetMaxListpackEntries,
		config.ZSetMaxListpackValue)
	s.onChange(s.engine.Stats.ConfigureLatency, config.LatencyTracking)
	s.opt.Config.OnApply(s.applyMaxClients, config.MaxClients)
	s.onChange(s.engine.ConfigureUsers, quota.Settings...)
	s.opt.Config.OnApply(s.boundLoops(), config.IOThreads)
	s.onChange(func() { s.net.SetFixed(s.opt.Config.Bool(config.IOThreadsAlwaysActive)) },
		config.IOThreadsAlwaysActive)
	s.onChange(s.engine.EvictClients, config.MaxMemoryClients)
	s.opt.Config.OnApply(s.openAudit, config.AuditFile, config.AuditEvents)
	s.onChange(s.engine.State.Changed, config.ReplicaIgnoreDiskWriteErrors)
	s.followImportMode()
	s.onChange(s.followImportMode, config.ImportMode)
	s.onChange(s.configureLog, config.LogLevel, config.LogFormat, config.LogTimestampFormat)
	if s.opt.OwnProcess {
		_ = s.oom.apply() // apply logs its error, which is not fatal
		s.opt.Config.OnApply(s.oom.apply, config.OOMScoreAdj, config.OOMScoreAdjValues)
	}
	watchdog := &watchdog{core: s.core, ctx: s.periodic}
	watchdog.apply()
	s.onChange(watchdog.apply, config.WatchdogPeriod)
	s.listeners.followSettings()
	s.onChange(s.showTitle, config.ProcTitleTemplate, config.Port, config.TLSPort, config.Bind)
}

// onChange registers a hook that cannot fail.
func (s *Server) onChange(apply func(), settings ...config.ID) {
	s.opt.Config.OnApply(func() error {
		apply()
		return nil
	}, settings...)
}

// boundLoops returns the hook for io-threads. The hook remembers the previous bound for a rollback,
// because the old value of the setting does not tell: all loops serve until it is set explicitly.
func (s *Server) boundLoops() func() error {
	now, before := math.MaxInt32, math.MaxInt32
	return func() error {
		if s.opt.Config.RollingBack() {
			s.net.SetActiveMax(before)
			now = before
			return nil
		}
		before, now = now, int(s.opt.Config.Int(config.IOThreads))
		if !s.net.SetActiveMax(now) {
			s.opt.Logf(logs.Warning,
				"Fewer event loops are running than io-threads %d asks for. Restart the server to add the rest.", now)
		}
		return nil
	}
}

func (s *Server) followImportMode() {
	s.engine.State.Set(state.Importing, s.opt.Config.Bool(config.ImportMode))
}

// configureLog applies the log level and format settings to the logger.
func (s *Server) configureLog() {
	if s.opt.Logger == nil {
		return
	}
	s.opt.Logger.SetLevel(logs.Level(s.opt.Config.Int(config.LogLevel)))
	s.opt.Logger.SetForm(logs.Form(s.opt.Config.Int(config.LogFormat)),
		logs.Stamp(s.opt.Config.Int(config.LogTimestampFormat)))
}

// hookPersistence registers the hooks for the settings of persistence, and applies any change made
// during the load.
func (s *Server) hookPersistence() error {
	configureAOF := func() error {
		if s.group.Governs() { // the quorum group's log replaces the AOF
			return nil
		}
		defer s.engine.Durability.Progress.Fire() // WAITAOF fails once the AOF is off
		return s.persist.Rewriter.Configure()
	}
	s.opt.Config.OnApply(configureAOF,
		config.AppendOnly, config.AppendFsync, config.AOFTimestampEnabled, config.AOFChecksum,
		config.NoAppendFsyncOnRewrite,
		config.AOFDisableAutoGC, config.AOFRewriteIncrementalFsync)
	s.opt.Config.OnApply(s.persist.Rewriter.CheckDir, config.Dir)
	s.opt.Config.OnApply(s.persist.Saver.CheckDir, config.Dir, config.Save)
	s.opt.Config.OnApply(s.opt.keepGroupDir(), config.Dir)
	s.opt.Config.OnApply(s.group.Configure, config.QuorumMembers)
	s.onChange(s.group.SecretChanged, config.QuorumSecret)
	s.opt.Config.OnApply(s.opt.Config.CheckGroup, config.QuorumSecret, config.TLSCluster, config.TLSExpectedPeerName)
	return configureAOF()
}
