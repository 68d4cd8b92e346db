package exec

import (
	"errors"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/internal/preempt"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/thread"
)

// Applier runs the replication stream of a primary on a replica.
//
// The Applier works in turns. From the first command of a turn until the turn's bytes are in the feed, it holds its
// worker lock, or a detached lock during a slow command. A caller that locks all partitions therefore always sees data
// that agrees with the feed.
type Applier struct {
	// Failed is called when a command has failed and the data may be ahead of the feed, before
	// anybody can take a snapshot of it. Set it before the first Attach.
	Failed func()

	engine     *Engine
	workerLock *keyspace.WorkerLock
	// owner gives one Stream at a time the use of workerLock and pool, even while that Stream has briefly released
	// workerLock. It is needed because the goroutine of a stopped Stream may still be running when the next Stream
	// starts. Lock owner before workerLock.
	owner   sync.Mutex
	cpus    int
	pool    *applyPool // nil until the first Attach
	current *Stream    // nil without a link to a primary; guarded by workerLock
}

// Stream is the commands that arrive over one link to the primary.
type Stream struct {
	applier  *Applier
	decoder  batch.Decoder
	splitter batch.Splitter[route]
	drains   bool // the running call is Drain
	waited   copiesWaits
}

// CommandError is the error of Apply for a command of the stream that has failed.
type CommandError = batch.CommandError

// ErrStopped is the error of Apply after Stop.
var ErrStopped = errors.New("the replication stream was stopped")

// errHeld means that no data may change right now.
var errHeld = errors.New("the replication stream has to wait")

// clientsShare is how long a stream pauses after a slow turn that has kept clients waiting. The next turn would
// otherwise lock their partitions again before the loops have woken up.
const clientsShare = 500 * time.Microsecond

// NewApplier returns the engine's Applier for a machine with the given number of CPUs. Call it before the server
// accepts clients.
func (e *Engine) NewApplier(cpus int) *Applier {
	return &Applier{Failed: func() {}, engine: e, workerLock: e.Keyspace.NewWorkerLock(), cpus: cpus}
}

// Attach starts a stream from p in which database db is selected, and stops an earlier one.
// The caller has locked all partitions.
func (a *Applier) Attach(p session.Peer, db int) *Stream {
	e := a.engine
	if a.pool == nil {
		a.pool = newApplyPool(e, a.workerLock, a.cpus)
	}
	link := e.Sessions.OpenPrimary(p, clock.Millis(e.Clock))
	link.DB, a.pool.lead.s = db, link
	a.current = &Stream{applier: a, decoder: batch.Decoder{Table: e.Table, Databases: e.Keyspace.Databases(), DB: db}}
	a.current.splitter = batch.Splitter[route]{Goroutines: a.cpus, Describe: a.pool.routeOf}
	e.State.Changed() // the earlier stream may be waiting
	return a.current
}

// Stop makes Apply change nothing more and return ErrStopped, even if it is waiting. The
// caller has locked all partitions.
func (s *Stream) Stop() {
	if a := s.applier; a.current == s {
		a.current = nil
		a.engine.Sessions.ClosePrimary()
		a.engine.State.Changed()
	}
}

// Apply runs the whole commands and transactions in input, relays their bytes to the feed,
// and returns their length. The next call must start with the rest. ackWanted reports a
// REPLCONF GETACK among them. Apply waits while the server may not change data. Only one
// goroutine calls it, and holds no worker lock.
//
// After an error the stream is of no more use. The feed then ends before the command or
// transaction that failed, but the data may hold changes from beyond that point.
func (s *Stream) Apply(input []byte) (consumed int, ackWanted bool, err error) {
	defer s.applier.engine.Durability.Flush()
	for {
		b, err := s.decoder.Next(input[consumed:], soloBatch)
		if len(b.Commands) == 0 {
			return consumed, ackWanted, s.unlessStopped(err)
		}
		var routes []route
		if len(b.Commands) >= soloBatch {
			b, routes = s.splitter.Extend(&s.decoder, b, input[consumed:])
		} else if consumed == 0 { // the replica has caught up
			s.splitter.Forget()
		}
		n, err := s.applyBatch(b, routes, input[consumed:])
		consumed += n
		if err != nil {
			return consumed, false, err
		}
		ackWanted = ackWanted || b.AckWanted
	}
}

// Appetite returns how many bytes of input one call of Apply should get, if that many have arrived.
func (s *Stream) Appetite() int {
	const perCPU, most = 128 << 10, 4 << 20 // about 1,000 commands; about what a socket holds
	return min(max(s.applier.cpus, 2)*perCPU, most)
}

// Drain is like Apply, but the consumed bytes are undefined afterwards. A large transaction then needs no more memory
// than on the server that ran it, because it moves into the feed.
func (s *Stream) Drain(input []byte) (consumed int, ackWanted bool, err error) {
	s.drains = true
	defer func() { s.drains = false }()
	return s.Apply(input)
}

// Expect makes room for a unit of which size bytes have arrived, since it cannot be refused. The server that ran it had
// time to free what earlier commands deleted. It also kept its backlog meanwhile, which is this server's margin.
func (s *Stream) Expect(size int) {
	e := s.applier.engine
	if size <= budget.FreeBytes || e.Limiter.Limit() == 0 {
		return
	}
	e.Feed.Expect(size)
	e.Keyspace.AwaitFrees()
	e.Limiter.Fits(int64(size))
}

