package exec

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
)

// Replayer runs commands that were accepted before: those of an append-only file. It skips
// admission and drops the replies.
//
// A command that uses a single key and nothing else can be queued. The key's shard selects a lane.
// Each lane runs its commands in order, in parallel with the other lanes.
type Replayer struct {
	engine *Engine
	lanes  []*lane // the first also runs the commands that are not queued
	busy   sync.WaitGroup
}

// lane is what one goroutine replays.
type lane struct {
	w        *Worker
	s        *session.Session
	queue    []replayed
	failures []aof.Failure // of queued commands
}

// replayed is a queued command with its only key.
type replayed struct {
	spec   *command.Spec
	argv   [][]byte
	key    [1]keyspace.Key
	offset int64 // in its file
}

// prefetchAhead is how many commands ahead a lane prefetches.
const prefetchAhead = 8

// mostLanes is how many lanes one goroutine can keep busy.
const mostLanes = 6

// NewReplayer returns a Replayer for the engine's data that uses up to n goroutines.
// Its owner calls Close.
func (e *Engine) NewReplayer(n int) *Replayer {
	r := &Replayer{engine: e}
	for range min(max(1, n), mostLanes) {
		w := newWorker(e, session.NoWorker, e.Keyspace.NewGate())
		w.becomeReplayer()
		r.lanes = append(r.lanes, &lane{w: w, s: e.Sessions.NewInternal()})
	}
	return r
}

// becomeReplayer makes w run only commands that are in a feed already.
func (w *Worker) becomeReplayer() {
	w.effects.Muted, w.frame.Ctx.Origin = true, command.FromReplay
	w.settings.Replaying = true
	w.runner.Reconcile = w.engine.Hooks.Reconcile
}

// Close ends the use of r.
func (r *Replayer) Close() {
	for _, l := range r.lanes {
		r.engine.Keyspace.DropGate(l.w.gate)
	}
}

// Select makes the commands that follow apply to database db.
func (r *Replayer) Select(db int) { r.lanes[0].s.DB = db }

// frames are the commands that run although they change no data: those that structure an AOF, and
// FUNCTION LIST, which compiles the function libraries.
var frames = map[string]bool{"select": true, "multi": true, "exec": true, "discard": true, "function|list": true}

// Queue queues a command for the next Flush. It returns false if the command cannot be queued, and
// Apply has to run it. The arguments are in use until Flush returns.
func (r *Replayer) Queue(argv [][]byte, offset int64) bool {
	spec, err := command.Resolve(r.engine.Table.LookupReplayed(argv[0]), argv)
	if err != nil {
		return false
	}
	first := onlyKey(spec, argv)
	if first == 0 {
		return false
	}
	key := keyspace.KeyOf(argv[first])
	l := r.lanes[r.engine.Keyspace.Lane(key, len(r.lanes))]
	l.queue = append(l.queue, replayed{spec, argv, [1]keyspace.Key{key}, offset})
	return true
}

// Flush runs what was queued, in the present database, and returns the commands that have
// failed, in the order of their offsets.
func (r *Replayer) Flush() (failures []aof.Failure) {
	for _, l := range r.lanes[1:] {
		l.s.DB = r.lanes[0].s.DB
		if len(l.queue) > 0 {
			r.busy.Go(l.run)
		}
	}
	if l := r.lanes[0]; len(l.queue) > 0 {
		l.run()
	}
	r.busy.Wait()
	for _, l := range r.lanes {
		failures = append(failures, l.failures...)
		l.failures = nil
	}
	slices.SortFunc(failures, func(a, b aof.Failure) int { return cmp.Compare(a.Offset, b.Offset) })
	return failures
}

// run runs the queue.
func (l *lane) run() {
	l.begin()
	for i := range l.queue {
		if next := i + prefetchAhead; next < len(l.queue) {
			l.w.engine.Keyspace.Prefetcher().Bucket(l.s.DB, l.queue[next].key[0].Hash)
		}
		q := &l.queue[i]
		if err := l.call(q.spec, q.argv, q.key[:]); err != nil {
			l.failures = append(l.failures, aof.NewFailure(q.offset, q.argv, err))
		}
	}
	l.end()
	clear(l.queue) // the caller may reuse the arguments
	l.queue = l.queue[:0]
}

// Apply runs a command while none is queued. Its error is as aof.LoadOptions.Apply describes it.
// A database that does not exist ends the loading, because what follows belongs there. The
// arguments may be used again afterwards.
func (r *Replayer) Apply(argv [][]byte) error {
	named := r.engine.Table.LookupReplayed(argv[0])
	if named == nil {
		return aof.UnknownCommandError(fmt.Sprintf("unknown command '%.64s'", argv[0]))
	}
	spec, err := command.Resolve(named, argv)
	if err != nil {
		return aof.SyntaxError(err.Error())
	}
	if !spec.Replayed() && !frames[spec.Name] || spec.Is(command.PubSub) {
		return nil // it changes no data, and may want a connection
	}
	l := r.lanes[0]
	l.begin()
	defer l.end()
	err = l.call(spec, argv, nil)
	if err != nil && spec.Name == "select" {
		return fmt.Errorf(
			"there is no database %s: the file was written by a server configured to handle more than %d databases",
			argv[1], r.engine.Keyspace.Databases())
	}
	return err
}

// begin starts a turn of the lane's worker.
func (l *lane) begin() {
	w := l.w
	w.beginTurn(nil)
	w.trustInput()
	w.settings.Events = w.Messages.Events.Configure(0)
}

// call runs a command and returns its error reply. If keys is nil, it finds them.
func (l *lane) call(spec *command.Spec, argv [][]byte, keys []keyspace.Key) error {
	w := l.w
	w.output.W.Buf = w.output.W.Buf[:0]
	w.frame.Begin(l.s, spec, argv)
	w.frame.Ctx.Keys = keys
	if keys == nil {
		w.frame.FindKeys()
	}
	_ = w.execute() // admission never refuses an internal session
	text, failed := bytes.CutPrefix(w.output.W.Buf, []byte("-"))
	if !failed {
		return nil
	}
	reply := string(bytes.TrimSpace(text))
	if spec.IsSyntaxError(reply) {
		return aof.SyntaxError(reply)
	}
	return aof.ReplyError(reply)
}

// end ends the turn.
func (l *lane) end() {
	l.w.effects.Publish()
	l.w.Messages.Tracker.Broadcast()
	l.w.engine.Keyspace.Compression.MakeRoom(l.w.Tx, keyspace.RoomForLoad)
	l.w.gate.Unlock()
}

// Run runs a command of the server's own in database db, on a worker without a loop and inside
// its Do, with all shards locked. The effects reach the feed, and the reply is dropped.
func (w *Worker) Run(db int, argv ...[]byte) {
	s := w.engine.Sessions.NewInternal()
	s.DB = db
	w.frame.Begin(s, w.engine.Table.LookupReplayed(argv[0]), argv)
	w.frame.FindKeys()
	w.Tx.Select(db)
	w.runner.Run(&w.frame)
	w.effects.Commit(&w.frame.Ctx, s)
	w.Blocking.Serve()
	w.output.W.Buf = w.output.W.Buf[:0]
}
