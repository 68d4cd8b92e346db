package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
)

// runServer serves until it is told to stop.
func runServer(name string, args []string) int {
	if len(args) > 0 {
		switch {
		case isVersion(args[0]):
			printVersion("Valkey server")
			return 0
		case args[0] == "-h" || args[0] == "--help":
			serverUsage(os.Stdout, name)
			return 0
		case args[0] == "--check-system":
			return 0 // nothing about the system would harm this server: it never forks
		}
	}
	ownEnviron()
	p, err := newProcess(args)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	p.name = name
	if p.daemonizes() {
		return p.startDaemon()
	}
	return p.serve()
}

const sentinelFlag = "--sentinel"

func runSentinel(name string, args []string) int {
	return runServer(name, append(slices.Clone(args), sentinelFlag))
}

// ownEnviron copies the environment: the title of the process will be written over its memory,
// and over that of the arguments, which main has copied.
func ownEnviron() {
	for _, line := range os.Environ() {
		if name, value, ok := strings.Cut(line, "="); ok && name != "" {
			_ = os.Setenv(name, value) // makes another string of both
		}
	}
}

func serverUsage(w *os.File, name string) {
	fmt.Fprintf(w, "Usage: %s [FILE] [--name value]... [-]\n"+
		"  FILE           a valkey.conf or redis.conf; - reads one from standard input\n"+
		"  --name value   same as the line \"name value\" in the file\n"+
		"  --sentinel     run as a Sentinel, which needs a writable FILE\n"+
		"  -v, --version  -h, --help\n", name)
}

// process is a server as a process of its own.
type process struct {
	name string // of the program, as it was called
	cfg  *config.Store
	log  *logs.Logger
	fs   vfs.FS
	quit chan os.Signal

	maxLoops int

	early []func() // lines for the log that were there before it

	daemon bool         // daemonize has put it into the background
	from   string       // the folder in which it was started
	input  bytes.Buffer // what it has read from standard input
}

func newProcess(args []string) (*process, error) {
	p := &process{fs: vfs.OS(""), quit: make(chan os.Signal, 4)}
	dir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if p.maxLoops, err = server.LoopsFor(proc.Threads(p.fs)); err != nil {
		return nil, err
	}
	p.from, p.daemon = dir, os.Getenv(daemonMark) != ""
	_ = os.Unsetenv(daemonMark)
	p.cfg, err = config.Load(args, config.Options{
		FS: config.Files(p.fs), WorkDir: dir, Stdin: io.TeeReader(os.Stdin, &p.input), Version: version.Valkey,
		Environ: os.Environ(), Memory: server.Memory, Modules: builtin.ConfigModules(),
		Log:           func(level int64, line string) { p.logLater(level, line) },
		DefineUser:    acl.New(acl.Options{Rows: builtin.Commands(), Sentinel: slices.Contains(args, sentinelFlag)}).CheckLine,
		RenameCommand: checkRenames(),
	})
	if err != nil {
		return nil, err
	}
	p.cfg.OnApply(p.enterDir, config.Dir)
	return p, errors.Join(p.enterDir(), p.openLog())
}

// enterDir makes dir the folder in which relative names of files begin.
func (p *process) enterDir() error { return vfs.Enter(p.cfg.String(config.Dir)) }

// logLater logs what the settings have to say: what they say before there is a log
// comes behind its first lines.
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

func (p *process) openLog() error {
	o := logs.Options{PID: os.Getpid(), Clock: clock.Real, File: p.cfg.String(config.LogFile), FS: p.fs, Stdout: os.Stdout}
	if o.File != "" && !filepath.IsAbs(o.File) {
		o.File = filepath.Join(p.cfg.String(config.Dir), o.File)
	}
	o.MayBlock, o.Sentinel = p.mayBlock(o.File), p.cfg.Sentinel()
	if o.File != "" && !o.MayBlock { // opening a pipe waits for a reader
		f, err := vfs.OpenAppend(p.fs, o.File, 0o644)
		if err != nil {
			return fmt.Errorf("Can't open the log file: %s", vfs.Reason(err))
		}
		if p.cfg.Bool(config.CrashLogEnabled) {
			err = vfs.SetCrashOutput(f)
		}
		_ = f.Close()
		if err != nil {
			return fmt.Errorf("Can't log crashes: %w", err)
		}
	}
	if p.cfg.Bool(config.SyslogEnabled) {
		var err error
		if o.Syslog, err = logs.Syslog(int(p.cfg.Int(config.SyslogFacility)), p.cfg.String(config.SyslogIdent)); err != nil {
			return err
		}
	}
	p.log = logs.New(o)
	p.log.SetLevel(logs.Level(p.cfg.Int(config.LogLevel)))
	p.log.SetForm(logs.Form(p.cfg.Int(config.LogFormat)), logs.Stamp(p.cfg.Int(config.LogTimestampFormat)))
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

// serve starts the server and waits for its end.
func (p *process) serve() int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	debug.SetTraceback("crash") // a panic ends by SIGABRT, which service managers count as a crash
	defer p.log.Flush(flushTime)
	if p.daemon { // it was started by the path behind all links
		_ = proc.SetName(p.fs, filepath.Base(os.Args[0]))
	}
	p.announce()
	for _, say := range p.early {
		say()
	}
	report := &startReport{log: p.log}
	o := server.Options{Config: p.cfg, FS: p.fs, Logf: report.logf, Logger: p.log, OwnProcess: true, Title: p.name,
		MaxLoops: p.maxLoops, Exit: p.exit, Abort: p.abort}
	crashOnSignal(o)
	detach := sync.OnceFunc(p.detach)
	o.Loading = func(s *server.Server) {
		// Only now: a server that finds its sockets in use must leave their owner's file alone.
		if err := p.writePID(); err != nil {
			p.log.Logf(logs.Warning, "Failed to write PID file: %s", vfs.Reason(err))
		}
		signal.Notify(p.quit, syscall.SIGINT, syscall.SIGTERM)
		if p.daemon {
			clock.AfterFunc(clock.Real, daemonLoadWait, detach)
		}
		go p.stopOnSignal(s)
	}
	traceOnSignal(o)
	s, err := server.Start(o)
	warnings := report.end()
	if err != nil {
		if p.daemon || p.cfg.String(config.LogFile) != "" || logs.Level(p.cfg.Int(config.LogLevel)) == logs.Nothing {
			fmt.Fprintf(os.Stderr, "%sThe server did not start.\n", cmp.Or(warnings, err.Error()+"\n"))
		}
		return 1
	}
	detach()
	s.Wait()
	return 0
}

