package exec

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/base/invariant"
	"sigrun/internal/command"
	"sigrun/internal/exec/internal/batch"
	"sigrun/internal/exec/session"
	"sigrun/internal/memory"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
)

// Replayer runs the commands of an append-only file in apply workers (see applyworker.go). Writes of a single key are
// queued, and divided among the apply workers. Any other command runs alone, after those that were queued.
type Replayer struct {
	engine  *Engine
	workers applyWorkers // each has a worker lock of its own
	db      int          // the selected database
	queued  bool         // commands are waiting for Flush

	mu       sync.Mutex // guards failures, to which any apply worker may append
	failures []aof.Failure
}

// maxReplayWorkers is how many apply workers one goroutine can keep busy.
const maxReplayWorkers = 6

// NewReplayer returns a Replayer for the engine's data that uses up to n goroutines.
// Its owner calls Close.
func (e *Engine) NewReplayer(n int) *Replayer {
	r := &Replayer{engine: e}
	for range min(max(1, n), maxReplayWorkers) {
		w := newWorker(e, session.NoWorker, e.Keyspace.NewWorkerLock())
		r.workers = append(r.workers, newApplyWorker(w, r.noteFailure))
	}
	return r
}

// Close unregisters the worker locks of r, which must not be used afterwards.
func (r *Replayer) Close() {
	for _, aw := range r.workers {
		r.engine.Keyspace.DropWorkerLock(aw.w.turn.workerLock)
	}
}

// Select makes the commands that follow apply to database db.
func (r *Replayer) Select(db int) { r.db = db }

// structuralCommands are the commands that run although they change no data: those that structure an AOF, and
// FUNCTION LIST, which compiles the function libraries.
var structuralCommands = map[string]bool{"select": true, "multi": true, "exec": true, "discard": true,
	"function|list": true}

// Queue queues a command for the next Flush. It returns false if the command cannot be queued, and
// Apply has to run it. The arguments are in use until Flush returns.
func (r *Replayer) Queue(argv [][]byte, offset int64) bool {
	spec, err := command.Resolve(r.engine.Table.LookupReplayed(argv[0]), argv)
	if err != nil || onlyKey(spec, argv) == 0 {
		return false
	}
	r.workers.add(batch.Command{Spec: spec, Argv: argv, DB: r.db, Offset: offset})
	r.queued = true
	return true
}

// Flush runs what was queued, and returns the commands that have failed, in the order of their offsets.
func (r *Replayer) Flush() (failures []aof.Failure) {
	if r.queued {
		_ = r.workers.runShares((*applyWorker).replay) // noteFailure stops no apply worker
	}
	failures, r.failures, r.queued = r.failures, nil, false
	slices.SortFunc(failures, func(a, b aof.Failure) int { return cmp.Compare(a.Offset, b.Offset) })
	return failures
}

// Apply runs one command immediately; the queue must be empty. aof.LoadOptions.Apply describes its errors. A SELECT of
// a database that does not exist ends the load, because the following commands belong to that database. The caller may
// reuse argv afterwards.
func (r *Replayer) Apply(argv [][]byte) error {
	named := r.engine.Table.LookupReplayed(argv[0])
	if named == nil {
		return aof.UnknownCommandError(fmt.Sprintf("unknown command '%.64s'", argv[0]))
	}
	spec, err := command.Resolve(named, argv)
	if err != nil {
		return aof.SyntaxError(err.Error())
	}
	if !spec.Replayed() && !structuralCommands[spec.Name] || spec.Is(command.PubSub) {
		return nil // skip the command: it changes no data, and may need a connection
	}
	invariant.Assert(!r.queued, "a command of the AOF overtakes queued ones")
	aw := r.workers[0]
	aw.share = append(aw.share, batch.Command{Spec: spec, Argv: argv, DB: r.db})
	_, _ = aw.replay(aw.share)
	aw.dropShare()
	r.db = aw.s.DB
	failures := r.Flush()
	if len(failures) == 0 {
		return nil
	}
	if spec.Name == "select" {
		return fmt.Errorf(
			"there is no database %s: the file was written by a server configured to handle more than %d databases",
			argv[1], r.engine.Keyspace.Databases())
	}
	return failures[0].Err
}

// replay takes the worker lock and runs all of commands, which come from an AOF. A command that needs all partitions
// must be the only one in commands.
func (aw *applyWorker) replay(commands []batch.Command) (done int, err error) {
	w := aw.w
	w.turn.workerLock.Lock()
	defer w.turn.workerLock.Unlock()
	var ahead readAhead
	for done < len(commands) {
		n, _ := aw.replayTurn(aw.fetchCold(&ahead, commands[done:])) // noteFailure stops no apply worker
		done += n
		ahead.advance(n)
		w.tx.MakeRoom(memory.Loader, 0)
	}
	return done, nil
}

func (aw *applyWorker) replayTurn(commands []batch.Command) (done int, err error) {
	w := aw.w
	if first := &commands[0]; first.Spec.NeedsAllPartitions(first.Argv) {
		w.tx.LockAll()
		defer w.tx.Unlock()
	}
	return aw.run(commands)
}

// noteFailure keeps the error reply of a command for Flush. The loader decides which failures it tolerates.
func (r *Replayer) noteFailure(cmd *batch.Command, reply string) error {
	var err error = aof.ReplyError(reply)
	switch {
	case cmd.Spec.IsSyntaxError(reply):
		err = aof.SyntaxError(reply)
	// The disk tier has failed and the AOF is intact, so the loader must not skip the command.
	case strings.Contains(reply, keyspace.UnreadableReply):
		err = errors.New(reply)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures, aof.NewFailure(cmd.Offset, cmd.Argv, err))
	return nil
}
