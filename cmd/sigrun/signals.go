package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/config"
	"sigrun/internal/server"
)

// crashOnSignal makes the server write a crash report if another process sends it a signal that stands for a crash.
func crashOnSignal(o server.Options) {
	failures := make(chan os.Signal, 1)
	signal.Notify(failures, syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGABRT)
	go func() {
		sig := <-failures
		o.CrashBy(sig.(syscall.Signal))
	}()
}

// traceOnSignal makes the server log what it is doing on each SIGALRM.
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
			Save:     bits&config.ShutdownSave != 0,
			NoSave:   bits&config.ShutdownNoSave != 0,
			Now:      bits&config.ShutdownNow != 0,
			Force:    bits&config.ShutdownForce != 0,
			Safe:     bits&config.ShutdownSafe != 0,
			Failover: bits&config.ShutdownFailover != 0,
		})
	}
}

// untilSignal returns the context of a tool. The first Ctrl-C or SIGTERM lets it end a pause and clean up, and the
// second ends the process. A closed terminal or pipe never does that, because a cutover may be under way.
func untilSignal() context.Context {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // children would inherit signal.Ignore
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return ctx
	}
	untilHangUp, _ := signal.NotifyContext(ctx, syscall.SIGHUP)
	return untilHangUp
}
