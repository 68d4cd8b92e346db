package quorumcmd

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"sigrun/internal/net/resp"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/repl"
)

// watched is the group as a Sentinel would see it. Each member is a Sentinel too.
type watched struct {
	membership
	name    string // quorum-name
	timeout int64  // quorum-timeout, in milliseconds
	public  bool   // the client has asked at a port that leads to the leader
}

// fields describes an instance as alternating names and values. Some clients require every field that Sentinel sends.
type fields []any

func (f fields) write(w *resp.Writer) {
	w.Map(len(f) / 2)
	for _, word := range f {
		w.BulkString(fmt.Sprint(word))
	}
}

func (g watched) majority() int { return g.Voters/2 + 1 }

// others returns all members but this one.
func (g watched) others() []quorum.MemberStatus {
	isSelf := func(m quorum.MemberStatus) bool { return m.Addr == g.Self.Addr }
	return slices.DeleteFunc(slices.Clone(g.Members), isSelf)
}

// silence is how long a member has not been heard, in milliseconds, or 0 if it never was.
func silence(m quorum.MemberStatus) int64 { return max(m.LastSeen.Milliseconds(), 0) }

func (g watched) commonFields(m quorum.MemberStatus, name string, at repl.Addr, flags string) fields {
	return fields{
		"name", name,
		"ip", at.Host,
		"port", at.Port,
		"runid", sharding.NodeID(m.Addr),
		"flags", flags,
		"link-pending-commands", 0,
		"link-refcount", 1,
		"last-ping-sent", 0,
		"last-ok-ping-reply", silence(m),
		"last-ping-reply", silence(m),
		"down-after-milliseconds", g.timeout,
	}
}

func (g watched) primaryFields() fields {
	return append(g.commonFields(g.primary, g.name, g.primaryAddr(), "master"),
		"info-refresh", silence(g.primary),
		"role-reported", "master",
		"role-reported-time", 0,
		"config-epoch", g.Term,
		"num-slaves", len(g.replicas),
		"num-other-sentinels", len(g.others()),
		"quorum", g.majority(),
		"failover-timeout", g.timeout,
		"parallel-syncs", 1,
	)
}

// replicaFields shows a follower as down unless it can serve reads.
func (g watched) replicaFields(m quorum.MemberStatus) fields {
	flags, link := "slave", "ok"
	if m.Role != quorum.RoleFollower {
		flags, link = "s_down,slave,disconnected", "err"
	}
	at := member.ReplicaAddr(m)
	return append(g.commonFields(m, net.JoinHostPort(at.Host, strconv.Itoa(at.Port)), at, flags),
		"info-refresh", silence(m),
		"role-reported", "slave",
		"role-reported-time", 0,
		"master-link-down-time", 0,
		"master-link-status", link,
		"master-host", g.primary.Addr.Host,
		"master-port", g.primary.Addr.Port,
		"slave-priority", 100,
		"slave-repl-offset", m.Offset,
		"replica-announced", 1,
	)
}

// sentinelFields describes m as a Sentinel, with the kind of port (public or local) that the client has connected to. A
// client with both kinds could get +switch-master on a local port while its query still waits on a public one. ioredis
// then gives up for good.
func (g watched) sentinelFields(m quorum.MemberStatus) fields {
	flags := "sentinel"
	if m.Role == quorum.RoleDown {
		flags = "s_down,sentinel,disconnected"
	}
	at := member.ReplicaAddr(m)
	if g.public {
		at.Port = m.Addr.Port
	}
	return append(g.commonFields(m, sharding.NodeID(m.Addr), at, flags),
		"last-hello-message", silence(m),
		"voted-leader", "?",
		"voted-leader-epoch", 0,
	)
}
