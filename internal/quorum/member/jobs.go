package member

import (
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/invariant"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/quorum"
	"sigrun/internal/repl"
	"sigrun/internal/repl/link"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/logs"
)

// jobs runs the node's jobs on the keyspace, one at a time, on a goroutine of its own.
type jobs struct {
	d           *driver
	replication link.Membership
	files       persist.Group
	queue       chan quorum.Job
	samples     *samples // spot checks of the data, which run between effects
	buffer      []byte   // the effects of several log entries, from bigbuf; see collect

	// These change with all partitions locked.
	stream *exec.Stream // applies committed effects; nil unless the member follows
	// tail is the feed reader from which this member will propose once it leads. A running standalone server opens it
	// at the start of the group's first snapshot.
	tail *feed.Reader
}

// start queues a job. REQUIRES: driver.mu.
func (j *jobs) start(job quorum.Job) {
	switch job.(type) {
	case quorum.Follow, quorum.Depose:
		j.d.proposer.stop()
	}
	invariant.Assert(len(j.queue) == 0, "member: a second job would block the step")
	j.queue <- job
}

func (j *jobs) run() {
	d := j.d
	for {
		select {
		case <-d.tasks.ctx.Done():
			j.dropBuffer()
			return
		case job := <-j.queue:
			j.perform(job)
		case <-j.samples.arrived:
		}
		j.samples.compareIfDue()
	}
}

func (j *jobs) perform(job quorum.Job) {
	var result quorum.Result
	switch job := job.(type) {
	case quorum.Apply:
		result = j.apply(job)
	case quorum.LoadFiles:
		result.Err = j.loadFiles()
	case quorum.Load:
		result = j.load()
	case quorum.Follow:
		j.d.Background.StopTheWorld(func(w *exec.World) { j.follow(w, job) })
	case quorum.Configure:
		j.d.sharing.reviewFiles()
		j.d.Background.StopTheWorld(func(w *exec.World) { j.d.sharing.configure(w, job) })
		j.d.sharing.reviewFiles()
	case quorum.Lead:
		j.leadAndPropose(job)
		return
	case quorum.Resign:
		j.d.Background.StopTheWorld(func(w *exec.World) { result = j.resign(w) })
	case quorum.Depose:
		j.d.Background.StopTheWorld(func(w *exec.World) { result = j.depose(w) })
	case quorum.Rescue:
		result.Err = j.rescue()
	default:
		panic(fmt.Sprintf("BUG: nobody performs a %T", job))
	}
	j.d.step(func(n *quorum.Node) { n.Done(result) })
}

func (j *jobs) withAllPartitions(f func(t *keyspace.Txn)) {
	j.d.Background.StopTheWorld(func(w *exec.World) { f(w.Tx) })
}

// begin makes the server a member without data. No client is served yet.
func (j *jobs) begin() {
	j.d.Background.StopTheWorld(func(w *exec.World) {
		j.d.barrier.install()
		j.stopServing(w)
		j.setHidden(true)
	})
}

// interrupt aborts an Apply job that is blocked.
func (j *jobs) interrupt() { j.d.Background.StopTheWorld(func(*exec.World) { j.detach() }) }

// setHidden blocks or unblocks access to the data by clients and saves.
func (j *jobs) setHidden(hidden bool) {
	j.d.barrier.setHidden(hidden)
	j.files.SetHidden(hidden)
	j.d.State.Set(state.Loading, hidden)
}

// stopServing makes the engine a replica.
func (j *jobs) stopServing(w *exec.World) {
	j.d.shards.StepDown(w)
	j.d.clients.setServing(w, false)
	j.replication.Step(w, repl.Membership.HideStream)
}

// detach stops applying committed effects. The caller has locked all partitions.
func (j *jobs) detach() {
	if j.stream != nil {
		j.stream.Stop()
	}
}

