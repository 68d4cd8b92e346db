package session

import (
	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// Transaction is the MULTI and WATCH state of a session. Package exec runs the transaction.
type Transaction struct {
	Queue *Queue            // nil outside of MULTI
	Watch *keyspace.Watcher // nil without WATCH
	DB    int               // in MULTI: the database that the next queued command will run in
	Used  bool              // the session has called MULTI or WATCH at least once
}

// Watcher returns s.Multi.Watch, and creates it if needed. The caller is about to watch a key.
func (s *Session) Watcher() *keyspace.Watcher {
	t := &s.Multi
	if t.Watch == nil {
		t.Watch, t.Used = new(keyspace.Watcher), true
		if s.Conn != nil {
			t.Watch.CountIn(&s.loopSessions().watching)
		}
	}
	return t.Watch
}

// Queues reports whether s is between MULTI and EXEC, and queues the command instead of running it.
func (s *Session) Queues(spec *command.Spec) bool {
	return s.Is(InMulti) && !spec.Is(command.NotQueued)
}

// ACLContext returns the context that ACL LOG shows for a request of s.
func (s *Session) ACLContext() acl.Context {
	if s.Is(InMulti) {
		return acl.InTransaction
	}
	return acl.TopLevel
}

// WatchChanged reports whether a watched key may have changed.
func (t *Transaction) WatchChanged() bool { return t.Watch != nil && t.Watch.MayHaveChanged() }

// Watched is the number of watched keys. It is 0 once one of them has changed.
func (t *Transaction) Watched() int {
	if t.Watch == nil || t.Watch.KeyHasChanged() {
		return 0
	}
	return t.Watch.Len()
}

// Queued returns the number of queued commands and the bytes of their arguments. As in
// Valkey, the number is -1 for a session that never called MULTI or WATCH.
func (t *Transaction) Queued() (n, bytes int) {
	switch {
	case t.Queue != nil:
		return len(t.Queue.Commands), t.Queue.bytes
	case t.Used:
		return 0, 0
	}
	return -1, 0
}

// memory returns the bytes used by the queued commands and the watched keys.
func (t *Transaction) memory() (n int) {
	if q := t.Queue; q != nil {
		n += q.bytes + q.args*ArgOverhead + cap(q.Commands)*queuedOverhead
	}
	if t.Watch != nil {
		n += t.Watch.Memory()
	}
	return n
}

const (
	// ArgOverhead is what a copied argument takes besides its content, in bytes.
	ArgOverhead = 24
	// queuedOverhead is the memory that a queued command takes besides its arguments, in bytes.
	queuedOverhead = 32
)

// Queue is the commands between MULTI and EXEC.
type Queue struct {
	Commands []Queued
	Flags    command.Flag  // the flags that at least one of the commands has
	NeedsAll *command.Spec // the last command other than a script that needs all partitions, or nil
	Scripts  bool          // a command runs a script
	Control  bool          // a command is neither a read nor a write, like SELECT
	Aborted  bool          // a command was refused, so EXEC will fail

	bytes, args int
	longest     int              // the most bytes of one command
	held        []*bigbuf.Shared // references that keep the large arguments alive
	text        arena[byte]      // storage for the bytes of the small arguments
	words       arena[[]byte]    // storage for the Queued.Argv slices
}

// Bytes returns the total length of the queued arguments.
func (q *Queue) Bytes() int { return q.bytes }

// Growth returns about how much memory it takes to store the arguments. The data takes the place of the queue, so
// that is their overhead, and a copy of one command.
func (q *Queue) Growth() int { return q.args*ArgOverhead + q.longest }

// Done frees command i, so that its memory can serve for the data of later ones. Those before it must be done.
func (q *Queue) Done(i int) {
	for range q.Commands[i].large {
		q.held[0].Release()
		q.held = q.held[1:]
	}
	q.Commands[i] = Queued{}
}

// arena hands out the parts of one buffer. When that is used up, it allocates each slice separately.
type arena[t any] struct {
	buf   []t
	taken int // elements since the last reset; may exceed the buffer
}

func (a *arena[t]) take(n int) []t {
	from := a.taken
	a.taken += n
	if a.taken > len(a.buf) {
		return make([]t, n)
	}
	return a.buf[from:a.taken:a.taken]
}

// reset returns an empty arena with enough capacity for all that was taken from a. It may reuse a's buffer.
func (a *arena[t]) reset() arena[t] {
	if a.taken > len(a.buf) {
		return arena[t]{buf: make([]t, a.taken)}
	}
	clear(a.buf[:a.taken])
	return arena[t]{buf: a.buf}
}

// Queued is a command in a Queue.
type Queued struct {
	Spec *command.Spec
	Argv [][]byte // owned by the queue

	large int // how many of Queue.held are its own
}

// largeArg is the size in bytes from which a queued argument stays off the Go heap.
const largeArg = bigbuf.Min / 2

// Add appends a copy of a command line. Large arguments that lie in space are pinned instead.
func (q *Queue) Add(space *offheap.Space, spec *command.Spec, argv [][]byte) {
	size, held, before := 0, len(q.held), q.bytes
	for _, a := range argv {
		q.bytes += len(a)
		if len(a) < largeArg {
			size += len(a)
		}
	}
	buf, args := q.text.take(size)[:0], q.words.take(len(argv))
	for i, a := range argv {
		if len(a) >= largeArg {
			s := bigbuf.Keep(space, a)
			args[i], q.held = s.Bytes()[:len(a):len(a)], append(q.held, s)
			continue
		}
		from := len(buf)
		buf = append(buf, a...)
		args[i] = buf[from:len(buf):len(buf)]
	}
	q.Commands = append(q.Commands, Queued{spec, args, len(q.held) - held})
	q.args, q.longest = q.args+len(argv), max(q.longest, q.bytes-before)
	q.Flags |= spec.Flags
	q.Control = q.Control || !spec.Any(command.ReadOnly|command.Write)
	if spec.RunsScript() {
		q.Scripts = true
	} else if spec.NeedsAllWhenNested(argv) {
		q.NeedsAll = spec
	}
}

// Abort drops the commands and makes EXEC fail. Call Abort or Recycle before discarding a Queue, to release its large
// arguments.
func (q *Queue) Abort() {
	for _, s := range q.held {
		s.Release()
	}
	*q = Queue{Aborted: true}
}

// The largest transaction whose memory is reused: the bytes and the number of its arguments.
const (
	recycledBytes = 4 << 10
	recycledArgs  = 128
)

// Recycle empties q for another transaction, of any session. The queued commands become invalid.
func (q *Queue) Recycle() {
	var next Queue
	if q.bytes <= recycledBytes && q.args <= recycledArgs {
		clear(q.Commands)
		next = Queue{Commands: q.Commands[:0], text: q.text.reset(), words: q.words.reset()}
	}
	q.Abort()
	*q = next
}
