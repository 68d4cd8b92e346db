package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/quorum/recovery"
)

// This file explains to an operator why a server cannot join the group, or why a member is unhealthy.

// blockedReason returns why the server that was probed at addr cannot be in one group with this one, or "".
func (d *discovery) blockedReason(addr Addr, hello *Hello, err error) string {
	n := d.n
	switch {
	case errors.Is(err, ErrWrongSecret):
		return fmt.Sprintf("The link to %s is refused: %v. Give all members the same quorum-secret. If you use "+
			"tls-cluster instead then each certificate must be signed by the same CA and match its host. It must "+
			"allow both server and client authentication.", addr, err)
	case hello == nil:
		return fmt.Sprintf("Cannot reach %s at its quorum port %s: %v", addr.Client(), addr.Link(), err)
	case hello.Level < n.cfg.OldestLevel:
		return TooOld(addr, hello.Level).Error() + "."
	case hello.Group != "" && n.group != "" && hello.Group != n.group:
		return recovery.ExplainOtherGroup(addr.String(), hello.Group, n.group)
	case d.isAlias(addr, hello):
		return fmt.Sprintf("%s is another address of the member %s or is using a copy of that member's directory. "+
			"Run QUORUM REMOVE %[1]s. If it is a separate server you can instead restart it with an empty dir.",
			addr, hello.Self)
	case hello.Group != "" && !hello.Self.IsZero() && hello.Self != addr:
		return fmt.Sprintf("The server at %s has the directory of %s. If addresses have just changed then wait for "+
			"DNS to update. Otherwise stop that server and give each member its own directory back. Start a member "+
			"empty only while quorum_leader names a leader.", addr, hello.Self)
	case !fitTogether(hello.Layout, n.cfg.Layout):
		return fmt.Sprintf("%s has the settings %q, but this server has %q. Make them the same.",
			addr, hello.Layout, n.cfg.Layout)
	case hello.Level < n.committed.meta.Level:
		return fmt.Sprintf("%s runs Sigrun %s, which is too old for this group. Upgrade it.", addr, hello.Version)
	case hello.Serving && (n.group != "" || n.self == n.cfg.Members[0]):
		return fmt.Sprintf("%s cannot join because it is serving data of its own. Back up that data and restart the "+
			"server with an empty dir.", addr)
	case hello.Group == "" && n.group == "":
		return d.bootstrapBlockedReason(addr, hello)
	}
	return ""
}

// isAlias reports whether an existing member has answered at an address that was added for a new member.
func (d *discovery) isAlias(addr Addr, hello *Hello) bool {
	meta := d.n.committed.meta
	place, listed := meta.memberAt(addr)
	_, isMember := meta.member(hello.ID)
	return listed && place.ID == 0 && isMember
}

func (d *discovery) bootstrapBlockedReason(addr Addr, hello *Hello) string {
	n := d.n
	first := n.cfg.Members[0]
	switch {
	case !slices.Equal(hello.List, n.cfg.Members):
		return fmt.Sprintf("%s has quorum-members %s but this server has %s. A new group needs the same list in the "+
			"same order on all members.", addr, joinAddrs(hello.List), joinAddrs(n.cfg.Members))
	case n.self == first && hello.HasFiles && !n.cfg.HasFiles:
		return fmt.Sprintf("%s has data files but the first server in quorum-members has none. To keep that data put "+
			"%s first in quorum-members on all members. To start empty move its files away.", addr, addr)
	}
	return d.overlooked(addr, hello.InSight)
}

// overlooked describes data in the dir of the server at addr that a new group would ignore, and that therefore block
// the bootstrap. It returns "" if there are none.
func (d *discovery) overlooked(addr Addr, inSight []recovery.Copy) string {
	if d.n.self != d.n.cfg.Members[0] || d.anyBelonged() {
		return ""
	}
	return recovery.Overlooked(d.n.cfg.Files.Source, addr.String(), inSight)
}

