package repl

import (
	"cmp"
	"fmt"
	"time"
)

// LinkState is the state of a replica's connection to its primary.
type LinkState uint8

// The states of a replica.
const (
	NoPrimary   LinkState = iota // the node is a primary
	Retrying                     // waiting for the next attempt
	Connecting                   // TCP and TLS
	Handshaking                  // from PING to the reply to PSYNC
	Syncing                      // waiting for the snapshot, or loading it
	Connected                    // applying the stream
)

var linkStateNames = [...]string{"none", "connect", "connecting", "handshake", "sync", "connected"}

// String returns the name that ROLE shows.
func (s LinkState) String() string { return linkStateNames[s] }

// Replica is the side of a node that follows a primary.
type Replica struct {
	NodeID string // this server's cluster node ID, sent to the primary; set by the driver

	core       *core
	downstream *Primary
	primary    Addr
	state      LinkState
	attempt    attempt
	lastLink   LinkID
	backoff    backoff
	diverged   divergences
	guard      emptyGuard
	lastError  string // why the last attempt failed; "" once the link is up

	hasCopy bool // see Node.AwaitsFirstSync
	everUp  bool
	changed time.Duration // when the link last went up or down
	// handover is set during a FAILOVER, and makes the next PSYNC ask the target to become primary. It is called with
	// the target's answer.
	handover func(accepted bool)
}

// attempt is one try to connect and synchronize, and then the life of that link.
type attempt struct {
	main, snapshot channel // snapshot is used only in a dual-channel sync

	id     string // the snapshot's replication ID; "" if the primary sent none
	offset int64

	loading   LinkID // the link whose snapshot is being loaded
	loaded    bool
	continued bool // the stream follows on the main channel

	explained bool // the primary's Origin shows that it has not lost its data, however few keys it has
	givingUp  bool // sync even though the primary may have lost its data
	unsaved   bool // the data could not be saved, so they must stay after all

	received  uint64
	lastHeard time.Duration
	lastSent  time.Duration
}

// channel is a link, and what to do with the next lines from it.
type channel struct {
	link    LinkID
	pending []func(line string)
}

// channel returns the channel of a link, or nil if that was hung up.
func (r *Replica) channel(link LinkID) *channel {
	switch link {
	case r.attempt.main.link:
		return &r.attempt.main
	case r.attempt.snapshot.link:
		return &r.attempt.snapshot
	}
	return nil
}

// follow makes the node a replica of primary.
func (r *Replica) follow(primary Addr) {
	r.stop()
	r.primary = primary
	r.core.ownID = ""
	r.connect()
}

// stop makes the node a primary.
func (r *Replica) stop() {
	r.hangUp()
	r.primary = Addr{}
	r.state = NoPrimary
	r.lastError = ""
	r.everUp = false
	r.guard = emptyGuard{}
	r.handover = nil
	r.backoff.reset()
	r.diverged = divergences{}
}

func (r *Replica) connect() {
	r.state = Connecting
	r.attempt = attempt{lastHeard: r.core.at.Now}
	r.core.noticef("Connecting to PRIMARY %s", r.primary)
	r.dial(&r.attempt.main)
	r.core.noticef("PRIMARY <-> REPLICA sync started")
}

func (r *Replica) dial(ch *channel) {
	r.lastLink++
	ch.link = r.lastLink
	r.core.do(Dial{Link: ch.link, Addr: r.primary})
}

func (r *Replica) close(ch *channel) {
	if ch.link != 0 {
		r.core.do(Hangup{Link: ch.link})
	}
	*ch = channel{}
}

func (r *Replica) hangUp() {
	if r.state == Connected {
		r.core.noticef("Connection with primary lost.")
		r.backoff.wasUpFor(r.core.since(r.changed))
		r.changed = r.core.at.Now
	}
	r.close(&r.attempt.main)
	r.close(&r.attempt.snapshot)
	r.attempt = attempt{}
}

// fail ends the attempt and schedules the next one.
func (r *Replica) fail(kind failure, reason string) { r.failFor(0, kind, reason) }

