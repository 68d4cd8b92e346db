package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	"golang.org/x/term"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// logLater logs a message about the settings. One that comes before the log is open follows the log's first lines.
func (p *process) logLater(level int64, line string) {
	say := func() {
		p.log.Logf(min(logs.Level(level), logs.Warning), "%s", line)
	}
	if p.log == nil {
		p.early = append(p.early, say)
		return
	}
	say()
}

// openLog creates the logger as the settings say.
func (p *process) openLog() error {
	file := p.cfg.String(config.LogFile)
	if file != "" && !filepath.IsAbs(file) {
		file = filepath.Join(p.cfg.String(config.Dir), file)
	}
	o := logs.Options{
		PID:        os.Getpid(),
		Clock:      clock.Real,
		File:       file,
		FS:         p.fs,
		Stdout:     os.Stdout,
		MayBlock:   p.mayBlock(file),
		Sentinel:   p.cfg.Sentinel(),
		OnTerminal: p.logsToTerminal(),
	}
	if file != "" && !o.MayBlock { // opening a pipe waits for a reader
		if err := p.prepareLogFile(file); err != nil {
			return err
		}
	}
	if p.cfg.Bool(config.SyslogEnabled) {
		facility := int(p.cfg.Int(config.SyslogFacility))
		var err error
		if o.Syslog, err = logs.Syslog(facility, p.cfg.String(config.SyslogIdent)); err != nil {
			return err
		}
	}

	p.log = logs.New(o)
	p.log.SetLevel(logs.Level(p.cfg.Int(config.LogLevel)))
	p.log.SetForm(logs.Form(p.cfg.Int(config.LogFormat)), logs.Stamp(p.cfg.Int(config.LogTimestampFormat)))
	return nil
}

// prepareLogFile checks that the log file can be opened, and sends the runtime's crash reports there.
func (p *process) prepareLogFile(path string) error {
	f, err := vfs.OpenAppend(p.fs, path, 0o644)
	if err != nil {
		return fmt.Errorf("Can't open the log file: %s", vfs.Reason(err))
	}
	defer f.Close()
	if !p.cfg.Bool(config.CrashLogEnabled) {
		return nil
	}
	if err := vfs.SetCrashOutput(f); err != nil {
		return fmt.Errorf("Can't log crashes: %w", err)
	}
	return nil
}

// mayBlock reports whether writes to the log depend on a reader. "" is standard output.
func (p *process) mayBlock(file string) bool {
	info, err := os.Stdout.Stat()
	if file != "" {
		info, err = p.fs.Stat(file)
	}
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}

// logIsHidden reports whether the terminal does not see the log.
func (p *process) logIsHidden() bool {
	return p.daemon || p.cfg.String(config.LogFile) != "" || logs.Level(p.cfg.Int(config.LogLevel)) == logs.Nothing
}

func (p *process) logsToTerminal() bool {
	return !p.logIsHidden() && term.IsTerminal(int(os.Stdout.Fd()))
}

// announce writes the first lines of the log, which tools wait for.
func (p *process) announce() {
	p.log.Logf(logs.Notice, "oO0OoO0OoO0Oo %s is starting oO0OoO0OoO0Oo", p.log.Product())
	if !p.logsToTerminal() {
		p.log.Logf(logs.Notice, "Valkey version=%s, bits=%d, commit=00000000, modified=0, pid=%d, just started",
			version.Valkey, strconv.IntSize, os.Getpid())
	}
	p.log.Logf(logs.Notice, "Sigrun version=%s, %s", version.Sigrun, runtime.Version())
	if p.cfg.File() != "" || len(os.Args) > 2 {
		p.log.Logf(logs.Notice, "Configuration loaded")
	} else {
		p.log.Logf(logs.Warning, "Warning: no config file specified, using the default config.")
	}

	port := p.cfg.Int(config.Port)
	if p.cfg.Bool(config.AlwaysShowLogo) {
		const logo = "\n    Sigrun %s (Valkey %s) %d bit\n    Running in %s mode\n    Port: %d\n    PID: %d\n\n"
		p.log.Raw(fmt.Sprintf(logo,
			version.Sigrun, version.Valkey, strconv.IntSize, p.cfg.Mode(), port, os.Getpid()))
		return
	}
	p.log.Logf(logs.Notice, "Running mode=%s, port=%d.", p.cfg.Mode(), port)
}
