package fanout

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// answer is one node's reply, or the error that prevented a reply.
type answer struct {
	node  *topology.Node
	own   bool // the answer is computed locally
	reply client.Reply
	err   error
}

// failure returns the error for the client, or nil.
func (a *answer) failure() error {
	switch {
	case errors.Is(a.err, context.DeadlineExceeded):
		return command.ReplyError("CLUSTERDOWN Node " + a.node.ID + " did not answer within cluster-node-timeout")
	case a.err != nil:
		return command.ReplyError(fmt.Sprintf("CLUSTERDOWN Node %s did not answer: %v", a.node.ID, a.err))
	case a.reply.Err == nil:
		return nil
	case a.own:
		return command.ReplyError(a.reply.Err.Error())
	}
	return command.ReplyError(fmt.Sprintf("%v (on node %s)", a.reply.Err, a.node.ID))
}

func (a *answer) hasNoSlots() bool {
	return a.reply.Err != nil && a.reply.Err.Error() == errNoSlots.Error()
}

// record runs a handler locally, and stores its reply in a instead of sending it to the client.
func (a *answer) record(c *command.Ctx, run command.Handler) {
	out := c.W
	scratch := resp.Writer{Proto3: out.Proto3}
	c.W = &scratch
	defer func() { c.W = out }()
	if err := run(c); err != nil {
		a.reply.Err = err
		return
	}

	const maxBuffer = 64 << 10
	in := bufio.NewReaderSize(bytes.NewReader(scratch.Buf), min(len(scratch.Buf), maxBuffer))
	a.reply, a.err = client.ReadReply(in)
}

// round is one request to each node, or the backoff between two such attempts. The client blocks until it is over.
type round struct {
	pending atomic.Int32    // answers that have yet to arrive
	cancel  func()          // cancels the outstanding requests
	last    event.Signal    // fires when the last answer has arrived
	over    event.Event     // fires with last, or at the end of the backoff
	resume  command.Handler // runs on the client's loop when nothing is pending
}

// roundOf returns the round that c has waited for, or nil.
func roundOf(c *command.Ctx) (r *round) {
	if c.Resumed != nil {
		r, _ = c.Resumed.Job.(*round)
	}
	return r
}

// mustAnswer reports whether n owns slots or is reachable. An unreachable node without slots may be gone for good.
func (s *Service) mustAnswer(n *topology.Node) bool { return !n.Slots.Empty() || s.Reachable(n.ID) }

// primaries returns an empty answer for each primary that is wanted, in the order of their IDs.
func (s *Service) primaries(wanted func(*topology.Node) bool) []*answer {
	return s.nodes(func(n *topology.Node) bool { return !n.Replica && wanted(n) })
}

// nodes returns an empty answer for each node that is wanted, in the order of their IDs.
func (s *Service) nodes(wanted func(*topology.Node) bool) (all []*answer) {
	for _, id := range slices.Sorted(maps.Keys(s.view.Nodes)) {
		if n := s.view.Nodes[id]; wanted(n) {
			all = append(all, &answer{node: n})
		}
	}
	return all
}

func (s *Service) addrOf(n *topology.Node) string {
	return n.DialAddr(s.Config.Bool(config.TLSReplication))
}

// actingFor returns the state that a connection needs to act for the client of c.
func actingFor(c *command.Ctx) destination {
	from := exec.SessionOf(c)
	return destination{
		forClient: true, user: from.User().Name(), db: from.DB,
		resp3: c.W.Proto3, valkey: c.Caller.WantsValkeyReplies(),
	}
}

// send sends a request to the other nodes for the client of c, and does not wait.
func (s *Service) send(c *command.Ctx, request request, answers []*answer, timeout time.Duration) *round {
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	r := &round{cancel: cancel}
	r.over = r.last.Next()
	r.pending.Store(1) // so that an early answer cannot end the round while we still send
	defer r.arrived()

	as, isChange := actingFor(c), c.Spec.Is(command.Write)
	for _, a := range answers {
		if a.own {
			continue
		}
		to := as
		to.addr = s.addrOf(a.node)
		r.pending.Add(1)
		go func() {
			if isChange {
				a.err = s.awaitCommit(ctx)
			}
			if a.err == nil {
				a.reply, a.err = s.links.do(ctx, to, request)
			}
			r.arrived()
		}()
	}
	return r
}

// arrived counts an answer. The last one wakes the client.
func (r *round) arrived() {
	if r.pending.Add(-1) == 0 {
		r.cancel()
		r.last.Fire()
	}
}

// await blocks the client until the round is over, and then runs resume. gone, unless nil, is called
// if the client stops waiting.
func (r *round) await(c *command.Ctx, gone func(), resume command.Handler) error {
	r.resume = resume
	wait := &command.Wait{
		Reason: command.ForResult, Until: r.over, Job: r, Ended: gone,
		Timeout: command.TimeoutError(0, "UNBLOCKED Not all nodes have answered"),
	}
	switch {
	case c.Spec.Is(command.Write): // this node has made its change, so the request cannot start again
		wait.Reason, wait.Then = command.ForRemote, resume
	case !c.Spec.Is(command.ReadOnly): // EXEC
		wait.Reason = command.ForShards
	}
	return wait
}
