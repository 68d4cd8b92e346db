package quorum

import (
	"encoding/binary"
	"time"
)

// A leader that is cut off from the others may have a successor without knowing it, and its reads would then be stale.
// Asking a majority after each read is safe, but costs a round trip. The library's own lease relies on followers that
// refuse to vote for a while, and a follower that has restarted votes at once.
//
// So it is the new leader that waits. A leader may answer reads on its own for leaseTime, counted from when it asked a
// majority to confirm it. A new leader serves nobody for leaseWait after its election. At least one of its voters is in
// that majority, and confirmed the old leader before it voted, so the old lease has run out by then.

// All members must agree on these times. Their difference allows for clocks that run up to 9 % fast or slow.
const (
	leaseTime = 250 * time.Millisecond
	leaseWait = 300 * time.Millisecond
)

// lease is the leader's right to answer reads without contacting a majority.
type lease struct {
	n       *Node
	until   time.Duration
	dropped bool // the lease is given up for the rest of the term
}

// renew asks the followers to confirm the leader. The request carries the time at which the lease would end.
func (l *lease) renew() {
	if !l.dropped {
		l.n.raft.node.ReadIndex(binary.LittleEndian.AppendUint64(nil, uint64(l.n.now+leaseTime)))
	}
}

// confirmed extends the lease after a majority has confirmed a ReadIndex request. request holds the new end time.
func (l *lease) confirmed(request []byte) {
	until := time.Duration(binary.LittleEndian.Uint64(request))
	if !l.dropped && until > l.until {
		l.until = until
		l.n.do(SetLease{until})
	}
}

func (l *lease) drop() {
	if !l.dropped {
		l.dropped = true
		l.n.do(SetLease{0})
	}
}
