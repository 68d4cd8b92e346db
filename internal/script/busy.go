package script

import (
	"cmp"
	"slices"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
)

const (
	errBusyScript = command.ReplyError(
		"BUSY Valkey is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
	errBusyFunction = command.ReplyError(
		"BUSY Valkey is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.")
	errNotBusy    = command.ReplyError("NOTBUSY No scripts in execution right now.")
	errUnkillable = command.ReplyError(
		"UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.")
)

// busyScript is a script that has run for longer than busy-reply-threshold.
type busyScript struct {
	function string // function name, or "" for EVAL
	argv     [][]byte
	began    clock.Mono
	script   *exec.Script // valid only while this entry is in the busyList
	ending   bool         // it is too late to kill the script; guarded by busyList.mu
}

func (b *busyScript) refusal() command.ReplyError {
	if b.function != "" {
		return errBusyFunction
	}
	return errBusyScript
}

// busyList holds the scripts that have exceeded busy-reply-threshold, and keeps state.Busy set while there are any.
// Clients expect at most one busy script, so they are shown the oldest. It is safe for concurrent use.
type busyList struct {
	mu  sync.Mutex
	all []*busyScript // the oldest first
}

func (l *busyList) add(s *state.State, b *busyScript) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, b)
	slices.SortStableFunc(l.all, func(a, b *busyScript) int { return cmp.Compare(a.began, b.began) })
	s.SetBusy(l.all[0].refusal())
}

// seal keeps kill away from b, so that no script that a client was told is killed goes on to commit.
func (l *busyList) seal(b *busyScript) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b.ending = true
}

func (l *busyList) remove(s *state.State, b *busyScript) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = slices.DeleteFunc(l.all, func(other *busyScript) bool { return other == b })
	if len(l.all) > 0 {
		s.SetBusy(l.all[0].refusal())
	} else {
		s.Set(state.Busy, false)
	}
}

// oldest returns the busy script that has run longest, or nil.
func (l *busyList) oldest() *busyScript {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) == 0 {
		return nil
	}
	return l.all[0]
}

// kill stops the oldest busy function (if function is set) or EVAL script, or returns the error for the client. It
// skips scripts that cannot be killed, or already are.
func (l *busyList) kill(function, inGroup bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	isMeant := func(b *busyScript) bool { return function == (b.function != "") }
	commits := func(b *busyScript) bool { return b.ending && !b.script.Killed() }
	running := slices.DeleteFunc(slices.Clone(l.all), commits)
	for _, b := range running {
		if isMeant(b) && !b.script.Killed() && b.script.Kill() {
			return nil
		}
	}
	i := slices.IndexFunc(running, func(b *busyScript) bool { return !b.script.Killed() })
	switch {
	case len(running) == 0:
		return errNotBusy
	case i < 0:
		return nil // every script has already been killed
	case running[i].script.Wrote() && !inGroup:
		return errUnkillable
	default:
		return running[i].refusal()
	}
}
