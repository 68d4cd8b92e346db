// Package seccomp reports whether the process may make system calls that sandboxes often
// forbid.
//
// A filter need not return an error. The service units of Debian and NixOS kill the process
// at the first call of systemd's sets @privileged and @resources, while the filters of
// container runtimes allow the same calls. A process cannot read its own filter, so a child
// process tries the call.
package seccomp

// Call is a system call that a filter may forbid.
type Call string

// The calls of @privileged and @resources that the server uses.
const (
	SchedSetattr Call = "sched_setattr"
	Chown        Call = "chown"
)
