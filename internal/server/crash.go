package server

import (
	"fmt"
	"runtime"
	"syscall"

	"sigrun/internal/base/invariant"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/sys/contain"
	"sigrun/internal/sys/logs"
)

// CrashBy handles a fatal signal sent from outside: it logs a report and ends the
// process. The runtime does the same for the process's own crashes; see
// vfs.SetCrashOutput.
func (o *Options) CrashBy(sig syscall.Signal) {
	o.crash(sig, fmt.Sprintf("crashed by signal: %d", int(sig)))
}

// newPanics returns the handler that recovers from panics and logs them. It returns nil in a build with invariants,
// which is meant to find bugs and so crashes on every panic.
func (o *Options) newPanics() *contain.Panics {
	if invariant.Enabled {
		return nil
	}
	return contain.New(o.Logf)
}

// maxTraceBytes limits the size of a logged goroutine dump, in bytes.
const maxTraceBytes = 1 << 20

// crash logs a report on what the server is doing and ends the process.
func (o *Options) crash(sig syscall.Signal, headline string) {
	if o.Config.Bool(config.CrashLogEnabled) {
		o.Logf(logs.Warning, "=== SIGRUN BUG REPORT START: Cut & paste starting from here ===")
		o.Logf(logs.Warning, "Sigrun %s (valkey %s) %s", version.Sigrun, version.Valkey, headline)
		o.logTrace()
		o.Logf(logs.Warning, "=== SIGRUN BUG REPORT END. Make sure to include from START to END. ===")
	} else {
		o.Logf(logs.Warning, "Sigrun %s %s", version.Sigrun, headline)
	}
	o.Abort(sig)
}

// crashOnRequest is DEBUG SEGFAULT, DEBUG PANIC and the like.
func (s *Server) crashOnRequest(headline string, segfault bool) {
	sig := syscall.SIGABRT
	if segfault {
		sig = syscall.SIGSEGV
	}
	s.setErr(fmt.Errorf("a client asked for a crash: %s", headline))
	s.opt.crash(sig, headline)
}

// TraceBy logs the stacks of all goroutines in response to the named signal.
func (o *Options) TraceBy(name string) {
	o.Logf(logs.Warning, "Received %s", name)
	o.logTrace()
	o.Logf(logs.Warning, "--------")
}

// logTrace logs the stacks of all goroutines.
func (o *Options) logTrace() {
	o.Logf(logs.Warning, "------ STACK TRACE ------")
	trace := make([]byte, maxTraceBytes)
	if o.Logger != nil {
		o.Logger.Raw(string(trace[:runtime.Stack(trace, true)]))
	}
	o.Logf(logs.Warning, "------ STACK TRACE DONE ------")
}