// ExpectPiece makes room for a string of that size, which is about to be stored. It may search all keys for values to
// compress, so call it only once for each.
func (s *Stream) ExpectPiece(size int) {
	if e := s.applier.engine; size >= offheap.PieceUnit && e.Limiter.Limit() > 0 {
		e.Keyspace.WithTxn(func(t *keyspace.Txn) { t.MakeRoomForPiece(memory.Stream, size) })
	}
}

// applyBatch applies the batch that input begins with, and returns how many bytes it relayed. routes has those of its
// commands, or is empty.
func (s *Stream) applyBatch(b batch.Batch, routes []route, input []byte) (relayed int, err error) {
	e := s.applier.engine
	var ahead readAhead
	defer ahead.release()
	for len(b.Commands) > 0 {
		began := e.Clock.Mono()
		changed := e.State.Next().Change
		done, err := s.turn(b, routes, &ahead, input, relayed)
		ahead.advance(done)
		if done > 0 {
			relayed, b.Commands = b.Commands[done-1].End, b.Commands[done:]
			routes = routes[min(done, len(routes)):]
		}
		wait, waitsForCopies := err.(copiesWait)
		switch {
		case waitsForCopies:
			ahead.release() // the reads of clients would queue behind these values
			e.Durability.Flush()
			s.awaitCopies(wait, changed)
		case err == errHeld:
			if e.Limiter.ExhaustedBy(e.Keyspace.Used()) {
				e.ClientLog.Logf(logs.Warning, "Memory is short. This replica applies no writes until it has "+
					"room again. Give it as much memory as its primary.")
			}
			ahead.release() // clients may need the memory for their own reads
			e.Durability.Flush()
			changed.Await() // while the disk fails, each round of the housekeeper fires this
		case err != nil:
			return relayed, err
		case e.Sessions.Waits.Parked.Load() > 0 && e.Clock.Mono().Sub(began) >= preempt.Limit:
			thread.ShortSleep(clientsShare)
		}
	}
	return relayed, nil
}

// Arriving returns the offsets at which the partly received value of the next command will lie, within the input that
// Apply has not consumed. It returns 0, 0 in a transaction, or if no value is arriving.
func (s *Stream) Arriving() (from, to int) { return s.decoder.Arriving() }

// unlessStopped returns err, or ErrStopped after Stop.
func (s *Stream) unlessStopped(err error) error {
	s.applier.owner.Lock()
	defer s.applier.owner.Unlock()
	s.applier.workerLock.Lock()
	defer s.applier.workerLock.Unlock()
	if s.applier.current != s {
		return ErrStopped
	}
	return err
}

// turn applies and relays the first commands of b, which begin at input[from:]. It returns how many.
func (s *Stream) turn(b batch.Batch, routes []route, ahead *readAhead, input []byte, from int) (done int, err error) {
	a := s.applier
	a.owner.Lock()
	defer a.owner.Unlock()
	a.workerLock.Lock()
	defer a.workerLock.Unlock()
	if err := s.admit(len(input)); err != nil {
		return 0, err
	}
	tx := a.pool.lead.w.tx
	tx.MakeRoom(memory.Stream, 0)
	b.Commands = a.pool.lead.fetchCold(ahead, b.Commands)
	commands, inGroup := b.Commands, false
	if b.AllPartitions {
		tx.LockAll()
		defer tx.Unlock()
	} else {
		commands, inGroup = a.pool.planTurn(commands, routes)
	}
	// Check again: other workers may have run while we freed memory or waited for their locks.
	if err := s.admit(len(input)); err != nil {
		return 0, err
	}
	commands, err = a.pool.lead.admitCopies(commands, s.waited)
	if err != nil {
		return 0, err
	}
	s.waited = copiesWaits{}
	done, err = a.pool.run(commands, inGroup)
	a.pool.finishTurn(done)
	if done > 0 {
		last, link := &b.Commands[done-1], a.pool.lead.s
		a.engine.Feed.RelayFrom(a.engine.Keyspace.Space(), last.DB, input[from:last.End], s.drains)
		link.DB, link.Active = last.DB, a.pool.lead.w.turn.now
		link.Usage.NetIn += uint64(last.End - from)
	}
	if err != nil {
		a.engine.Local.markChanged()
		a.Failed()
	}
	return done, err
}

// admit returns nil if the stream may change data now, and otherwise ErrStopped or errHeld. The caller holds the worker
// lock. Code that clears a cause of errHeld must call State.Changed to wake the stream.
func (s *Stream) admit(input int) error {
	e := s.applier.engine
	until, _ := e.State.PausedUntil()
	// A member of a quorum group ignores CLIENT PAUSE here. It may be elected leader at any time, and could not serve
	// clients until it had caught up.
	paused := until != 0 && clock.Millis(e.Clock) < until && !e.Durability.Grouped()
	switch {
	case s.applier.current != s:
		return ErrStopped
	case e.State.Any(state.Stopping | state.Loading | state.WritesHeld | state.Congested),
		paused,
		s.applier.stuck(input):
		return errHeld
	}
	return nil
}

// Stuck reports whether streams wait for something that may last: the AOF cannot be written, or no memory is left.
func (a *Applier) Stuck() bool { return a.stuck(0) }

// stuck leaves out the bytes of the stream's input, which only applying them can free.
func (a *Applier) stuck(input int) bool {
	e := a.engine
	diskFails := e.State.Any(state.DiskError) && !e.Config.Bool(config.ReplicaIgnoreDiskWriteErrors) &&
		e.Persistence.AOFBroken()
	return diskFails || e.Limiter.ExhaustedWithout(input)
}
