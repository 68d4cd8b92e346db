package member

import (
	"cmp"
	"context"
	"slices"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
)

// This file keeps out a client whose password the group has revoked.
//
// A member starts with the newest users within its reach, before it accepts a connection. Waiting for a leader instead
// would lock the operator out of a group that needs a recovery. Those users may still be outdated, so the member shows
// no protected data until a leader has confirmed them. And because a follower learns of every change late, it closes
// the sessions that may have logged in meanwhile.

// applyNewest puts the newest settings and users into effect that this member's log or a reachable member has. No
// client is served yet, and no job runs. own is this member's answer to a probe.
func (sh *sharing) applyNewest(own *quorum.Hello) {
	newest := own
	for _, other := range sh.d.probeGroup(own) {
		if newest.SharedVersion.Before(other.SharedVersion) {
			newest = other
		}
	}
	sh.startVersion = newest.SharedVersion
	sh.d.jobs.exclusively(func(w *exec.Worker) {
		sh.conflicts.noteFiles()
		sh.apply(w, cmp.Or(newest.Shared, noneShared))
	})
}

// configure carries out quorum.Configure. While the log catches up, it passes through older passwords than applyNewest
// has found, and these must not come back. w has locked all shards.
func (sh *sharing) configure(w *exec.Worker, job quorum.Configure) {
	if sh.confirmed.Load() || !job.Version.Before(sh.startVersion) {
		sh.apply(w, job.Shared)
	}
}

// probeGroup returns the answers of the group's reachable members. Once a leader has answered, it waits for no others.
func (d *driver) probeGroup(own *quorum.Hello) (hellos []*quorum.Hello) {
	addrs := slices.Clone(own.List)
	for _, m := range own.Members {
		if !slices.Contains(addrs, m.Addr) {
			addrs = append(addrs, m.Addr)
		}
	}
	ctx, cancel := context.WithTimeout(d.tasks.ctx, recovery.MaxRollCall)
	defer cancel()
	answers := make(chan *quorum.Hello, len(addrs))
	for _, addr := range addrs {
		d.tasks.running.Go(func() {
			hello, _ := d.links.Probe(ctx, addr) // the node reports the members that it cannot reach
			answers <- hello
		})
	}
	for range addrs {
		hello := <-answers
		if hello == nil || !speaksFor(hello, own.Group) {
			continue
		}
		hellos = append(hellos, hello)
		if hello.Leads {
			break
		}
	}
	return hellos
}

// speaksFor reports whether a server belongs to a group, or to one that was recovered from it. An empty server, whose
// group is "", joins whichever group its list leads to.
func speaksFor(server *quorum.Hello, group string) bool {
	return group == "" || server.Group == group || slices.Contains(server.Standing.Replaces, recovery.Origin(group))
}

const errUnconfirmed = command.ReplyError("LOADING This member serves no data until a leader has confirmed its " +
	"users. See INFO quorum.")

// withholds reports whether a command has to fail with errUnconfirmed. Data that everybody was allowed to read need no
// such protection: a member applies a change of the users before any later write. The caller holds a gate.
func (sh *sharing) withholds(spec *command.Spec) bool {
	if sh.confirmed.Load() {
		return false
	}
	stranger := sh.d.Engine.ACL.Default()
	isProtected := !stranger.Open() || !stranger.Free()
	copiesData := spec.Name == "sync" || spec.Name == "psync"
	return isProtected && (spec.Any(command.ReadOnly|command.Write) || spec.RunsScript() || copiesData)
}

// learnsLate reports whether a change may have been answered before this member applies it. Otherwise every session has
// logged in before the change, and stays, as on a single server. The caller has locked all shards.
func (sh *sharing) learnsLate() bool { return sh.d.clients.refusing || sh.d.shards.MayLagHome() }

// closeSessions closes the sessions that are logged in as a user. The client that has asked for the change is spared,
// because it gets its reply first. The caller has locked all shards.
func (sh *sharing) closeSessions(user *acl.User) {
	r := sh.request.Load()
	sh.d.Engine.Sessions.Each(func(s *session.Session) {
		isRequester := r != nil && r.session == s
		if s.User() == user && s.LoggedIn() && !isRequester {
			s.Kill(nil)
		}
	})
}
