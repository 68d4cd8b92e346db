package fanout

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/module/search"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/logs"
)

// A temporary index is in use as long as any node uses it, replicas included. Queries reach all
// primaries, but writes to its documents, cursors and scripts reach only one node. So a primary
// whose own time is over asks all nodes for theirs. If all are over, the primary with the smallest
// ID drops the index everywhere. Clients go on meanwhile, so that takes two more steps:
//
//  1. It marks the index, here and then on all nodes, and asks for their times again.
//  2. It drops the index here, which decides the matter, and then on the other primaries. Each of them
//     drops it only if it has not been used since the mark.
//
// A node that sees a use after the mark settles the dispute itself, so a lost message does no harm. It
// passes the use on to all primaries. If they all still have the index, none can drop it any more.
// Otherwise the use has come too late: the node drops the index too, but deletes no document.

// expiryPause is the time until the next attempt, if an index is neither used nor dropped.
const expiryPause = time.Second

// Expire finds out, in the background, whether the other nodes have used these indexes. It drops
// those that nobody has. The caller holds a gate, and calls it again for as long as any is overdue.
func (s *Service) Expire(overdue []*search.Index) {
	if len(overdue) == 0 || s.expiring.Swap(true) {
		return
	}
	go func() {
		pause := time.Duration(0)
		for _, ix := range overdue {
			if !s.expire(ix) {
				pause = expiryPause
			}
		}
		clock.AfterFunc(clock.Real, pause, func() { s.expiring.Store(false) })
	}()
}

// expire reports whether ix is dropped, or has turned out to be in use.
func (s *Service) expire(ix *search.Index) (decided bool) {
	var me string
	var db int
	var answers []*answer
	s.withWorker(func() {
		me, db = s.view.Myself.ID, search.DatabaseOf(ix)
		answers = s.nodes(func(n *topology.Node) bool { return n.ID != me && s.counts(n) })
	})
	name := ix.Schema().Name
	s.askAll(answers, db, "FT._IDLE", name)
	holders, err := holdersOf(answers)
	if err != nil {
		s.warnOfExpiry(name, err)
		return false
	}
	if s.noteUse(ix, holders) {
		return true
	}
	precedes := func(a *answer) bool { return !a.node.Replica && a.node.ID < me }
	if slices.ContainsFunc(holders, precedes) {
		return false
	}
	return s.markAndDrop(ix, db, holders)
}

// markAndDrop is the rest of expire, for an index that all its holders have found idle.
func (s *Service) markAndDrop(ix *search.Index, db int, holders []*answer) (decided bool) {
	if !ix.Usage.Mark() {
		return false
	}
	name := ix.Schema().Name
	s.askAll(holders, db, "FT._IDLE", name, "MARK")
	holders, err := holdersOf(holders)
	if err != nil {
		s.warnOfExpiry(name, err)
		return false
	}
	if s.noteUse(ix, holders) {
		return true
	}
	s.withWorker(func() { decided = s.Drop(s.worker, ix, search.Marked) })
	if decided {
		primaries := slices.DeleteFunc(holders, func(a *answer) bool { return a.node.Replica })
		s.askAll(primaries, db, "FT.DROPMARKED", name) // a node that misses this finds the index idle itself
	}
	return decided
}

// noteUse reports whether one of the answers to FT._IDLE says that ix is in use, and records that use.
func (s *Service) noteUse(ix *search.Index, holders []*answer) bool {
	for _, a := range holders {
		if idle := a.reply.Int(); idle <= ix.Schema().Idle {
			ix.Usage.UsedElsewhere(clock.Millis(s.Engine.Clock) - max(idle, 0))
			return true
		}
	}
	return false
}

// Settle finds out, in the background, whether these indexes were used in time to keep them. The
// caller calls it again for as long as any is disputed. It does not wait for Expire, which a slow
// node may hold up.
func (s *Service) Settle(disputed []*search.Index) {
	for _, ix := range disputed {
		_, running := s.settling.LoadOrStore(ix, nil)
		if running {
			continue
		}
		go func() {
			s.settle(ix)
			clock.AfterFunc(clock.Real, expiryPause, func() { s.settling.Delete(ix) })
		}()
	}
}

// settle leaves ix disputed if a primary does not answer. A replica only passes the use on, because
// its primary decides for both.
func (s *Service) settle(ix *search.Index) {
	var db int
	var answers []*answer
	isReplica := false
	s.withWorker(func() {
		db, isReplica = search.DatabaseOf(ix), s.view.Myself.Replica
		answers = s.primaries(func(n *topology.Node) bool { return n != s.view.Myself && s.counts(n) })
	})
	s.askAll(answers, db, "FT._IDLE", ix.Schema().Name, "RESET")
	hasDropped := func(a *answer) bool {
		return a.failure() == nil && a.reply.Nil && !a.node.Slots.Empty() // one without slots may never have had it
	}
	if !isReplica && slices.ContainsFunc(answers, hasDropped) {
		s.withWorker(func() { s.Drop(s.worker, ix, search.Disputed) })
		return
	}
	if _, err := holdersOf(answers); err == nil {
		ix.Usage.Unmark()
	}
}

// holdersOf returns the answers to FT._IDLE of the nodes that have the index.
func holdersOf(answers []*answer) (holders []*answer, err error) {
	for _, a := range answers {
		foreign := a.reply.Err != nil && strings.HasPrefix(a.reply.Err.Error(), "ERR unknown command")
		switch {
		case foreign:
		case a.failure() != nil:
			return nil, a.failure()
		case !a.reply.Nil:
			holders = append(holders, a)
		}
	}
	return holders, nil
}

// warnOfExpiry logs at most a line a minute. Only the goroutine of Expire calls it.
func (s *Service) warnOfExpiry(name string, err error) {
	now := clock.Real.Mono()
	if now < s.quietUntil || s.ctx.Err() != nil {
		return
	}
	s.quietUntil = now + int64(time.Minute)
	s.Engine.Logf(logs.Warning, "Keeping the temporary search index %q, because another node may use it: %v", name, err)
}

// askAll sends a command as primaryuser, and waits for the answers. The caller holds no gate.
func (s *Service) askAll(answers []*answer, db int, words ...string) {
	ctx, cancel := context.WithTimeout(s.ctx, s.timeout())
	defer cancel()
	request := resp.AppendCommand(nil, words...)
	var asking sync.WaitGroup
	for _, a := range answers {
		asking.Go(func() { a.reply, a.err = s.links.do(ctx, destination{addr: s.addrOf(a.node), db: db}, request) })
	}
	asking.Wait()
}
