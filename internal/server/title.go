package server

import (
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
)

// title is what ps shows as the command line.
type title struct{ *Options }

// show sets the process title as the settings ask. A failure is only logged.
func (t title) show() error {
	if t.Title == "" || !t.Config.Bool(config.SetProcTitle) {
		return nil
	}
	if err := setTitle(t.text()); err != nil {
		t.Logf(logs.Debug, "Can't set the process title: %v", err)
	}
	return nil
}

// text is the setting proc-title-template with its variables filled in.
func (t title) text() string {
	cfg := t.Config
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
		"{title}", t.Title,
		"{listen-addr}", address,
		"{server-mode}", mode,
		"{port}", port,
		"{tls-port}", strconv.FormatInt(cfg.Int(config.TLSPort), 10),
		"{unixsocket}", cfg.String(config.UnixSocket),
		"{config-file}", cfg.File(),
	).Replace(cfg.String(config.ProcTitleTemplate))
	return strings.TrimRight(text, " ")
}
