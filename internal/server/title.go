package server

import (
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
)

// showTitle sets what ps shows as the command line, as the settings ask. A failure is only logged.
func (s *Server) showTitle() {
	if s.opt.Title == "" || !s.opt.Config.Bool(config.SetProcTitle) {
		return
	}
	if err := setTitle(s.title()); err != nil {
		s.opt.Logf(logs.Debug, "Can't set the process title: %v", err)
	}
}

// title is the setting proc-title-template with its variables filled in.
func (s *Server) title() string {
	cfg := s.opt.Config
	port := strconv.FormatInt(cfg.Int(config.Port), 10)
	address := cfg.String(config.UnixSocket)
	if cfg.Int(config.Port) != 0 {
		address = "*"
		if list := cfg.Words(config.Bind); len(list) > 0 {
			address = list[0]
		}
		address += ":" + port
	}
	mode := ""
	if cfg.Bool(config.ClusterEnabled) {
		mode = "[cluster]"
	}
	text := strings.NewReplacer(
		"{title}", s.opt.Title,
		"{listen-addr}", address,
		"{server-mode}", mode,
		"{port}", port,
		"{tls-port}", strconv.FormatInt(cfg.Int(config.TLSPort), 10),
		"{unixsocket}", cfg.String(config.UnixSocket),
		"{config-file}", cfg.File(),
	).Replace(cfg.String(config.ProcTitleTemplate))
	return strings.TrimRight(text, " ")
}
