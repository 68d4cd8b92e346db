package quorumcmd

import (
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl"
)

// membership is a group as it is presented to Sentinel and cluster clients: one primary and its replicas.
type membership struct {
	member.Status
	primary  quorum.MemberStatus
	replicas []quorum.MemberStatus
}

func (h handlers) membership() membership {
	status, _ := h.Group().Status() // only a member has these commands
	return newMembership(status)
}

// newMembership describes a group. Without a leader, this member stands in for the primary. A connection to its port
// waits for the next leader, which serves a client better than an error would.
func newMembership(status member.Status) membership {
	r := membership{Status: status}
	r.primary.Addr = r.Leader
	if r.Leader.IsZero() {
		r.primary.Addr = r.Self.Addr
	}
	for _, m := range r.Members {
		if m.Addr == r.primary.Addr {
			r.primary = m
		} else {
			r.replicas = append(r.replicas, m)
		}
	}
	return r
}

func (r membership) primaryAddr() repl.Addr {
	return repl.Addr{Host: r.primary.Addr.Host, Port: r.primary.Addr.Port}
}
