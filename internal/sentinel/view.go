package sentinel

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

// Fields describe an instance to clients: names and values in turn, in Valkey's order. Times are in milliseconds.
type Fields []string

func (f *Fields) add(name, value string) { *f = append(*f, name, value) }

// flags are the words of the field "flags".
type flags []string

func (f *flags) addIf(set bool, flag string) {
	if set {
		*f = append(*f, flag)
	}
}

// age returns the milliseconds since t, or 0 for never.
func (c *core) age(t time.Duration) int64 {
	if t == never {
		return 0
	}
	return c.since(t).Milliseconds()
}

// commonFields returns the fields that every instance has. more are the flags that depend on its kind.
func (i *instance) commonFields(connected bool, more flags) Fields {
	c, g := i.core, i.group
	isPrimary := i.kind == wire.Primary
	odown := isPrimary && g.odown()

	var all flags
	all.addIf(i.down(), "s_down")
	all.addIf(odown, "o_down")
	all = append(all, string(i.kind))
	all.addIf(!connected, "disconnected")
	all = append(all, more...)

	at := c.shown(i.addr)
	f := Fields{
		"name", i.name(),
		"ip", at.Host,
		"port", itoa(at.Port),
		"runid", i.runID,
		"flags", strings.Join(all, ","),
		"link-pending-commands", itoa(len(i.cmd.pending)),
		"link-refcount", itoa(i.cmd.users),
	}
	if isPrimary && g.failover != nil {
		f.add("failover-state", stageNames[g.failover.stage])
	}
	f.add("last-ping-sent", itoa(c.age(i.cmd.silentSince)))
	f.add("last-ok-ping-reply", itoa(c.age(i.cmd.aliveAt)))
	f.add("last-ping-reply", itoa(c.age(i.cmd.repliedAt)))
	if i.down() {
		f.add("s-down-time", itoa(c.age(i.downSince)))
	}
	if odown {
		f.add("o-down-time", itoa(c.age(g.odownSince)))
	}
	f.add("down-after-milliseconds", itoa(g.policy.DownAfter))
	return f
}

// View shows a group to clients. It is valid as long as the Group is.
type View struct{ group *Group }

// View returns the group's View.
func (g *Group) View() View { return View{g} }

// serverFields returns the fields that the primary and the replicas have.
func (v View) serverFields(s *server) Fields {
	var more flags
	if f := v.group.failover; f != nil {
		isPrimary := s.kind == wire.Primary
		reconf := f.reconfs[s].state
		more.addIf(isPrimary, "failover_in_progress")
		more.addIf(s == f.chosen, "promoted")
		more.addIf(reconf != reconfWaiting, string(reconf))
		more.addIf(isPrimary && !f.mode.needsVotes(), "force_failover")
		more.addIf(isPrimary && f.handover.wanted, "coordinated_failover")
	}
	more.addIf(s.scriptKilled, "script_kill_sent")
	more.addIf(s.reboot != nil, "master_reboot")

	f := s.commonFields(s.connected(), more)
	f.add("info-refresh", itoa(s.core.age(s.info.receivedAt)))
	f.add("role-reported", string(s.role))
	f.add("role-reported-time", itoa(s.core.age(s.roleSince)))
	return f
}

// Primary is the reply to SENTINEL PRIMARY.
func (v View) Primary() Fields {
	g, policy := v.group, &v.group.policy
	f := v.serverFields(g.primary)
	f.add("config-epoch", itoa(g.configEpoch))
	f.add("num-slaves", itoa(len(g.replicas)))
	f.add("num-other-sentinels", itoa(len(g.peers)))
	f.add("quorum", itoa(policy.Quorum))
	f.add("failover-timeout", itoa(policy.FailoverTimeout))
	f.add("parallel-syncs", itoa(policy.ParallelSyncs))
	if policy.NotificationScript != "" {
		f.add("notification-script", policy.NotificationScript)
	}
	if policy.ReconfigScript != "" {
		f.add("client-reconfig-script", policy.ReconfigScript)
	}
	return f
}

// Replicas is the reply to SENTINEL REPLICAS. It leaves out those with replica-announced no.
func (v View) Replicas() (all []Fields) {
	for _, s := range v.group.replicas {
		info := &s.info
		if info.Hidden {
			continue
		}
		status := "err"
		if info.LinkUp {
			status = "ok"
		}
		f := v.serverFields(s)
		f.add("master-link-down-time", itoa(info.LinkDownFor.Milliseconds()))
		f.add("master-link-status", status)
		f.add("master-host", cmp.Or(info.Follows.Host, "?"))
		f.add("master-port", itoa(info.Follows.Port))
		f.add("slave-priority", itoa(info.Priority))
		f.add("slave-repl-offset", itoa(info.Applied))
		f.add("replica-announced", "1")
		all = append(all, f)
	}
	return all
}

// Peers is the reply to SENTINEL SENTINELS.
func (v View) Peers() (all []Fields) {
	for _, p := range v.group.peers {
		var more flags
		more.addIf(p.saysDown(), "master_down")
		f := p.commonFields(p.cmd.loggedIn, more)
		f.add("last-hello-message", itoa(p.core.age(p.heardAt)))
		f.add("voted-leader", cmp.Or(p.vote.Leader, "?"))
		f.add("voted-leader-epoch", itoa(p.vote.Epoch))
		all = append(all, f)
	}
	return all
}

// CachedInfo is a server's last INFO.
type CachedInfo struct {
	Age  int64  // in milliseconds
	Text string // "" if the server has never answered
}

// InfoCache returns the INFO of the primary, and then those of the replicas.
func (v View) InfoCache() (all []CachedInfo) {
	for _, s := range append([]*server{v.group.primary}, v.group.replicas...) {
		all = append(all, CachedInfo{s.core.age(s.info.receivedAt), s.info.text})
	}
	return all
}

// Summary is the group's line in INFO.
func (v View) Summary() string {
	g := v.group
	status := "ok"
	switch {
	case g.odown():
		status = "odown"
	case g.primary.down():
		status = "sdown"
	}
	at := g.core.shown(g.primary.addr)
	return fmt.Sprintf("name=%s,status=%s,address=%s:%d,slaves=%d,sentinels=%d",
		g.name, status, at.Host, at.Port, len(g.replicas), len(g.peers)+1)
}

// CheckQuorum is SENTINEL CKQUORUM: it tells whether enough Sentinels are up for a failover. The error is an Error.
func (v View) CheckQuorum() (status string, err error) {
	g := v.group
	usable := g.countSentinels(func(p *peer) bool { return !p.down() })

	var problems []string
	if usable < g.policy.Quorum {
		problems = append(problems, "Not enough available Sentinels to reach the specified quorum for this master")
	}
	if usable < g.majority() {
		problems = append(problems, "Not enough available Sentinels to reach the majority and authorize a failover")
	}
	if len(problems) > 0 {
		return "", Error("NOQUORUM " + itoa(usable) + " usable Sentinels. " + strings.Join(problems, ". "))
	}
	return "OK " + itoa(usable) + " usable Sentinels. Quorum and failover authorization can be reached", nil
}
