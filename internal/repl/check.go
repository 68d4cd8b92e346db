package repl

import (
	"errors"
	"fmt"
)

// Check returns the first invariant that the node breaks, or nil. Any such error is a bug. A driver
// may call it after each event.
func (n *Node) Check() error {
	if err := n.core.checkHistory(n.IsReplica()); err != nil {
		return err
	}
	for _, r := range n.Primary.peers {
		if err := r.check(&n.core); err != nil {
			return fmt.Errorf("peer %d: %w", r.id, err)
		}
	}
	if state := n.failover.state; state != NoFailover && n.IsReplica() != (state == HandingOver) {
		return fmt.Errorf("the role does not fit %s", state)
	}
	return n.Replica.attempt.check(n.Replica.state, &n.core.history)
}

func (c *core) checkHistory(isReplica bool) error {
	h := &c.history
	switch {
	case !isReplica && h.ID != c.ownID:
		return errors.New("a primary has a history that another node may append to")
	case h.PreviousID == h.ID:
		return errors.New("a history has branched from itself")
	case h.Shared && max(h.BranchedAt, h.first) > c.at.End:
		return errors.New("the stream has shrunk, so an offset names two states")
	}
	return nil
}

func (r *peer) check(c *core) error {
	switch {
	case r.history == "":
		if r.streaming {
			return errors.New("it gets a stream that nobody keeps")
		}
	case r.history != c.history.ID:
		return errors.New("it gets the bytes of one history under the name of another")
	case !c.history.Shared:
		return errors.New("it follows a stream that does not count every write")
	case max(r.acked, r.durable) > c.at.End:
		return errors.New("it counts for writes that are yet to come")
	}
	return nil
}

func (a *attempt) check(state LinkState, h *History) error {
	wantsLink := state != NoPrimary && state != Retrying
	switch {
	case wantsLink != (a.main.link != 0):
		return fmt.Errorf("the state %s has the link %d", state, a.main.link)
	case state == Connected && !h.Shared:
		return errors.New("a replica applies the stream to data of no history")
	case a.loading != 0 && state != Syncing:
		return fmt.Errorf("a snapshot loads in the state %s", state)
	}
	return nil
}