// failFor ends the attempt and schedules the next one, at least d from now.
func (r *Replica) failFor(d time.Duration, kind failure, reason string) {
	now := r.core.at.Now
	r.core.warnf("%s", reason)
	r.hangUp()
	r.state = Retrying
	r.lastError = reason
	r.backoff.failed(kind, now)
	r.backoff.next = max(r.backoff.next, now+d)
	if r.backoff.due(now) {
		r.connect()
	}
}

// awaitsOperator reports whether REPLICAOF should start over even if it names the same primary.
func (r *Replica) awaitsOperator() bool {
	return r.guard.refusing() || r.state == Retrying && r.diverged.delay > 0
}

// Lost reports that a link could not be opened, or has ended.
func (r *Replica) Lost(link LinkID, reason string) {
	if r.channel(link) == nil {
		return
	}
	what := "I/O error trying to sync with PRIMARY: "
	switch r.state {
	case Connecting:
		what = "Error condition on socket for SYNC: "
	case Connected:
		what = "The link to the PRIMARY ended: "
	}
	r.fail(cheap, what+reason)
}

// NeedsOrigin reports whether Discard may refuse the snapshot that is about to be loaded. The
// driver then asks the primary for its Origin, and calls ReportOrigin.
func (r *Replica) NeedsOrigin() bool {
	a := &r.attempt
	return !a.explained && !a.givingUp && r.guard.suspects(r.core, a.id)
}

// SetNeeded records whether writes or failovers may depend on this replica while it refuses an empty primary. The
// driver asks the primary before each attempt. It may run concurrently with writes.
func (r *Replica) SetNeeded(needed bool) { r.guard.needed = needed }

// MustSaveData reports whether the snapshot that is about to be loaded replaces what may be the last
// copy of the data. The driver then saves that first. It is true only once for each refusal, because
// the primary may time the link out during the save, and would do so at every attempt.
func (r *Replica) MustSaveData() bool {
	if !r.attempt.givingUp || r.guard.saved {
		return false
	}
	r.guard.saved = true
	return true
}

// SaveFailed reports that the save for MustSaveData has failed. The replica then refuses the snapshot, and tries again
// after another refusalLimit. It may run concurrently with writes.
func (r *Replica) SaveFailed() {
	r.attempt.unsaved = r.attempt.givingUp
	r.guard.givingUp, r.guard.saved, r.guard.refusedAt = false, false, r.core.at.Now
}

// ReportOrigin records where the data of the snapshot on link comes from. It may run concurrently with writes.
func (r *Replica) ReportOrigin(link LinkID, o Origin) {
	if r.attempt.loading == link {
		r.attempt.explained = r.guard.explains(r.core, o)
	}
}

// NeedsKeyCount reports whether Discard may refuse the snapshot that is being loaded even
// if it has some keys. The driver then has to count them first.
func (r *Replica) NeedsKeyCount() bool { return r.NeedsOrigin() && r.attempt.offset <= r.core.at.End }

// Discard reports whether the old data can be deleted and replaced by the snapshot from link. newKeys is -1 if unknown.
// If it returns false, the driver abandons the load.
func (r *Replica) Discard(link LinkID, oldKeys, newKeys int64) bool {
	a := &r.attempt
	if a.loading != link {
		return false
	}
	if a.unsaved || r.NeedsOrigin() && r.guard.refuses(r.core, a.id, a.offset, oldKeys, newKeys) {
		r.fail(costly, r.guard.reason)
		return false
	}
	r.downstream.dropAll()
	r.core.forgetHistory()
	return true
}

// Loaded reports that the snapshot from link has replaced the data. db is the database
// that the stream has selected.
func (r *Replica) Loaded(link LinkID, db int) {
	a := &r.attempt
	if a.loading != link {
		return // the data belongs to no history, and the next attempt replaces it
	}
	a.loading = 0
	a.loaded = true
	r.core.adoptHistory(cmp.Or(a.id, r.core.history.ID), a.offset, db)
	r.guard.arm(r.core)
	r.core.noticef("PRIMARY <-> REPLICA sync: Finished with success")
	r.close(&a.snapshot)
	if a.continued {
		r.goOnline()
	}
}

