package searchcmd

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/exec"
	"sigrun/internal/module/search"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
)

// A temporary index is in use as long as any node uses it, replicas included. Queries reach all primaries, but writes
// to its documents, cursors and scripts reach only one node. So a primary on which the index has timed out asks all
// nodes for their idle times. If it has timed out everywhere, the primary with the smallest ID drops it on all nodes.
// Clients keep running meanwhile, so that takes two more steps:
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

// expireAll finds out, in the background, whether the other nodes have used these indexes. It drops those that nobody
// has. The caller holds a worker lock, and calls it again for as long as any is overdue.
func (e *expirer) expireAll(overdue []*search.Index) {
	if len(overdue) == 0 || e.expiring.Swap(true) {
		return
	}
	go func() {
		pause := time.Duration(0)
		for _, ix := range overdue {
			if !e.expire(ix) {
				pause = expiryPause
			}
		}
		clock.AfterFunc(clock.Real, pause, func() { e.expiring.Store(false) })
	}()
}

// inquiry holds the index and the cluster nodes for one round of FT._IDLE requests.
type inquiry struct {
	ix     *search.Index
	name   string
	db     int
	me     *topology.Node
	others []*topology.Node
}

// newInquiry looks at the cluster as it is now. It reports false if the server is closing.
func (e *expirer) newInquiry(ix *search.Index) (q inquiry, ok bool) {
	q = inquiry{ix: ix, name: ix.Schema().Name}
	cluster := e.env.Fanout()
	cluster.Background.Do(func(*keyspace.Txn) {
		q.db = ix.DB()
		q.me, q.others = cluster.Nodes()
	})
	return q, q.me != nil
}

// expire tries to drop the overdue index ix across the cluster. It reports whether ix was dropped or turned out to be
// in use.
func (e *expirer) expire(ix *search.Index) (decided bool) {
	q, ok := e.newInquiry(ix)
	if !ok {
		return false
	}
	holders, inUse, ok := e.askForUse(q, q.others, "FT._IDLE", q.name)
	if !ok || inUse {
		return inUse
	}
	precedes := func(n *topology.Node) bool { return !n.Replica && n.ID < q.me.ID }
	if slices.ContainsFunc(holders, precedes) { // the primary with the smallest ID does the dropping
		return false
	}
	return e.markAndDrop(q, holders)
}

// markAndDrop marks an idle index on all nodes that hold it, and drops it if it is still unused. It reports whether the
// index was dropped or turned out to be in use.
func (e *expirer) markAndDrop(q inquiry, holders []*topology.Node) (decided bool) {
	if !q.ix.Usage.Mark() {
		return false
	}
	holders, inUse, ok := e.askForUse(q, holders, "FT._IDLE", q.name, "MARK")
	if !ok || inUse {
		return inUse
	}
	cluster := e.env.Fanout()
	cluster.Background.StopTheWorld(func(w *exec.World) { decided = e.drop(w, q.ix, search.Marked) })
	if decided {
		// A node that misses this finds the index idle itself.
		cluster.Ask(primariesOf(holders), q.db, "FT.DROPMARKED", q.name)
	}
	return decided
}

// askForUse sends a form of FT._IDLE to nodes, and returns those that have the index. If one of them has used it
// lately, that use is recorded here. ok is false, after a warning, if a node does not answer.
func (e *expirer) askForUse(
	q inquiry, nodes []*topology.Node, words ...string,
) (holders []*topology.Node, inUse, ok bool) {
	answers, err := fromHolders(e.env.Fanout().Ask(nodes, q.db, words...))
	if err != nil {
		e.warn(q.name, err)
		return nil, false, false
	}
	for _, a := range answers {
		if idle := a.Reply.Int(); idle <= q.ix.Schema().Idle {
			q.ix.Usage.UsedElsewhere(clock.Millis(e.env.Clock).AddMillis(-max(idle, 0)))
			return nil, true, true
		}
		holders = append(holders, a.Node)
	}
	return holders, false, true
}

// settleAll finds out, in the background, whether these indexes were used in time to keep them. The caller calls it
// again for as long as any is disputed. It does not wait for expireAll, which a slow node may hold up.
func (e *expirer) settleAll(disputed []*search.Index) {
	for _, ix := range disputed {
		_, running := e.settling.LoadOrStore(ix, nil)
		if running {
			continue
		}
		go func() {
			e.settle(ix)
			clock.AfterFunc(clock.Real, expiryPause, func() { e.settling.Delete(ix) })
		}()
	}
}

// settle tells the other primaries that ix was used after it was marked for expiry. It drops ix if one of them already
// has, and clears the mark if all answer. Otherwise ix stays disputed. A replica never drops ix, because its primary
// decides for both.
func (e *expirer) settle(ix *search.Index) {
	q, ok := e.newInquiry(ix)
	if !ok {
		return
	}
	cluster := e.env.Fanout()
	answers := cluster.Ask(primariesOf(q.others), q.db, "FT._IDLE", q.name, "RESET")
	hasDropped := func(a fanout.Answer) bool {
		return a.Err == nil && a.Reply.Nil && !a.Node.Slots.Empty() // a node without slots may never have had ix
	}
	if !q.me.Replica && slices.ContainsFunc(answers, hasDropped) {
		cluster.Background.StopTheWorld(func(w *exec.World) { e.drop(w, ix, search.Disputed) })
		return
	}
	if _, err := fromHolders(answers); err == nil {
		ix.Usage.Unmark()
	}
}

func primariesOf(nodes []*topology.Node) []*topology.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *topology.Node) bool { return n.Replica })
}

// fromHolders returns the answers to FT._IDLE of the nodes that have the index. A node without the search module cannot
// have it. Any other failure is an error, because that node may be using the index.
func fromHolders(answers []fanout.Answer) (held []fanout.Answer, err error) {
	for _, a := range answers {
		lacksSearch := a.Reply.Err != nil && strings.HasPrefix(a.Reply.Err.Error(), "ERR unknown command")
		switch {
		case lacksSearch:
		case a.Err != nil:
			return nil, a.Err
		case !a.Reply.Nil:
			held = append(held, a)
		}
	}
	return held, nil
}

// warn logs at most a line a minute. Only the goroutine of expireAll calls it.
func (e *expirer) warn(name string, err error) {
	now := clock.Real.Mono()
	if now < e.quietUntil || e.env.Fanout().Closed() {
		return
	}
	e.quietUntil = now.Add(time.Minute)
	e.env.Logf(logs.Warning, "Keeping the temporary search index %q, because another node may use it: %v", name, err)
}
