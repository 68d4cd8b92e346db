// Package role makes the engine behave as a primary or as a replica. Replication reports its
// Conditions, and this package turns them into admission checks and states of the engine.
package role

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

// Conditions is what clients notice of replication. The zero value is a primary that takes writes.
type Conditions struct {
	Primary        string // host:port, or empty on a primary
	LinkDown       bool   // the replica does not follow its primary right now
	FailingOver    bool   // FAILOVER is running, so a demotion may still be undone
	TooFewReplicas bool   // min-replicas-to-write is not met
	HoldWrites     bool   // nothing may enter the feed; writes wait
	Replaced       bool   // Sentinels have chosen another primary
}

func (c Conditions) replica() bool { return c.Primary != "" }

// settledPrimary returns the primary to redirect clients to, or "" while a FAILOVER may still be undone.
func (c Conditions) settledPrimary() string {
	if c.FailingOver && c.HoldWrites {
		return ""
	}
	return c.Primary
}

// Role is the role of one server, which starts as a primary. Set all exported fields before the first use.
type Role struct {
	Config  *config.Store
	State   *state.State
	Local   *exec.LocalChanges
	Changed func(replica bool) // called with the world stopped, after a promotion or demotion

	now Conditions // changes only with all partitions locked
}

// Set puts c into effect.
//
// A transaction that demotes the server still ends as a transaction of the primary: all its
// effects enter the feed before w unlocks the partitions.
func (r *Role) Set(w *exec.World, c Conditions) {
	before := r.now
	if c == before {
		return
	}
	r.now = c
	isRouted := r.Config.Bool(config.ClusterEnabled) // routing then sends clients to the primary
	install(w, admission.Redirect, c.replica() && !isRouted, r.checkRedirect)
	install(w, admission.MinReplicas, !c.replica() && c.TooFewReplicas, checkMinReplicas)
	install(w, admission.ReadOnly, c.replica() || c.Replaced, r.checkReadOnly)
	install(w, admission.Stale, c.replica() && c.LinkDown, r.checkStale)
	r.State.Set(state.WritesHeld, c.HoldWrites)
	if c.replica() != before.replica() {
		r.State.Set(state.Replica, c.replica())
		r.Local.ForgetExpiring()
		r.Changed(c.replica())
	}
	if to := c.settledPrimary(); to != "" && to != before.settledPrimary() {
		w.EachSession(func(s *session.Session) { r.unblock(w, s) })
	}
	r.State.Changed()
}

// TakeLocalWrites reports whether the data has changed without the feed since the last call,
// as it does when clients write to a replica. The AOF then lacks these changes.
func (r *Role) TakeLocalWrites() bool { return r.Local.TakeChanged() }

func install(w *exec.World, step admission.Step, on bool, check admission.Check) {
	if !on {
		check = nil
	}
	w.Admission().Set(step, check)
}

const (
	errReadOnly      = command.ReplyError("READONLY You can't write against a read only replica.")
	errNoReplicas    = command.ReplyError("NOREPLICAS Not enough good replicas to write.")
	errStaleInScript = command.ReplyError("ERR Can not execute the command on a stale replica")

	errStale = command.ReplyError("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.")
)

// ErrUnblocked ends a wait that a change of the role has made pointless.
const ErrUnblocked = command.ReplyError(
	"UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)")

func (r *Role) redirection() error { return command.RouteError("REDIRECT " + r.now.Primary) }

// unblock ends the wait of s, if it is blocked, because the server has a new primary.
func (r *Role) unblock(w *exec.World, s *session.Session) {
	if !s.Blocked() || r.mayKeepWaiting(s) {
		return
	}
	if r.Config.InGroup() { // to its clients, a group looks like one server that restarts
		w.UnblockAndClose(s, nil)
		return
	}
	if s.Is(session.Redirects) && s.Last.Any(command.Write|command.ReadOnly) {
		w.Unblock(s, r.redirection())
		return
	}
	w.UnblockAndClose(s, ErrUnblocked)
}

// mayKeepWaiting reports whether s may stay blocked now that the server is a replica. In a cluster, routing has already
// redirected the clients that belong elsewhere.
func (r *Role) mayKeepWaiting(s *session.Session) bool {
	if s.Last.Name == "cluster|setslot" { // SETSLOT reruns, and fails as resharding tools expect
		return true
	}
	acceptsReplica := s.Is(session.ReadOnly) || r.Config.Bool(config.ClusterEnabled)
	return acceptsReplica && !s.Last.Is(command.Write)
}

func (r *Role) checkRedirect(q *admission.Request) error {
	s := q.Session
	if !s.Is(session.Redirects) {
		return nil
	}
	needsPrimary := q.Any(command.Write) || q.Any(command.ReadOnly) && !s.Is(session.ReadOnly)
	if !needsPrimary {
		return nil
	}
	if r.now.settledPrimary() == "" {
		return q.Pause() // the other server could still send the client back
	}
	return r.redirection()
}

func checkMinReplicas(q *admission.Request) error {
	if q.Any(command.Write) {
		return errNoReplicas
	}
	return nil
}

func (r *Role) checkReadOnly(q *admission.Request) error {
	switch {
	case q.Any(command.Write) && r.now.Replaced:
		return errReadOnly // READONLY makes clients ask a Sentinel again
	case !q.Any(command.Write):
		return nil
	case !r.Config.Bool(config.ReplicaReadOnly) && !r.Config.InGroup():
		return nil
	case r.now.settledPrimary() == "":
		return nil // the write is held, and runs if the failover is undone
	}
	return errReadOnly
}

func (r *Role) checkStale(q *admission.Request) error {
	switch {
	case r.Config.Bool(config.ReplicaServeStaleData) || q.All(command.Stale):
		return nil
	case q.InScript:
		return errStaleInScript
	}
	return errStale
}