// LoadFailed reports that the snapshot from link arrived, but could not be loaded.
func (r *Replica) LoadFailed(link LinkID, reason string) {
	if r.attempt.loading == link {
		r.fail(costly, "Failed trying to load the PRIMARY synchronization DB: "+printable(reason))
	}
}

// Diverged reports that a command of the stream failed. command is its name, or "" if the stream
// made no sense. Part of a transaction may have run, so the data no longer belongs to any
// history, even if the link has ended meanwhile.
func (r *Replica) Diverged(command, reason string) {
	r.downstream.dropAll()
	r.core.forgetHistory()
	if r.state == NoPrimary {
		return
	}
	reason = "== CRITICAL == This replica cannot apply the stream of its primary and needs a full sync: " +
		printable(reason)
	pause := r.diverged.add(printable(command))
	if pause > 0 {
		reason += fmt.Sprintf(". This has happened before, so the next attempt follows in %d seconds, "+
			"or when you repeat REPLICAOF.", pause/time.Second)
	}
	r.failFor(pause, costly, reason)
}

// goOnline ends a sync, and starts to apply the stream.
func (r *Replica) goOnline() {
	r.hasCopy = true
	r.everUp = true
	r.state = Connected
	r.changed = r.core.at.Now
	r.lastError = ""
	r.attempt.lastHeard = r.core.at.Now
	r.guard.arm(r.core)
	r.core.do(Apply{Link: r.attempt.main.link})
	r.sendHeartbeat()
}

// Acknowledge tells the primary at once how far this replica has come, if the link is up.
func (r *Replica) Acknowledge() {
	if r.state == Connected {
		r.sendHeartbeat()
	}
}

// heartbeatPeriod is the time between two calls of sendHeartbeat.
const heartbeatPeriod = time.Second

// sendHeartbeat keeps the primary from timing the link out: with an acknowledgement, or with an empty line during
// a load.
func (r *Replica) sendHeartbeat() {
	a := &r.attempt
	a.lastSent = r.core.at.Now
	switch {
	case r.state == Connected:
		r.core.do(Send{Link: a.main.link, Text: Ack(r.core.at.End, r.core.at.Durable)})
	case a.loading != 0:
		r.core.do(Send{Link: a.main.link, Text: keepAlive})
	}
}

// Observe reports how many bytes all links have received so far. busy says that the driver
// is working on them instead of waiting for more. The driver calls it before Tick.
func (r *Replica) Observe(received uint64, busy bool) {
	a := &r.attempt
	if busy || received != a.received {
		a.received = received
		a.lastHeard = r.core.at.Now
	}
}

var timeoutReasons = map[LinkState]string{
	Connecting:  "Timeout connecting to the PRIMARY...",
	Handshaking: "Timeout connecting to the PRIMARY...",
	Syncing: "Timeout receiving bulk data from PRIMARY... If the problem persists " +
		"try to set the 'repl-timeout' parameter to a larger value.",
	Connected: "PRIMARY timeout: no data nor PING received...",
}

func (r *Replica) tick() {
	if r.guard.startsGivingUp(r.core, r.NodeID != "") {
		r.backoff.reset()
	}
	if r.state == Connected && r.core.since(r.changed) >= firstRepeatDelay {
		r.diverged = divergences{}
	}
	switch c := r.core; {
	case r.state == NoPrimary:
	case r.state == Retrying:
		if r.backoff.due(c.at.Now) || r.guard.lifted(c) {
			r.connect()
		}
	case c.since(r.attempt.lastHeard) > c.settings.Timeout:
		r.fail(cheap, timeoutReasons[r.state])
	case c.since(r.attempt.lastSent) >= heartbeatPeriod:
		r.sendHeartbeat()
	}
}