// ownProblem returns what is wrong with this server itself, or "".
func (d *discovery) ownProblem() string { return cmp.Or(d.storageProblem(), d.membershipProblem()) }

func (d *discovery) storageProblem() string {
	switch n := d.n; {
	case n.log.FilesRemoved():
		r := &n.data.rescue
		return recovery.ExplainRemovedFolder(recovery.Rescue{
			Needed: r.hiddenForGood(), Saved: r.saved, Failure: r.failure, Offset: n.data.releasedOffset(),
		})
	case n.log.LowOnSpace():
		return "This member's disk has no room for the group's log. Free some space without deleting anything in the " +
			"quorum directory."
	case n.snapshots.lastErr != "":
		return "The group's log cannot be compacted because the snapshot failed: " + n.snapshots.lastErr
	case n.log.Repair.InProgress():
		return "One of this member's files is corrupt and is being rewritten from memory. Do not stop this member yet."
	case n.data.needsSnapshotStart != 0 && n.Conditions().Leader.ID == 0:
		return "This member cannot replay the log and there is no leader to copy from. If all members report this " +
			"then stop all but one. Run QUORUM RECOVER ACCEPT-DATA-LOSS on that member and restart the others."
	}
	return ""
}

// membershipProblem returns what keeps this server out of a group, or "".
func (d *discovery) membershipProblem() string {
	n := d.n
	other, self := d.bestInformed(), d.ownAddr()
	_, isMember := n.committed.meta.member(n.id)
	takesPart := n.leadership != nil || n.founding != nil || n.raft != nil && n.raft.leader != 0
	othersKnowMore := other != nil && other.Group == n.group && other.MembersAge > n.committed.meta.Index
	others := d.standings()
	recovering := slices.IndexFunc(others, func(s recovery.Standing) bool { return s.Recovering })
	switch {
	case takesPart:
		return ""
	case recovering >= 0:
		return "QUORUM RECOVER is under way on " + others[recovering].Addr + ". This server waits for it."
	case isMember && !othersKnowMore && d.majorityIsEmpty():
		return "Too many members are empty to elect a leader. Check that their disks are mounted. " +
			recovery.AfterLossOfMajority
	case isMember && !othersKnowMore:
		return ""
	case self.IsZero():
		return "No address in quorum-members reaches this server. Add its address if it is missing. Otherwise check " +
			"the firewall and the bind and quorum-port settings."
	case other != nil && n.data.state == standalone:
		return "The servers in quorum-members have already formed a group. This server cannot join because it has " +
			"data of its own."
	case other != nil && !slices.ContainsFunc(other.Members, func(m Member) bool { return m.Addr == self }):
		return fmt.Sprintf("%s is not a member of the group. To make it one, run QUORUM ADD %[1]s on a member.", self)
	case n.group == "" && (other != nil || d.anyBelonged()) && !d.anyLeads():
		return "This server is empty and waits for the group's leader. " + recovery.AfterLossOfMajority
	case n.data.state == standalone && n.self != n.cfg.Members[0]:
		return "This server has data and must therefore be listed first in quorum-members."
	}
	return d.overlooked(self, n.cfg.Files.InSight)
}

// groupProblem returns what is wrong with a group that may well be serving, or "".
func (d *discovery) groupProblem() string {
	members := d.reportedMembers()
	return cmp.Or(
		scriptProblem(members),
		dataProblem(members), openProblem(members), relayProblem(members), usersProblem(members), clockProblem(members),
		d.n.repairs.keptFiles, d.n.forks.problem(), settingsProblem(members), sizeProblem(members),
	)
}

// scriptProblem names a member on which a script blocks all clients, or returns "".
func scriptProblem(members []MemberStatus) string {
	for _, m := range members {
		if m.Busy && m.Role != RoleDown {
			return fmt.Sprintf("A slow script blocks the clients of %s. To end it without effect run SCRIPT KILL or "+
				"FUNCTION KILL there.", m.Addr)
		}
	}
	return ""
}

