package member

import (
	"cmp"
	"context"
	"slices"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/sys/logs"
)

// This file keeps out a client whose password the group has revoked.
//
// A member starts with the newest users within its reach, before it accepts a connection. Waiting for a leader instead
// would lock the operator out of a group that needs a recovery. Those users may still be outdated, so the member shows
// no protected data until a leader has confirmed them. And because a follower learns of every change late, it closes
// the sessions that may have logged in meanwhile.

// provisional describes the settings and users that a member applies at startup, ahead of its committed log.
type provisional struct {
	version quorum.SharedVersion // the newest version found in any member's log
	// undo holds the values from the config files. It is nil once the committed log has taken over.
	undo *quorum.Shared

	// sourceVersion is the newest version found in the group from which this one copies its users; see quorum.Source.
	sourceVersion quorum.SharedVersion
	// sourceUsers holds the source group's users, which override this group's. It is nil unless this group's copy is
	// older.
	sourceUsers *quorum.Shared
}

// noteFiles remembers the settings and users before any shared ones apply. The caller has locked all partitions.
func (sh *sharing) noteFiles(*exec.World) {
	sh.conflicts.noteFiles()
	sh.noteUsers()
	sh.fileUsers = sh.complete.Load()
}

// applyNewest puts the newest settings and users into effect that this member's log or a reachable member has. No
// client is served yet, and no job runs. own is this member's answer to a probe.
func (sh *sharing) applyNewest(own *quorum.Hello) (err error) {
	newest := newestOf(append(sh.d.probeGroup(own.Group, own.Members, own.List), own))
	shared := cmp.Or(newest.Shared, noneShared)
	found := provisional{version: newest.SharedVersion}
	if source := shared.Source; source != nil {
		hello := newestOf(sh.d.probeGroup(source.Group, source.Members, nil))
		if hello != nil && source.Version.Before(hello.SharedVersion) {
			found.sourceVersion = hello.SharedVersion
			found.sourceUsers = hello.FileUsers.Merged(withPasswordAsUser(hello.Shared, hello.FileUsers))
			found.sourceUsers.Settings = nil
		}
	}
	sh.d.mu.Lock()
	sh.d.node.SetProvisional(shared, found.version)
	sh.d.mu.Unlock()
	shared = withPasswordAsUser(shared, sh.fileUsers)
	sh.d.Background.StopTheWorld(func(w *exec.World) {
		var edited *edits
		edited, err = sh.seen.start(describeFiles(sh.d.Config, sh.d.ACL), shared.Merged(found.sourceUsers))
		sh.edits.Store(edited)
		found.undo = sh.undoOf(shared)
		sh.provisional = found
		sh.apply(w, nil, shared)
		if !sh.conflicts.wantsLogin && !sh.d.ACL.Default().Open() {
			sh.d.Logf(logs.Notice, `The group's password applies, although this member's files have none. `+
				`CONFIG SET requirepass "" removes it.`)
		}
	})
	return err
}

// newestOf returns the answer with the newest users, or nil. Among equals the last wins, which may be a leader's.
func newestOf(hellos []*quorum.Hello) (newest *quorum.Hello) {
	for _, hello := range hellos {
		if newest == nil || !hello.SharedVersion.Before(newest.SharedVersion) {
			newest = hello
		}
	}
	return newest
}

// undoOf returns the values of the files that shared is about to replace. The caller has locked all partitions.
func (sh *sharing) undoOf(shared *quorum.Shared) *quorum.Shared {
	settings := map[string][]byte{}
	for name := range shared.Settings {
		if id, known := config.Lookup(name); known {
			settings[name] = []byte(sh.d.Config.Text(id))
		}
	}
	return sh.fileUsers.Merged(&quorum.Shared{Settings: settings})
}

// configure applies the shared settings and users from the committed log. While the log catches up, configure skips
// versions older than the one that applyNewest found, so that revoked passwords do not come back. After that the log
// takes over, which undoes any provisional change that the group has discarded.
func (sh *sharing) configure(w *exec.World, job quorum.Configure) {
	p, shared := &sh.provisional, cmp.Or(withPasswordAsUser(job.Shared, sh.fileUsers), noneShared)
	if !job.Confirmed && job.Version.Before(p.version) {
		return
	}
	lagsSource := shared.Source != nil && shared.Source.Version.Before(p.sourceVersion)
	if !lagsSource || sh.confirmed.Load() { // once confirmed, any change wins regardless of version
		p.sourceUsers = nil
	}
	if p.undo != nil {
		_ = sh.d.Config.Assign(config.RequirePass, sh.conflicts.password) // apply clears a replaced password
	}
	sh.apply(w, p.undo, shared)
	p.undo = nil
}

// probeGroup returns the answers of a group's reachable members, which may also be at the listed addresses. Once a
// leader has answered, it waits for no others.
func (d *driver) probeGroup(group string, members []quorum.Member, list []quorum.Addr) (hellos []*quorum.Hello) {
	addrs := slices.Clone(list)
	for _, m := range members {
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
		if hello == nil || !speaksFor(hello, group) {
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

// withholds reports whether a command must fail with errUnconfirmed, because this member's ACL users may be outdated.
// Data that everybody was allowed to read need no such protection: a member applies a change of the users before any
// later write. The caller holds a worker lock.
func (sh *sharing) withholds(spec *command.Spec, argv [][]byte) bool {
	if sh.confirmed.Load() {
		return false
	}
	if spec.Name == "config|get" {
		// The group's secret gives access to later data too, so even a member without passwords hides the secret.
		return slices.ContainsFunc(argv[2:], isGroupSecret)
	}
	stranger := sh.d.ACL.Default()
	isProtected := !stranger.Open() || !stranger.Unrestricted()
	return isProtected && revealsData(spec, argv)
}

// isGroupSecret reports whether name means quorum-secret. That setting is Hidden, so no pattern matches it.
func isGroupSecret(name []byte) bool {
	id, known := config.Lookup(string(name))
	return known && id == config.QuorumSecret
}

// revealsData reports whether a command line shows data. The administrative commands that show none have to work,
// because the group may need them to get a leader.
func revealsData(spec *command.Spec, argv [][]byte) bool {
	switch spec.Name {
	case "sync", "psync", "monitor", "function|dump", "function|list", "cluster|getkeysinslot":
		return true
	case "exec":
		return len(argv) > 1 // a conditional EXEC compares a stored value
	}
	return spec.Any(command.ReadOnly|command.Write) || spec.RunsScript()
}

// learnsLate reports whether an ACL change may have been acknowledged before this member applies it. If not, every
// session logged in before the change and stays open, as on a single server. The caller has locked all partitions.
func (sh *sharing) learnsLate() bool { return sh.d.clients.refusing || sh.d.shards.MayLagCoordinator() }

// closeSessions closes the sessions that are logged in as a user. The client that has asked for the change is spared,
// because it gets its reply first.
func (sh *sharing) closeSessions(w *exec.World, user *acl.User) {
	r := sh.request.Load()
	w.EachSession(func(s *session.Session) {
		isRequester := r != nil && r.session == s
		if s.User() == user && s.LoggedIn() && !isRequester {
			s.Kill(nil)
		}
	})
}
