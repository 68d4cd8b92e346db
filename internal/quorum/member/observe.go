package member

import (
	"sigrun/internal/exec/state"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/pipe"
	"sigrun/internal/repl"
)

// observed is what the rest of the server was last told about the node.
type observed struct {
	conditions quorum.Conditions
	electing   bool        // commands of cluster clients wait for a leader
	leader     quorum.Addr // the most recent serving leader
	view       repl.GroupView
}

// observe publishes changes of the node's state to the rest of the server. REQUIRES: d.mu.
func (d *driver) observe() {
	now, before := d.node.Conditions(), d.seen.conditions
	d.throttle(now.Serving && (now.FollowersBehind || d.barrier.commitsBehind()))
	defer d.observeElection()
	if now == before {
		return
	}
	d.seen.conditions = now
	d.changed.Fire()
	d.clients.loaded.Store(now.Loaded)
	d.sharing.confirmed.Store(now.Confirmed)
	d.clients.replaying.Store(now.Replaying)
	d.clients.disksFull.Store(now.DisksFull)
	if now.DisksFull { // the housekeeper clears DiskError
		d.State.Set(state.DiskError, true)
	}
	d.router.SetRoute(pipe.Route{
		Serving: now.Serving, Leader: now.Leader, Elected: now.Elected, Self: now.Self, Group: now.Group,
	})
	if now.Leader != before.Leader && now.Leader.ID != 0 {
		d.leaderFound(now)
	}
	d.observeMembers()
}

// observeElection wakes the commands that wait for a leader, once there is one or the router has given up.
// REQUIRES: d.mu.
func (d *driver) observeElection() {
	electing := d.seen.conditions.Leader.ID == 0 && !d.router.GaveUp()
	if electing != d.seen.electing {
		d.seen.electing = electing
		d.State.Changed()
	}
}

func (d *driver) leaderFound(c quorum.Conditions) {
	if !c.Serving {
		d.clients.closeStranded()
	}
	before, now := d.seen.leader, c.Leader.Addr
	d.seen.leader = now
	if before != now && !before.IsZero() {
		d.tasks.notifications.add(func() { d.LeaderChanged(before, now) })
	}
}

// throttle makes writes wait, or lets them go on. REQUIRES: d.mu.
func (d *driver) throttle(on bool) {
	if on != d.State.Any(state.Throttled) { // reading is cheaper, because every command reads the state too
		d.State.Set(state.Throttled, on)
	}
}

// observeMembers tells replication about the other members. REQUIRES: d.mu.
func (d *driver) observeMembers() {
	status, c := d.node.Status(), d.seen.conditions
	leader := c.Leader.Addr
	if leader.IsZero() {
		leader = status.Self.Addr // this member will relay to the next leader
	}
	view := repl.GroupView{Leader: repl.Addr{Host: leader.Host, Port: leader.Port}}
	view.LinkUp = c.Loaded && c.Leader.ID != 0
	for _, m := range status.Members {
		if m.ID != status.Self.ID && m.Role != quorum.RoleDown {
			view.Followers++
			view.OthersHaveReplicas = view.OthersHaveReplicas || c.Serving && m.HasReplicas
		}
	}
	if view != d.seen.view && d.Durability.Grouped() {
		d.seen.view = view
		d.tasks.notifications.add(func() { d.jobs.replication.SetView(view) })
	}
}
