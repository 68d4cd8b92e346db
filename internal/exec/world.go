package exec

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// World is the server while it is stopped: the holder has every worker lock and every partition, so no command is
// running or half done, and the data agrees with the end of the feed. The holder may read or change any key, any
// session, and whatever else is documented as changing only while the world is stopped.
//
// A function that needs all this takes a *World. A service gets one from [Background.StopTheWorld], and a handler from
// [WorldOf]. It is valid only on that goroutine, and until the callback or the handler returns.
type World struct {
	// Tx has all partitions locked; do not lock or unlock it. Select a database before using keys. To change data, use
	// Run: a change through Tx reaches neither the AOF nor the replicas.
	Tx *keyspace.Txn

	worker     *worker
	needsFlush bool // Run has appended effects, and StopTheWorld has yet to flush them
}

// WorldOf returns the stopped world for the handler of a command that has the flag command.AllPartitions. With
// command.NoData as well, use [InspectionOf] instead.
func WorldOf(c *command.Ctx) *World {
	w := workerOf(c)
	invariant.Assert(w.tx.Locks.All(), "a handler uses the world without having stopped it")
	return &w.world
}

// Run runs a command of the server's own in database db, without admission checks. Its effects reach the feed, and its
// reply is dropped. argv must be a valid command line that does not block. Only a Background may call Run.
//
// So the caller decides whether a write is allowed. It is not in the states Replica (which includes the followers of a
// quorum group), Loading, Paused, WritesHeld, Stopping and Debugging of package state, nor in a hash slot that another
// node owns. Run ignores maxmemory and min-replicas-to-write, and does not report an error reply.
func (world *World) Run(db int, argv ...[]byte) {
	w := world.worker
	invariant.Assert(w.loop == nil, "World.Run would overwrite the request of a client")
	s := w.engine.Sessions.NewInternal()
	s.DB = db
	w.frame.begin(s, command.Select(w.engine.Table.LookupReplayed(argv[0]), argv), argv)
	w.frame.findKeys()
	w.tx.Begin(keyspace.Client)
	w.tx.Select(db)
	w.runCommand(&w.frame)
	w.effects.commit(&w.frame.ctx, s)
	w.blocked.serve()
	w.output.writer.Buf = w.output.writer.Buf[:0]
	world.needsFlush = true
}

// EachSession calls f for each client's session that is not closing.
func (world *World) EachSession(f func(s *session.Session)) { world.worker.engine.Sessions.Each(f) }

// HasBlockedClients reports whether any client counts in blocked_clients.
func (world *World) HasBlockedClients() bool {
	return world.worker.engine.Sessions.Waits.Blocked.Load() > 0
}

// BlockedKeys returns all keys of the command in which s is blocked on keys, or nil. The slice belongs to the command.
func (world *World) BlockedKeys(s *session.Session) []keyspace.Key {
	if s.Blocked() && s.Wait.OnKeys() {
		return blockedCommandOf(s.Wait).keys
	}
	return nil
}

// Unblock ends the wait of s with err, or like a timeout if err is nil. It reports whether s was blocked.
func (world *World) Unblock(s *session.Session, err error) bool {
	if !s.Blocked() {
		return false
	}
	cmd := blockedCommandOf(s.Wait)
	if err == nil {
		world.worker.blocked.finish(cmd, cmd.timeout())
		return true
	}
	result := rejection(err)
	result.uncounted = true
	world.worker.blocked.finish(cmd, result)
	return true
}

// UnblockAndClose ends the wait of s, which is blocked, with err, or without a reply if err is nil. The connection
// closes once its replies are sent.
func (world *World) UnblockAndClose(s *session.Session, err error) {
	var result waitResult
	if err != nil {
		result = rejection(err)
	}
	result.uncounted, result.last = true, true
	world.worker.blocked.finish(blockedCommandOf(s.Wait), result)
}

// ACLChanged applies changed ACL rules to all sessions. It closes the links from other cluster nodes, which are pooled
// for later clients and so have to log in again.
func (world *World) ACLChanged() {
	world.worker.engine.pruneAccounts()
	world.EachSession(func(s *session.Session) {
		s.SetUser(s.User())
		if s.Is(session.Node) {
			world.worker.acl.close(s)
		} else {
			world.worker.acl.checkStreams(s)
		}
	})
}

// ConfigChanged makes the rest of the running tick obey changed settings. Other workers read them at their next turn.
func (world *World) ConfigChanged() { world.worker.configure() }

// Admission returns the admission checks of the services, so that the caller can install or remove its own.
func (world *World) Admission() *admission.Services { return &world.worker.engine.admission }

// Pause holds back writes, or all commands, until a time, as CLIENT PAUSE does.
func (world *World) Pause(until clock.UnixMilli, all bool) {
	e := world.worker.engine
	e.State.Pause(until, all)
	// Start the timers here, because a loop that has not run yet would drop a message.
	for _, l := range e.loops {
		e.endPauseWhenDue(l)
	}
}

// MakeReplica marks s, whose command is running, as the connection of a replica. It gets no more replies or messages,
// which would end up in the middle of the snapshot or the stream.
func (world *World) MakeReplica(s *session.Session) {
	world.worker.stopMessages(s)
	s.Set(session.Replica|session.ReplyOff, true)
	s.Leave()
	world.worker.engine.Sessions.Counts.Replicas.Add(1)
}

// ResetStats clears what CONFIG RESETSTAT clears.
func (world *World) ResetStats() {
	e := world.worker.engine
	e.Stats.Reset()
	e.Keyspace.Manager.Stops.Store(0)
	for _, w := range e.workers.Load() {
		w.turn.resetKeyStats()
	}
	e.Keyspace.ResetUsage()
	e.Keyspace.Forecast.ResetCounts()
	e.Keyspace.Tier.ResetCounts()
	e.Sessions.Counts.Reset()
	world.EachSession((*session.Session).Book)
	e.Sessions.Accounts.Reset()
	e.Slow.HandOvers.Store(0)
	e.Slow.Yields.Store(0)
	e.Sessions.Waits.Parkings.Store(0)
}

// ResetSlotStats clears what CLUSTER SLOT-STATS shows for some slots.
func (world *World) ResetSlotStats(slots *hashslot.SlotSet) {
	world.worker.engine.Stats.ResetSlots(slots)
}
