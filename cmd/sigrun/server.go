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
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
)

// runServer serves until it is told to stop.
func runServer(name string, args []string) int {
	if len(args) > 0 {
		switch {
		case isVersion(args[0]):
			printVersion("Valkey server")
			return 0
		case isHelp(args[0]) && slices.Contains(args, sentinelFlag):
			fmt.Printf(sentinelUsage, name)
			return 0
		case isHelp(args[0]):
			fmt.Printf(serverUsage, name, manual().Flags(commonSettings), cmdline.Indent(settingTopics))
			return 0
		case args[0] == "--check-system":
			return 0 // nothing about the system would harm this server: it never forks
		}
	}

	copyEnviron()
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

// copyEnviron copies the environment to the heap. The title of the process will overwrite its memory, and that of the
// arguments, which main has already copied.
func copyEnviron() {
	for _, line := range os.Environ() {
		if name, value, ok := strings.Cut(line, "="); ok && name != "" {
			_ = os.Setenv(name, value) // this allocates a new string
		}
	}
}

// process is a server as a process of its own.
type process struct {
	name string // of the program, as it was called
	cfg  *config.Store
	log  *logs.Logger
	fs   vfs.FS
	quit chan os.Signal

	maxLoops int

	early []func() // each logs a line that came before the log was open

	daemon   bool         // daemonize has put it into the background
	args     []string     // the command line
	startDir string       // the working directory at the start
	input    bytes.Buffer // what it has read from standard input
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
	p.args, p.startDir = args, dir
	p.daemon = os.Getenv(daemonMark) != ""
	_ = os.Unsetenv(daemonMark)

	options, _ := configOptions(p.fs, dir, args)
	options.Stdin, options.Environ, options.Log = io.TeeReader(os.Stdin, &p.input), os.Environ(), p.logLater
	if p.cfg, err = config.Load(args, options); err != nil {
		return nil, err
	}
	p.cfg.OnApply(p.enterDir, config.Dir)
	return p, errors.Join(p.enterDir(), p.openLog())
}

// rereadConfig implements server.Options.RereadConfig.
func (p *process) rereadConfig() (*config.Store, error) {
	options, _ := configOptions(p.fs, p.startDir, p.args)
	options.FS = regularFiles{options.FS, p.fs}
	options.Stdin, options.Environ = bytes.NewReader(p.input.Bytes()), os.Environ()
	return config.Load(p.args, options)
}

// regularFiles refuses to read a pipe, which would block the second time.
type regularFiles struct {
	config.FS
	fsys vfs.FS
}

func (f regularFiles) ReadFile(name string) ([]byte, error) {
	if info, err := f.fsys.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, errors.ErrUnsupported
	}
	return f.FS.ReadFile(name)
}

// configOptions returns the options for reading the configuration that args name, and the users that check its lines.
func configOptions(fsys vfs.FS, workDir string, args []string) (config.Options, *acl.Users) {
	users := acl.New(acl.Options{Rows: builtin.Commands(), Sentinel: slices.Contains(args, sentinelFlag)})
	return config.Options{
		FS:            config.Files(fsys),
		WorkDir:       workDir,
		Version:       version.Valkey,
		Memory:        server.Memory,
		Modules:       builtin.ConfigModules(),
		DefineUser:    users.CheckLine,
		RenameCommand: checkRenames(),
	}, users
}

// enterDir makes the setting "dir" the working directory.
func (p *process) enterDir() error { return vfs.Enter(p.cfg.String(config.Dir)) }

// serve starts the server and waits for its end.
func (p *process) serve() int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	debug.SetTraceback("crash") // a panic ends by SIGABRT, which service managers count as a crash
	defer p.log.Flush(flushTime)
	if p.daemon { // it was started by its real path, and should keep the name of the link
		_ = proc.SetName(p.fs, filepath.Base(os.Args[0]))
	}

	p.announce()
	for _, say := range p.early {
		say()
	}
	report := &startReport{log: p.log}
	o := server.Options{
		Config:     p.cfg,
		FS:         p.fs,
		Logf:       report.logf,
		Logger:     p.log,
		OwnProcess: true,
		Title:      p.name,
		MaxLoops:   p.maxLoops,
		Exit:       p.exit,
		Abort:      p.abort,

		RereadConfig: p.rereadConfig,
	}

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
		if p.logIsHidden() {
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

// abort ends the process by a signal. Where that fails, it exits with the status that a shell would report.
func (p *process) abort(sig syscall.Signal) {
	p.log.Flush(flushTime)
	proc.Die(sig)
	os.Exit(128 + int(sig))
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
	f, err := vfs.Create(p.fs, path, 0o644) // not by renaming: the folder may be root's
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, os.Getpid())
	return errors.Join(err, f.Close())
}
