package sentinel

import (
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
)

// Action is something that the driver has to do. The driver owns its slices.
type Action interface{ action() }

// LinkID names one connection. It is never 0 and never used again.
type LinkID uint64

// Dial opens a link. The driver answers with Node.Connected or, within a few seconds, Node.Lost.
type Dial struct {
	Link LinkID
	Addr wire.Addr // Host is always an IP address
	Name string    // the host as it was given, for TLS
}

// Send writes a command to a link.
type Send struct {
	Link    LinkID
	Command []string
}

// Hangup closes a link. Every Dial is eventually followed by a Hangup, even after Node.Lost.
type Hangup struct{ Link LinkID }

// Resolve looks up a name. The driver answers with Node.Resolved.
type Resolve struct{ Host string }

// Save replaces the config file durably. No further Save is issued until the driver has called Node.Saved.
type Save struct{ File conf.File }

// Event goes to the log, and to the subscribers of the channel Type.
type Event struct {
	Level      logs.Level
	Type, Text string
}

// Log is a line for the log only.
type Log struct {
	Level logs.Level
	Text  string
}

// Run queues a script. Argv starts with its path.
type Run struct{ Argv []string }

// Crash ends the process, for SENTINEL SIMULATE-FAILURE.
type Crash struct{}

func (Dial) action()    {}
func (Send) action()    {}
func (Hangup) action()  {}
func (Resolve) action() {}
func (Save) action()    {}
func (Event) action()   {}
func (Log) action()     {}
func (Run) action()     {}
func (Crash) action()   {}

// Error is the error reply to a command of an operator. It starts with its code, such as INPROG.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// CrashPoints says at which steps of a failover the process exits, for SENTINEL SIMULATE-FAILURE.
type CrashPoints int

// The steps of a failover at which a crash can be simulated.
const (
	AfterElection  CrashPoints = 1 << iota // before a replica is selected
	AfterPromotion                         // before any other Sentinel hears of the new primary
)