// loadFiles loads the server's RDB file or AOF. The server stays a replica meanwhile, so that no key expires without an
// effect in the feed.
func (j *jobs) loadFiles() error {
	err := j.d.Replaying(j.files.LoadFiles)
	j.d.Background.StopTheWorld(func(w *exec.World) { err = errors.Join(err, j.loaded(w, 0, persist.GroupState{})) })
	return err
}

func (j *jobs) load() (result quorum.Result) {
	d := j.d
	j.dropBuffer()
	j.d.Background.StopTheWorld(j.dropData)
	file, err := d.log.OpenSnapshot()
	if err != nil { // the old keys are only hidden so far, and may be the last copy
		return quorum.Result{Err: err}
	}
	defer file.Close()
	payload := file.Payload()
	state, err := j.files.Load(d.tasks.ctx, payload, file.Size, j.withAllPartitions)
	if closing := d.tasks.ctx.Err(); closing != nil {
		return quorum.Result{Err: closing}
	}
	// Read up to the checksum at the end, to tell a corrupt file from one that this release cannot load.
	if _, unread := io.Copy(io.Discard, payload); unread != nil {
		err = unread
	}
	if err == nil {
		j.d.Background.StopTheWorld(func(w *exec.World) { err = j.loaded(w, file.Offset, state) })
		d.Logf(logs.Notice, "Loaded the group's snapshot at offset %d.", file.Offset)
	}
	return quorum.Result{Snapshot: file.Snapshot, Err: err}
}

// dropData stops applying effects, hides the keys and forgets the replication history. It does not delete the keys.
func (j *jobs) dropData(w *exec.World) {
	j.detach()
	j.setHidden(true)
	j.replication.Step(w, func(m repl.Membership) {
		m.HideStream()
		m.DropHistory()
	})
}

// loaded records that the newly loaded data correspond to offset in the group's log.
func (j *jobs) loaded(w *exec.World, offset uint64, state persist.GroupState) error {
	j.d.Local.TakeChanged()
	j.d.Feed.Relay(state.DB, nil)
	j.d.barrier.setEnd(offset)
	return j.d.shards.Loaded(w, state.ShardRecord)
}

// position returns the replication position of the data, with group as its ID. Nothing may be appended meanwhile.
func (j *jobs) position(group string) repl.Position {
	return repl.Position{ID: group, Offset: int64(j.d.barrier.end()), DB: max(j.d.Feed.SnapshotPos(nil).DB, 0)}
}

func (j *jobs) follow(w *exec.World, job quorum.Follow) {
	d := j.d
	if d.tasks.ctx.Err() != nil { // interrupt may have run already
		return
	}
	d.barrier.setMode(following)
	if end := d.barrier.end(); end != job.Offset {
		panic(fmt.Sprintf("BUG: the feed ends at offset %d of the group, and the data at %d", end, job.Offset))
	}
	at := j.position(job.Group)
	j.replication.Step(w, func(m repl.Membership) { m.Follow(at) })
	j.stream = j.replication.Attach(session.Peer{Addr: "quorum:0", LocalAddr: "quorum:0", Kill: func() {}}, at.DB)
	d.sharing.noteUsers()
	j.setHidden(false)
}

var errUnfinishedUnit = errors.New("an entry ends within a command")

func (j *jobs) apply(job quorum.Apply) quorum.Result {
	j.d.Net.KeepAwake()
	if !job.Continues {
		j.dropBuffer()
	}
	var effects []byte
	apply := j.stream.Apply
	if len(job.Effects) == 1 && !job.Continues && !job.Unfinished {
		effects = job.Effects[0]
	} else {
		effects, apply = j.collect(job.Effects), j.stream.Drain
	}
	if job.Unfinished {
		return quorum.Result{Offset: j.d.barrier.end()}
	}
	defer j.dropBuffer()
	consumed, _, err := apply(effects[:j.samples.dueAfter(len(effects))])
	if err == nil && consumed < len(effects) {
		j.samples.compareIfDue()
		effects = effects[consumed:]
		consumed, _, err = apply(effects)
	}
	if err == nil && consumed < len(effects) {
		err = errUnfinishedUnit
	}
	if err != nil && !errors.Is(err, exec.ErrStopped) {
		j.d.Background.StopTheWorld(j.dropData)
	}
	return quorum.Result{Offset: j.d.barrier.end(), Err: err}
}

