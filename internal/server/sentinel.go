package server

import (
	"maps"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/module/builtin"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/daemon"
	"sigrun/internal/sentinel/sentinelcmd"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/metrics"
)

// Sentinel returns the Sentinel that this server is, or nil.
func (s *Server) Sentinel() *daemon.Daemon { return s.sentinel.Load() }

// sentinelHandlers returns the subset of all that is allowed in Sentinel mode, plus the Sentinel's own handlers.
func (s *Server) sentinelHandlers(all map[string]command.Handler) map[string]command.Handler {
	kept := map[string]command.Handler{}
	for _, top := range builtin.Commands() {
		for _, row := range append([]*command.Spec{top}, top.Sub...) {
			if h := all[row.Name]; h != nil && row.Is(command.Sentinel) {
				kept[row.Name] = h
			}
		}
	}
	maps.Copy(kept, sentinelcmd.Handlers(s.Sentinel))
	return kept
}

// startSentinel starts the Sentinel daemon, and is called instead of loading data. A Sentinel never opens a snapshot or
// an AOF, so it can share a directory with a server.
func (s *Server) startSentinel(port int) error {
	background := s.engine.NewBackground()
	d, err := daemon.Start(daemon.Options{
		Config: s.opt.Config, Clock: s.opt.Clock, Events: s.engine.Sessions.Hub.NewPublisher(-1), Logf: s.opt.Logf,
		Port: port, Dialer: s.creds.dialer(config.TLSReplication), Exit: s.opt.Exit,
		BeforeSave: func() { background.StopTheWorld(func(*exec.World) { s.acls.CopyForRewrite() }) },
	})
	if err != nil {
		s.opt.Logf(logs.Warning, "%v", err)
	}
	s.sentinel.Store(d)
	s.loaded.Store(err == nil)
	return err
}

// watchedBy returns a Sentinel's primaries for /metrics. d may be nil.
func watchedBy(d *daemon.Daemon) (all []metrics.Watched) {
	if d == nil {
		return nil
	}
	d.Step(func(n *sentinel.Node) {
		for _, g := range n.Groups() {
			all = append(all, watchedOf(g.View()))
		}
	})
	return all
}

func watchedOf(v sentinel.View) metrics.Watched {
	status, err := v.CheckQuorum()
	if err != nil {
		status = err.Error()
	}
	w := metrics.Watched{Primary: v.Primary(), Quorum: status, HasQuorum: err == nil}
	for _, replica := range v.Replicas() {
		w.Replicas = append(w.Replicas, replica)
	}
	for _, peer := range v.Peers() {
		w.Peers = append(w.Peers, peer)
	}
	return w
}
