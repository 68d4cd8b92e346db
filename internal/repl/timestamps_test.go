package repl

import (
	"testing"
	"time"
)

func (r *rig) tickAt(wall int64, after time.Duration) {
	r.core.at.Wall = wall
	r.tickAfter(after)
}

func timestamp(wall string) Append { return Append{RESP: encode("PING", wall)} }

func TestTimestamps(t *testing.T) {
	const tick = 100 * time.Millisecond
	r := newPrimary(t)
	r.write(10)
	r.tickAt(1, tick)
	r.expect()

	r.core.settings.Primary.Timestamps = true
	r.tickAt(2, tick)
	r.expect(timestamp("2"))
	r.tickAt(3, time.Minute) // idle, and nobody listens
	r.expect()

	r.attach(1)
	r.tickAt(4, tick)
	r.expect(timestamp("4"))
	r.tickAt(5, 9*tick)
	r.expect()
	r.tickAt(6, tick)
	r.expect(timestamp("6"))
	r.write(10)
	r.KeepAlive() // no timestamp: KeepAlive may run concurrently with writes
	r.expect()
	r.tickAt(7, tick)
	r.expect(timestamp("7"))

	r.Restrain(Restraints{HoldWrites: true})
	r.tickAt(8, time.Second)
	r.expect()
}

func TestOnlyALeaderAddsTimestamps(t *testing.T) {
	r := newPrimary(t)
	r.core.settings.Primary.Timestamps = true
	r.Group.Follow(Position{ID: idB, Offset: 2000})
	r.take()
	equal(t, "a follower is idle", r.Idle(), true)
	r.tickAt(1, time.Second)
	r.expect()
	r.Group.Lead(Position{ID: idB, Offset: 2000})
	equal(t, "a leader is idle", r.Idle(), false)
	r.core.group.OthersHaveReplicas = true
	r.core.settings.Primary.PingPeriod = time.Hour
	r.tickAt(2, time.Second)
	r.expect(timestamp("2"))
	r.write(10)
	r.tickAt(3, time.Millisecond) // the proposal of that write has a timestamp
	r.expect()
}

func TestArchiverIsNoReplica(t *testing.T) {
	r := newPrimary(t)
	archiver := valkey9 // the archiver even announces a port, like a replica
	archiver.Archiver, archiver.NoKeys = true, true
	request := Request{Peer: 1, Options: archiver, ID: r.core.history.ID, Next: r.core.at.End + 1}
	_, err := r.Sync(request)
	equal[error](t, "without timestamps", err, Error("ERR An archiver needs CONFIG SET repl-timestamps yes"))

	s := &r.core.settings.Primary
	s.Timestamps, s.MinReplicas, s.MaxLag = true, 1, time.Minute
	r.sync(request)
	r.Primary.Ack(1, r.core.at.End, r.core.at.End)
	r.take()
	applied, durable := r.Primary.Acked(0)
	equal(t, "WAIT and WAITAOF", applied+durable, 0)
	equal(t, "too few replicas", r.Conditions().TooFewReplicas, true)
	equal(t, "replicas in INFO", len(r.View().Peers), 0)
	equal(t, "archivers in INFO", r.View().Archivers, 1)
	equal(t, "listeners", r.Listeners(0), 0)
	equal[error](t, "FAILOVER", r.Failover(FailoverRequest{}), Error("ERR FAILOVER requires connected replicas."))
	equal(t, "a successor", r.successor(FailoverRequest{}, 0), nil)

	r.write(10)
	r.RequestAcks(r.core.at.End)
	r.BeginDrain()
	r.expect()
	equal(t, "drained", r.Drained(), true)

	r.tickAfter(2 * time.Minute)
	r.expect(Drop{Peer: 1})
}