func sizeProblem(members []MemberStatus) string {
	if len(members) == 0 || len(members) >= MinSafeMembers {
		return ""
	}
	return "The group has fewer than three members and cannot lose one. Add a member with QUORUM ADD."
}

// usersProblem names a member whose users differ from the leader's, or returns "". The leader authenticates the clients
// of all members, so an election would change who can log in.
func usersProblem(members []MemberStatus) string {
	leader := slices.IndexFunc(members, func(m MemberStatus) bool { return m.Role == RoleLeader })
	if leader < 0 {
		return ""
	}
	for _, m := range members {
		// Another release may describe the same user in other words.
		canCompare := m.Role == RoleFollower && m.Users != "" && m.Version == members[leader].Version
		if canCompare && m.Users != members[leader].Users {
			return fmt.Sprintf("%s has different users or passwords from the leader. A failover could change who can "+
				"log in. Give all members the same requirepass and users.", m.Addr)
		}
	}
	return ""
}

// openProblem names a member that lets everybody in although its files have a password, or returns "".
func openProblem(members []MemberStatus) string {
	for _, m := range members {
		if m.Conflicts.Open {
			return fmt.Sprintf("Clients need no password although %s was started with one. The rules of the user "+
				"default override it. Run CONFIG SET requirepass to require a password.", m.Addr)
		}
	}
	return ""
}

// settingsProblem names a member on which some setting is not in effect, or returns "".
func settingsProblem(members []MemberStatus) string {
	for _, m := range members {
		switch c := m.Conflicts; {
		case c.Failed != "":
			return fmt.Sprintf("%s cannot apply the group's %s. Its log says why.", m.Addr, c.Failed)
		case c.Ignored != "":
			return fmt.Sprintf("%s ignores the %s that it was started with because the group has other values. "+
				"Change those with CONFIG SET or the ACL commands. Or correct the member's files and restart it.",
				m.Addr, c.Ignored)
		}
	}
	return ""
}

// relayProblem names a member that cannot relay its clients to the leader, or returns "".
func relayProblem(members []MemberStatus) string {
	for _, m := range members {
		if m.RelayError != "" && m.Role != RoleDown {
			return fmt.Sprintf("%s cannot open connections to the quorum port of the leader. So it cannot serve new "+
				"clients: %s", m.Addr, m.RelayError)
		}
	}
	return ""
}

// majorityIsEmpty reports whether so many voters have come back without their folders that no election can succeed.
func (d *discovery) majorityIsEmpty() bool {
	isEmpty := func(m Member) bool {
		return d.any(func(h *Hello) bool { return h.Self == m.Addr && h.Group == "" })
	}
	return !d.n.committed.meta.majority(func(m Member) bool { return !isEmpty(m) })
}

// bestInformed returns the answer with the newest list of members, or nil.
func (d *discovery) bestInformed() (best *Hello) {
	for _, c := range d.contacts {
		if h := c.hello; h != nil && len(h.Members) > 0 && (best == nil || h.MembersAge > best.MembersAge) {
			best = h
		}
	}
	return best
}

func (d *discovery) anyBelonged() bool {
	return d.n.log.Belonged() || d.any(func(h *Hello) bool { return h.Belonged })
}

func (d *discovery) anyLeads() bool { return d.any(func(h *Hello) bool { return h.Leads }) }

func (d *discovery) any(holds func(*Hello) bool) bool {
	return slices.ContainsFunc(d.contacts, func(c *contact) bool { return c.hello != nil && holds(c.hello) })
}

// firstProblem returns the most important persistent problem, or "". A link that fails authentication comes first,
// because it causes other problems.
func (d *discovery) firstProblem() string {
	var refused, other string
	for _, c := range d.contacts {
		if c.authFailed {
			refused = cmp.Or(refused, c.problem.lasting())
		}
		other = cmp.Or(other, c.problem.lasting())
	}
	return cmp.Or(refused, d.own.lasting(), other, d.group.lasting())
}
