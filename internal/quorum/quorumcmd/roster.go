package quorumcmd

import (
	"crypto/sha1"
	"encoding/hex"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl"
)

// roster is a group as Sentinel and cluster clients are told: one primary, and its replicas.
type roster struct {
	member.Status
	primary  quorum.MemberStatus
	replicas []quorum.MemberStatus
}

func (h handlers) roster() roster {
	status, _ := h.Group().Status() // only a member has these commands
	return newRoster(status)
}

// newRoster describes a group. Without a leader, this member stands in for the primary. A connection to its port waits
// for the next leader, which serves a client better than an error would.
func newRoster(status member.Status) roster {
	r := roster{Status: status}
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

func (r roster) primaryAddr() repl.Addr {
	return repl.Addr{Host: r.primary.Addr.Host, Port: r.primary.Addr.Port}
}

// nodeID returns the 40 hex digits by which clients know the member at an address. A member keeps them even if it loses
// its disk, and with that its identity in the group.
func nodeID(addr quorum.Addr) string { return digest("member " + addr.Client()) }

func digest(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}
