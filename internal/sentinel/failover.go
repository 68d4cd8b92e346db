package sentinel

import (
	"slices"
	"time"

	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// Mode is the kind of a failover.
type Mode uint8

// The modes. All but the first are for operators.
const (
	automatic   Mode = iota // the primary is objectively down
	Planned                 // with a handover, unless the primary is unable to take part
	Coordinated             // with votes and a handover, or not at all
	Forced                  // without a handover, so recent writes may be lost
)

// needsVotes reports whether the leader has to be elected. The other modes do not even ask for votes, because a Valkey
// Sentinel that has voted starts no failover itself for minutes.
func (m Mode) needsVotes() bool { return m == automatic || m == Coordinated }

// stage is how far a failover has come. The stages are Valkey's, and clients see them in events and in the field
// failover-state. A failover passes them in order, except that a failed handover goes back to selecting or promoting.
//
// Up to awaitingPromotion a failover can be aborted, and the old primary stays. From reconfiguring on it cannot,
// because hellos and clients have the new address.
type stage uint8

const (
	electing          stage = iota // waiting for votes
	selecting                      // waiting for the replicas' offsets, to choose the best replica
	promoting                      // sending SLAVEOF NO ONE to the chosen replica, or FAILOVER to the primary
	awaitingPromotion              // waiting for INFO to show the replica as a primary
	reconfiguring                  // pointing the other replicas to the new primary
)

var stageNames = [...]string{
	electing:          "wait_start",
	selecting:         "select_slave",
	promoting:         "send_slaveof_noone",
	awaitingPromotion: "wait_promotion",
	reconfiguring:     "reconf_slaves",
}

// stageSteps has the function that runs in each stage, whenever the group advances.
var stageSteps = [...]func(*failover){
	electing:          (*failover).elect,
	selecting:         (*failover).selectReplica,
	promoting:         (*failover).promote,
	awaitingPromotion: (*failover).awaitPromotion,
	reconfiguring:     (*failover).reconfigureReplicas,
}

// stragglerWait is how long a failover waits for an answer that it can do without.
const stragglerWait = time.Second

// failover is one attempt of this Sentinel to replace a primary.
type failover struct {
	core  *core
	group *Group
	mode  Mode
	epoch int64

	stage      stage
	stageSince time.Duration
	voted      bool // this Sentinel's vote for itself counts

	chosen   *server // the replica to promote; nil until it is selected
	handover handover
	reconfs  map[*server]reconf // nil before the stage reconfiguring
}

func (f *failover) advance() {
	votedInLaterEpoch := f.group.ballot.Epoch > f.epoch
	switch {
	case votedInLaterEpoch && f.stage < awaitingPromotion:
		f.abort("not-elected")
	case f.blocksAutomatic():
		f.abort("master-timeout")
		f.group.wake()
	default:
		stageSteps[f.stage](f)
	}
}

// blocksAutomatic reports whether an operator's failover waits for a server that is gone, while an automatic one
// is due.
func (f *failover) blocksAutomatic() bool {
	if f.mode == automatic || f.stage == reconfiguring || !f.group.odown() {
		return false
	}
	needsOldPrimary := f.mode == Coordinated
	if f.chosen == nil {
		return needsOldPrimary
	}
	return f.chosen.down() || needsOldPrimary && !f.chosen.reports(wire.Primary)
}

// enter begins a stage, or restarts the time of the present one.
func (f *failover) enter(s stage) {
	f.stage = s
	f.stageSince = f.core.now
	f.group.wake()
}

func (f *failover) stageLasted(d time.Duration) bool { return f.core.reached(f.stageSince + d) }

func (f *failover) timeout() time.Duration { return f.group.policy.FailoverTimeout.Duration() }

func (f *failover) electionTimeout() time.Duration {
	return min(f.core.periods.Election.Duration(), f.timeout())
}

// elected reports whether f, which may be nil, has got past its election.
func (f *failover) elected() bool { return f != nil && f.stage != electing }

// abort ends the failover. reason completes the name of the event.
func (f *failover) abort(reason string) {
	f.group.primary.warn("-failover-abort-" + reason)
	f.resumePrimary()
	f.group.failover = nil
}

// crashAt carries out SENTINEL SIMULATE-FAILURE.
func (c *core) crashAt(point CrashPoints) {
	if c.crashPoints&point != 0 {
		c.logf(logs.Warning, "Sentinel CRASH because of SENTINEL simulate-failure")
		c.do(Crash{})
	}
}

func (f *failover) becomeLeader() {
	f.group.primary.warn("+elected-leader")
	f.core.crashAt(AfterElection)
	f.startSelection()
	f.group.primary.warn("+failover-state-select-slave")

	// A slow election must not use up the time that the primary has to answer.
	f.handover.deadline = max(f.handover.deadline, f.core.now+f.core.handoverTimeout()/2)
}

// startSelection asks all servers for a new INFO. Offsets from before the election may be out of date.
func (f *failover) startSelection() {
	f.enter(selecting)
	for _, s := range f.group.servers() {
		s.info.invalidate()
	}
}

// selectReplica waits for fresh INFO from the replicas, and chooses which to promote. It runs in the selecting stage.
func (f *failover) selectReplica() {
	g := f.group
	owesInfo := func(s *server) bool { return !s.down() && (!s.info.fresh() || !s.connected()) }
	if slices.ContainsFunc(g.replicas, owesInfo) && !f.stageLasted(stragglerWait) {
		return
	}

	if f.handover.wanted {
		f.chosen = f.selectForHandover()
	} else {
		f.chosen = g.bestReplica(func(s *server) bool { return s.info.fresh() })
	}

	switch {
	case g.failover != f: // selectForHandover aborted the failover
	case f.chosen != nil:
		f.chosen.warn("+selected-slave")
		f.enter(promoting)
		f.chosen.notice("+failover-state-send-slaveof-noone")
	case g.bestReplica(anyReplica) != nil && !f.stageLasted(f.electionTimeout()):
		// There is a candidate, but it is slow or still syncing.
	default:
		f.abort("no-good-slave")
		g.breakReplicationLoop()
	}
}

// promote sends SLAVEOF NO ONE to the chosen replica, or starts a handover. It runs in the promoting stage.
func (f *failover) promote() {
	switch {
	case f.handover.wanted:
		f.startHandover()
	case f.chosen.cmd.loggedIn:
		f.chosen.follow(nil)
	default:
		f.waitForChosen()
		return
	}
	f.enter(awaitingPromotion)
	f.chosen.notice("+failover-state-wait-promotion")
}

// awaitPromotion announces the chosen replica once it reports being a primary. It runs in the awaitingPromotion stage.
func (f *failover) awaitPromotion() {
	switch {
	case f.handover.wanted:
		f.awaitHandover()
	case f.chosen.reports(wire.Primary):
		f.announce()
	default:
		f.waitForChosen()
	}
}

// waitForChosen gives a slow replica until failover-timeout. The old primary takes writes again meanwhile.
func (f *failover) waitForChosen() {
	switch {
	case f.stageLasted(f.timeout()):
		f.abort("slave-timeout")
	case f.handover.paused && f.stageLasted(stragglerWait):
		f.resumePrimary()
	}
}

// announce is the point of no return: from here on, hellos and clients get the new address.
func (f *failover) announce() {
	g := f.group
	g.configEpoch = f.epoch
	g.changed()
	f.reconfs = map[*server]reconf{}
	f.enter(reconfiguring)

	f.chosen.warn("+promoted-slave")
	f.core.crashAt(AfterPromotion)
	g.primary.warn("+failover-state-reconf-slaves")
	g.runReconfigScript("leader", g.primary.addr, f.chosen.addr)

	for _, p := range g.peers {
		p.helloAt = never
	}
	for _, s := range g.servers() {
		s.helloAt = never
	}
	f.finishHandover()
}
