package sentinel

import (
	"time"

	"sigrun/internal/sys/logs"
)

// Mode is the kind of a failover.
type Mode uint8

// The modes.
const (
	automatic   Mode = iota // the primary is objectively down
	Planned                 // an operator's: with a handover, if the primary cooperates
	Coordinated             // an operator's: with votes and a handover, or not at all
	Forced                  // an operator's: without a handover, so recent writes may be lost
)

// needsVotes reports whether the leader has to be elected. The other modes do not even ask for
// votes, because a voter of Valkey's make would start no failover itself for minutes.
func (m Mode) needsVotes() bool { return m == automatic || m == Coordinated }

// stragglerWait is how long a failover waits for an answer that it can do without.
const stragglerWait = time.Second

// failover is one attempt of this Sentinel to replace a primary.
type failover struct {
	c     *core
	g     *Group
	mode  Mode
	epoch int64

	stage      stage
	stageSince time.Duration
	voted      bool // the own vote has been given

	chosen   *server
	handover handover
	reconfs  map[*server]reconf
}

// handover is the old primary's part in a failover. It pauses writes, waits until the chosen
// replica has them all, and swaps roles with it.
type handover struct {
	wanted   bool          // the failover counts on it
	paused   bool          // the primary has been told to pause, and not yet to resume
	accepted bool          // it has started FAILOVER
	refusal  string        // the error with which it has not
	limit    time.Duration // of the pause
	deadline time.Duration // when a Planned failover goes on without it
	offset   int64         // the chosen replica's, when the deadline was last put off
}

func (f *failover) enter(s stage) {
	f.stage, f.stageSince = s, f.c.now
	f.g.touch()
}

func (f *failover) lasted(d time.Duration) bool { return f.c.reached(f.stageSince + d) }

func (f *failover) timeout() time.Duration { return f.g.policy.FailoverTimeout.Duration() }

func (f *failover) electionTimeout() time.Duration {
	return min(f.c.periods.Election.Duration(), f.timeout())
}

// elected reports whether f, which may be nil, has got past its election.
func (f *failover) elected() bool { return f != nil && f.stage != electing }

// mayPause reports whether the old primary holds writes back for this failover, or is about to.
// f may be nil.
func (f *failover) mayPause() bool {
	return f != nil && f.stage < reconfiguring && (f.handover.wanted || f.handover.paused)
}

func (f *failover) abort(reason string) {
	f.g.primary.warn("-failover-abort-" + reason)
	f.resume()
	f.g.failover = nil
}

// resume stops the FAILOVER that this Sentinel has started on the old primary, runs more
// commands there, and ends the pause. It does nothing unless the primary is paused.
func (f *failover) resume(more ...[]string) {
	if !f.handover.paused {
		return
	}
	f.handover.paused = false
	var commands [][]string
	if f.handover.refusal == "" {
		commands = append(commands, []string{"FAILOVER", "ABORT"})
	}
	commands = append(commands, more...)
	f.g.primary.order(append(commands, []string{"CLIENT", "UNPAUSE"})...)
}

func (f *failover) crashAt(point CrashPoints) {
	if f.c.crashes&point != 0 {
		f.c.logf(logs.Warning, "Sentinel CRASH because of SENTINEL simulate-failure")
		f.c.do(Crash{})
	}
}

// startSelection has a replica chosen by what the servers report from now on.
func (f *failover) startSelection() {
	f.enter(selecting)
	for _, s := range f.g.servers() {
		s.info.refresh()
	}
}

// reconf is how far a replica has come in following the chosen one.
type reconf struct {
	flag   string // "" until it has been told
	sentAt time.Duration
}

const (
	reconfSent    = "reconf_sent"
	reconfSyncing = "reconf_inprog"
	reconfDone    = "reconf_done"
)
