package exec

import (
	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
)

// This file finds the databases that a request may add data to, and has the Evictor make room in each.

// MakeRoom implements admission.Worker. Notifications about evicted keys are delivered before the reply.
func (w *worker) MakeRoom(r *admission.Request) (enough bool, wait *command.Wait) {
	s := r.Session
	_, queued := s.Multi.Queued()
	switch {
	case !w.engine.Keyspace.Split():
		enough, wait = w.makeRoomIn(s.DB, needOf(r, queued))
	case r.Queue() != nil && r.Queue().Control:
		enough, wait = w.makeRoomForEach(s)
	case !s.Queues(r.Spec):
		enough, wait = w.makeRoomIn(w.targetOf(r.Spec, r.Argv, s.DB), needOf(r, queued))
	case s.Multi.Queue.Control: // the earlier commands may be for other databases
		enough, wait = w.makeRoomIn(w.targetOf(r.Spec, r.Argv, s.Multi.DB), needOf(r, 0))
	default:
		enough, wait = w.makeRoomIn(w.targetOf(r.Spec, r.Argv, s.Multi.DB), needOf(r, queued))
	}
	w.messages.mailbox.deliver()
	return enough, wait
}

// makeRoomIn leaves db selected, so that a refusal can name its limit.
func (w *worker) makeRoomIn(db int, need int64) (enough bool, wait *command.Wait) {
	w.tx.Select(db)
	return w.engine.Evictor.Evict(&w.frame.ctx, w.sampler, need, w.users.inTurn())
}

// makeRoomForEach is MakeRoom for a transaction that may select other databases.
func (w *worker) makeRoomForEach(s *session.Session) (enough bool, wait *command.Wait) {
	db, sizes := s.DB, map[int]int{}
	for _, q := range s.Multi.Queue.Commands {
		if next, selects := selectedBy(q, w.engine.Keyspace.Databases()); selects {
			db = next
		} else if mayStore(q.Spec) {
			sizes[w.targetOf(q.Spec, q.Argv, db)] += lengthOf(q.Argv)
		}
	}
	if len(sizes) == 0 {
		sizes[s.DB] = 0
	}
	for db, size := range sizes {
		enough, wait = w.makeRoomIn(db, largeOnly(size))
		if !enough {
			break
		}
	}
	return enough, wait
}

// targetOf returns the database that a command line adds data to, if it runs in db.
func (w *worker) targetOf(spec *command.Spec, argv [][]byte, db int) int {
	if spec.Categories&command.CatKeyspace == 0 {
		return db
	}
	return w.engine.ACL.Target(&acl.Request{Spec: spec, Argv: argv, DB: db})
}

func mayStore(spec *command.Spec) bool {
	return spec.Is(command.DenyOOM) || spec.RunsScript() && !spec.Is(command.ReadOnly)
}

// needOf returns the size of a large request that may store its arguments, or else 0. As in Valkey, the bytes that a
// transaction has queued count too.
func needOf(r *admission.Request, queued int) int64 {
	if !r.Any(command.DenyOOM) && !mayStore(r.Spec) {
		return 0
	}
	return largeOnly(queued + lengthOf(r.Argv))
}

func lengthOf(argv [][]byte) (size int) {
	for _, arg := range argv {
		size += len(arg)
	}
	return size
}

func largeOnly(size int) int64 {
	if size <= largeInput {
		return 0
	}
	return int64(size)
}
