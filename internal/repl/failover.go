package repl

import (
	"slices"
	"strings"
	"time"
)

// FAILOVER swaps the roles of a primary and one of its replicas (https://valkey.io/commands/failover/):
//
//  1. The primary holds writes back, and waits until the target has acknowledged the end of the stream.
//  2. It becomes a replica of the target, and adds the word FAILOVER to its PSYNC.
//  3. That word makes the target promote itself. Its history branches off at the old primary's offset, so it answers
//     with a partial sync.
//
// If the target refuses, or the operator aborts, the old primary promotes itself again.

// FailoverState is how far a planned failover has come.
type FailoverState uint8

// The states of a failover.
const (
	NoFailover     FailoverState = iota
	WaitingForSync               // writes wait until a replica has caught up
	HandingOver                  // the node is a replica, and asks its target to take over
)

var failoverStateNames = [...]string{"no-failover", "waiting-for-sync", "failover-in-progress"}

// String returns the name that INFO shows.
func (s FailoverState) String() string { return failoverStateNames[s] }

// FailoverRequest is a FAILOVER command.
type FailoverRequest struct {
	Target  *Addr         // nil for the first replica that catches up
	Timeout time.Duration // 0 waits for ever
	Force   bool          // hand over at the timeout, even if the target lags
}

type failover struct {
	state   FailoverState
	request FailoverRequest
	began   time.Duration
	fence   int64 // a replica that acknowledges this offset has caught up
	end     int64 // where the stream ended when the fence was set
}

// Failover starts to hand the role of the primary to a replica.
func (n *Node) Failover(req FailoverRequest) error {
	switch {
	case n.failover.state != NoFailover:
		return Error("ERR FAILOVER already in progress.")
	case n.IsReplica():
		return Error("ERR FAILOVER is not valid when server is a replica.")
	case n.Primary.countReplicas() == 0:
		return Error("ERR FAILOVER requires connected replicas.")
	case req.Force && (req.Timeout == 0 || req.Target == nil):
		return Error("ERR FAILOVER with force option requires both a timeout and target HOST and IP.")
	case req.Target == nil:
		n.core.noticef("FAILOVER requested to any replica.")
	case !slices.ContainsFunc(n.Primary.peers, req.targets):
		return Error("ERR FAILOVER target HOST and PORT is not a replica.")
	case n.successor(req, 0) == nil:
		return Error("ERR FAILOVER target replica is not online.")
	default:
		n.core.noticef("FAILOVER requested to %s.", req.Target)
	}
	n.failover = failover{state: WaitingForSync, request: req, began: n.core.at.Now, fence: n.core.at.End}
	if n.successor(req, n.core.at.End) == nil {
		n.failover.fence = n.fence()
	}
	n.failover.end = n.core.at.End
	return nil
}

func (req FailoverRequest) targets(r *peer) bool {
	canTakeOver := r.options.Addr.Port != 0 && !r.options.Archiver
	return canTakeOver && (req.Target == nil || req.Target.equal(r.options.Addr))
}

// successor returns an online target that has acknowledged offset, or nil.
func (n *Node) successor(req FailoverRequest, offset int64) *peer {
	for _, r := range n.Primary.peers {
		if req.targets(r) && r.acknowledges() && r.acked >= offset {
			return r
		}
	}
	return nil
}

// fence requests final acknowledgements as writes are paused. It returns an offset that only a replica with all writes
// can acknowledge.
//
// Valkey answers GETACK with the offset before that command, which a periodic
// acknowledgement could report too. A target that took over then would lack the GETACK,
// and the old primary would need a full sync. So the answer to a second GETACK counts.
// That leaves only the rare case that the link stalls between the two.
func (n *Node) fence() int64 {
	if n.IsReplica() {
		return n.core.at.End
	}
	n.core.append(getAckCommand + getAckCommand)
	return n.core.at.End - int64(len(getAckCommand))
}

// advanceFailover hands over once a target has caught up, or the time is over.
func (n *Node) advanceFailover() {
	f := &n.failover
	if f.state != WaitingForSync {
		return
	}
	if n.core.at.End > f.end { // FAILOVER was part of a transaction, whose writes came after it
		f.fence = n.fence()
		f.end = n.core.at.End
	}
	switch r := n.successor(f.request, f.fence); {
	case r != nil && r.everAcked:
		n.core.noticef("Failover target %s is synced, failing over.", r.name())
		n.handOver(r.options.Addr)
	case f.request.Timeout == 0 || n.core.since(f.began) < f.request.Timeout: // keep waiting
	case f.request.Force:
		n.core.noticef("FAILOVER to %s time out exceeded, failing over.", f.request.Target)
		n.handOver(*f.request.Target)
	default:
		n.abortFailover("Replica never caught up before timeout")
	}
}

// handOver makes the node a replica of target, whose PSYNC asks that server to take over.
func (n *Node) handOver(target Addr) {
	n.failover.state = HandingOver
	n.failover.request.Target = &target
	n.Replica.follow(target)
	n.Replica.handover = func(accepted bool) {
		if !accepted {
			n.abortFailover("Failover target rejected psync request")
		}
		n.failover = failover{}
	}
}

// AbortFailover is FAILOVER ABORT.
func (n *Node) AbortFailover() error {
	if n.failover.state == NoFailover {
		return Error("ERR No failover in progress.")
	}
	n.abortFailover("Failover manually aborted")
	return nil
}

func (n *Node) abortFailover(reason string) {
	target := "any replica"
	if t := n.failover.request.Target; t != nil {
		target = t.String()
	}
	n.core.noticef("FAILOVER to %s aborted: %s", target, reason)
	if n.failover.state == HandingOver {
		n.promote()
	}
	n.failover = failover{}
}

// takeOver is the target's side of a failover. id and offset are the old primary's position.
//
// The request does not say whether the failover is forced, so a target that merely lags
// has to accept. But one that has restarted may have lost writes that it had acknowledged.
// If it took over, the old primary would copy it and lose them too.
func (n *Node) takeOver(id string, offset int64) error {
	h := &n.core.history
	n.core.noticef("Failover request received for replid %s.", printable(id))
	branchedFromIt := h.PreviousID != "" && strings.EqualFold(id, h.PreviousID)
	repeated := branchedFromIt && (offset <= h.BranchedAt || n.tookOverAs == h.ID)
	switch {
	case !n.IsReplica() && repeated:
		// Our first answer was lost. An error would now leave two primaries.
	case !n.IsReplica():
		return Error("ERR PSYNC FAILOVER can't be sent to a master.")
	case !strings.EqualFold(id, h.ID):
		return Error("ERR PSYNC FAILOVER replid must match my replid.")
	case offset > n.core.at.End && !n.Replica.everUp:
		n.core.warnf("Refusing the failover: this replica lacks %d bytes of the stream "+
			"and has not been connected to its primary.", offset-n.core.at.End)
		return Error("ERR PSYNC FAILOVER can't be sent to a replica that has lost part of the stream.")
	default:
		n.promote()
		n.tookOverAs = h.ID
		n.core.noticef("PRIMARY MODE enabled (failover request from the old primary)")
	}
	return nil
}