// collect appends parts to j.buffer. That is the only copy of a large unit, as the feed is on the leader: it grows in
// place, and then moves into the feed.
func (j *jobs) collect(parts [][]byte) []byte {
	for _, part := range parts {
		if size := len(j.buffer) + len(part); size > cap(j.buffer) {
			j.buffer = bigbuf.Grow(j.buffer, 2*size)
		}
		j.buffer = append(j.buffer, part...)
	}
	j.stream.Expect(len(j.buffer))
	j.stream.ExpectPiece(len(j.buffer))
	return j.buffer
}

func (j *jobs) dropBuffer() {
	bigbuf.Free(j.buffer[:0])
	j.buffer = nil
}

func (j *jobs) leadAndPropose(job quorum.Lead) {
	var tail *feed.Reader
	j.d.Background.StopTheWorld(func(w *exec.World) {
		j.lead(w, job)
		tail, j.tail = j.tail, nil
	})
	j.d.step(func(n *quorum.Node) {
		if invariant.Enabled {
			start := tail.Offset() + j.d.barrier.shift.Load()
			invariant.Assert(start == job.Offset, "member: a leadership's feed does not continue the log")
		}
		j.d.proposer.begin(tail, job.Term)
		n.Done(quorum.Result{})
	})
}

func (j *jobs) lead(w *exec.World, job quorum.Lead) {
	d := j.d
	if d.Durability.Grouped() {
		j.detach()
		j.openTail()
		d.State.EndPause() // a pause from before was not meant for this leadership
		d.barrier.lead()
	} else { // the server has been serving on its own
		j.files.StopAOF()
		d.barrier.lead()
		d.barrier.install()
	}
	j.replication.Step(w, func(m repl.Membership) { m.Lead(j.position(job.Group)) })
	d.sharing.noteUsers()
	d.clients.setServing(w, true)
	d.shards.Lead(w, job.Group, job.Term)
}

// openTail opens j.tail at the end of the feed, which retains later effects until they are proposed. The caller has
// locked all partitions.
func (j *jobs) openTail() {
	if j.tail != nil {
		j.tail.Close()
	}
	j.d.Feed.Reselect() // a follower may have begun with a snapshot that names no database
	j.tail, _ = j.d.Feed.Tail()
}

var errHalfScript = errors.New("a script was ended halfway")

// ranUpTo returns the result of a Resign or Depose job: the log offset that the data have reached, and an error if they
// have changes that the log lacks. The caller has locked all partitions.
func (j *jobs) ranUpTo() quorum.Result {
	result := quorum.Result{Offset: j.d.barrier.end()}
	if j.d.Local.Changed() {
		result.Err = errHalfScript
	}
	return result
}

func (j *jobs) resign(w *exec.World) quorum.Result {
	j.d.router.StopServing()
	j.d.clients.redirectBlocked(w)
	j.stopServing(w)
	j.d.barrier.resign()
	j.d.clients.dismiss(w)
	return j.ranUpTo()
}

func (j *jobs) depose(w *exec.World) quorum.Result {
	j.setHidden(true)
	j.d.clients.killAll(w)
	j.stopServing(w)
	j.d.barrier.depose()
	return j.ranUpTo()
}

func (j *jobs) rescue() error {
	path, err := j.files.Export(quorum.RescueFile, j.withAllPartitions)
	if err == nil {
		j.d.Logf(logs.Warning, "This member has lost its quorum directory and may have the last copy of the "+
			"data. Saved the data to %s. The file may include unacknowledged writes or a partially executed script.",
			path)
	}
	return err
}