// flushTime is how long the end of the process waits for the reader of the log.
const flushTime = 2 * time.Second

func (p *process) exit(status int) {
	p.log.Flush(flushTime)
	os.Exit(status)
}

func (p *process) abort(sig syscall.Signal) {
	p.log.Flush(flushTime)
	proc.Die(sig)
	os.Exit(128 + int(sig))
}

// announce writes the first lines of the log, which tools wait for.
func (p *process) announce() {
	p.log.Logf(logs.Notice, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo")
	p.log.Logf(logs.Notice, "Valkey version=%s, bits=%d, commit=00000000, modified=0, pid=%d, just started",
		version.Valkey, strconv.IntSize, os.Getpid())
	p.log.Logf(logs.Notice, "Sigrun version=%s, %s", version.Sigrun, runtime.Version())
	if p.cfg.File() != "" || len(os.Args) > 2 {
		p.log.Logf(logs.Notice, "Configuration loaded")
	} else {
		p.log.Logf(logs.Warning, "Warning: no config file specified, using the default config.")
	}
	port := p.cfg.Int(config.Port)
	if p.cfg.Bool(config.AlwaysShowLogo) {
		p.log.Raw(fmt.Sprintf("\n    Sigrun %s (Valkey %s) %d bit\n    Running in %s mode\n    Port: %d\n    PID: %d\n\n",
			version.Sigrun, version.Valkey, strconv.IntSize, config.Mode(p.cfg), port, os.Getpid()))
		return
	}
	p.log.Logf(logs.Notice, "Running mode=%s, port=%d.", config.Mode(p.cfg), port)
}

func (p *process) writePID() error {
	if p.daemon && p.cfg.String(config.PIDFile) == "" {
		if err := p.cfg.Assign(config.PIDFile, defaultPIDFile); err != nil {
			return err
		}
	}
	path := p.cfg.String(config.PIDFile)
	if path == "" {
		return nil
	}
	f, err := vfs.Create(p.fs, path, 0o644) // in its place: the folder may be root's
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, os.Getpid())
	return errors.Join(err, f.Close())
}

// crashOnSignal has a server report signals that others send and that stand for
// failures.
func crashOnSignal(o server.Options) {
	failures := make(chan os.Signal, 1)
	signal.Notify(failures, syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGABRT)
	go func() { o.CrashBy((<-failures).(syscall.Signal)) }()
}

// traceOnSignal has a server log what it is doing when somebody asks by SIGALRM.
func traceOnSignal(o server.Options) {
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGALRM)
	go func() {
		for range asked {
			o.TraceBy("SIGALRM")
		}
	}()
}

// stopOnSignal shuts the server down as the settings say.
func (p *process) stopOnSignal(s *server.Server) {
	for sig := range p.quit {
		id, name := config.ShutdownOnSIGTERM, "SIGTERM"
		if sig == syscall.SIGINT {
			id, name = config.ShutdownOnSIGINT, "SIGINT"
		}
		bits := p.cfg.Int(id)
		s.ShutdownBySignal(name, servercmd.ShutdownOptions{
			Save: bits&config.ShutdownSave != 0, NoSave: bits&config.ShutdownNoSave != 0,
			Now: bits&config.ShutdownNow != 0, Force: bits&config.ShutdownForce != 0,
			Safe: bits&config.ShutdownSafe != 0, Failover: bits&config.ShutdownFailover != 0,
		})
	}
}
