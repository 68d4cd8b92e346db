package aof

import (
	"errors"
	"fmt"
	"strings"

	"sigrun/internal/sys/logs"
)

// UnknownCommandError is returned by LoadOptions.Apply for a command that does not exist. It is the text of the error
// reply, without its code.
type UnknownCommandError string

// Error implements error.
func (e UnknownCommandError) Error() string { return string(e) }

// SyntaxError is returned by LoadOptions.Apply for a known command with an unknown subcommand or option, or the wrong
// number of arguments. It is the text of the error reply.
type SyntaxError string

// Error implements error.
func (e SyntaxError) Error() string { return string(e) }

// ReplyError is the error reply of a command that was understood, such as WRONGTYPE.
type ReplyError string

// Error implements error.
func (e ReplyError) Error() string { return string(e) }

// Failure describes a command that failed while an AOF was loaded.
type Failure struct {
	Offset  int64  // byte offset of the command in the file
	Command string // the command's name
	Err     error  // as LoadOptions.Apply returns it
}

// longestName is how many bytes of a command's name a Failure keeps.
const longestName = 64

// NewFailure returns the failure of the command args at offset off. It keeps no argument,
// because these are user data.
func NewFailure(off int64, args [][]byte, err error) Failure {
	name := args[0]
	return Failure{Offset: off, Command: string(name[:min(len(name), longestName)]), Err: err}
}

// Skip is all the commands of one name that a load has skipped.
type Skip struct {
	Failure // the first skipped command of this name
	Count   int64
}

// Tolerance says which failed commands a load skips.
type Tolerance struct {
	// SkipUnknown skips commands that fail with an UnknownCommandError or a SyntaxError (aof-skip-unknown-commands).
	SkipUnknown bool
	// Strict ends the load at a ReplyError (propagation-error-behavior panic).
	Strict bool
}

// Failures summarizes the commands that failed without ending the load.
type Failures struct {
	Count   int64  // total number of failed commands
	Skipped []Skip // commands that the server does not understand, up to mostReported names
}

// mostReported bounds the lines that failed commands put into the log, and Failures.Skipped.
const mostReported = 100

// applyError marks an error that is not caused by the file's syntax.
type applyError struct{ error }

func (e *applyError) Unwrap() error { return e.error }

// judge decides whether a failed command ends the load, and logs the failure.
type judge struct {
	Tolerance
	Failures
	logged int64 // number of ReplyError failures that were logged individually
	logf   logs.Func
}

// failed takes a failure in the file called name. It returns an *applyError if the load must end.
func (j *judge) failed(f Failure, name string) error {
	unknown := errors.As(f.Err, new(UnknownCommandError))
	misunderstood := unknown || errors.As(f.Err, new(SyntaxError))
	replied := errors.As(f.Err, new(ReplyError))
	switch {
	case misunderstood && j.SkipUnknown:
		j.skip(f, name)
		return nil
	case replied:
		j.count(f)
		if !j.Strict {
			return nil
		}
	}
	j.logf(logs.Warning, "Error reading the append only file %s, error: %v", name, f.Err)
	if unknown {
		j.logf(logs.Warning, "Unknown command '%s' reading the append only file %s", f.Command, name)
	}
	switch {
	case misunderstood:
		j.logf(logs.Warning, "This server does not understand the command '%s' at offset %d of %s. A newer server "+
			"may have written it. To start without all such commands, and lose what they wrote, set "+
			"aof-skip-unknown-commands yes. 'sigrun check-aof' lists them.", f.Command, f.Offset, name)
	case replied:
		j.logf(logs.Warning, "Exiting because propagation-error-behavior is panic.")
	}
	return &applyError{fmt.Errorf("command '%s' at offset %d: %w", f.Command, f.Offset, f.Err)}
}

// count counts and logs a command that was understood but returned an error.
func (j *judge) count(f Failure) {
	j.Count++
	if j.logged < mostReported {
		j.logged++
		j.logf(logs.Warning, "== CRITICAL == This server is sending an error to its AOF-loading-client: '%v' "+
			"after processing the command '%s'", f.Err, strings.ToLower(f.Command))
	}
}

// skip notes a command that was not understood.
func (j *judge) skip(f Failure, name string) {
	j.Count++
	for i := range j.Skipped {
		if j.Skipped[i].Command == f.Command {
			j.Skipped[i].Count++
			return
		}
	}
	if len(j.Skipped) < mostReported {
		j.Skipped = append(j.Skipped, Skip{f, 1})
		j.logf(logs.Warning, "Skipping the command '%s' at offset %d of %s: %v. "+
			"Further failures of this command are not logged.",
			f.Command, f.Offset, name, f.Err)
	}
}

// summarize logs the total number of failed commands, unless each was already logged.
func (j *judge) summarize() {
	if j.Count > j.logged {
		j.logf(logs.Warning, "WARNING: %d commands of the append only file have failed. Their changes are missing.",
			j.Count)
	}
}
