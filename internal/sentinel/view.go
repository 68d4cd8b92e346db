package sentinel

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

// Fields describe an instance to clients: names and values in turn.
type Fields []string

func (f *Fields) add(namesAndValues ...string) { *f = append(*f, namesAndValues...) }

func (f *Fields) addIf(cond bool, words ...string) {
	if cond {
		f.add(words...)
	}
}

// age returns the milliseconds since t, or 0 for never.
func (c *core) age(t time.Duration) int64 {
	if t == never {
		return 0
	}
	return c.since(t).Milliseconds()
}

func (i *instance) fields(connected bool, moreFlags Fields) Fields {
	c, g, at := i.c, i.g, i.c.shown(i.addr)
	odown := i.kind == wire.Primary && g.odownSince != never
	var flags Fields
	flags.addIf(i.down(), "s_down")
	flags.addIf(odown, "o_down")
	flags.add(string(i.kind))
	flags.addIf(!connected, "disconnected")
	flags.add(moreFlags...)
	f := Fields{"name", i.name(), "ip", at.Host, "port", itoa(at.Port), "runid", i.runID, "flags", strings.Join(flags, ","),
		"link-pending-commands", itoa(len(i.cmd.pending)), "link-refcount", itoa(i.cmd.users)}
	if i.kind == wire.Primary && g.failover != nil {
		f.add("failover-state", stageNames[g.failover.stage])
	}
	f.add("last-ping-sent", itoa(c.age(i.cmd.silentSince)), "last-ok-ping-reply", itoa(c.age(i.cmd.aliveAt)),
		"last-ping-reply", itoa(c.age(i.cmd.repliedAt)))
	f.addIf(i.down(), "s-down-time", itoa(c.age(i.downSince)))
	f.addIf(odown, "o-down-time", itoa(c.age(g.odownSince)))
	f.add("down-after-milliseconds", itoa(g.policy.DownAfter))
	return f
}

func (s *server) serverFields() Fields {
	var flags Fields
	if f, primary := s.g.failover, s.kind == wire.Primary; f != nil {
		flags.addIf(primary, "failover_in_progress")
		flags.addIf(s == f.chosen, "promoted")
		flags.addIf(f.reconfs[s].flag != "", f.reconfs[s].flag)
		flags.addIf(primary && !f.mode.needsVotes(), "force_failover")
		flags.addIf(primary && f.handover.wanted, "coordinated_failover")
	}
	flags.addIf(s.scriptKilled, "script_kill_sent")
	flags.addIf(s.reboot != nil, "master_reboot")
	return append(s.fields(s.connected(), flags), "info-refresh", itoa(s.c.age(s.info.at)),
		"role-reported", string(s.role), "role-reported-time", itoa(s.c.age(s.roleSince)))
}

// View shows a group to clients. It is valid as long as the Group is.
type View struct{ g *Group }

// View returns the group's View.
func (g *Group) View() View { return View{g} }

// Primary is the reply to SENTINEL PRIMARY.
func (v View) Primary() Fields {
	g, p := v.g, &v.g.policy
	f := g.primary.serverFields()
	f.add("config-epoch", itoa(g.configEpoch), "num-slaves", itoa(len(g.replicas)), "num-other-sentinels", itoa(len(g.peers)),
		"quorum", itoa(p.Quorum), "failover-timeout", itoa(p.FailoverTimeout), "parallel-syncs", itoa(p.ParallelSyncs))
	f.addIf(p.NotificationScript != "", "notification-script", p.NotificationScript)
	f.addIf(p.ReconfigScript != "", "client-reconfig-script", p.ReconfigScript)
	return f
}

// Replicas is the reply to SENTINEL REPLICAS. It leaves out those with replica-announced no.
func (v View) Replicas() (all []Fields) {
	for _, s := range v.g.replicas {
		i, status := &s.info, "err"
		if i.LinkUp {
			status = "ok"
		}
		if !i.Hidden {
			all = append(all, append(s.serverFields(), "master-link-down-time", itoa(i.LinkDownFor.Milliseconds()),
				"master-link-status", status, "master-host", cmp.Or(i.Follows.Host, "?"), "master-port", itoa(i.Follows.Port),
				"slave-priority", itoa(i.Priority), "slave-repl-offset", itoa(i.Applied), "replica-announced", "1"))
		}
	}
	return all
}

// Peers is the reply to SENTINEL SENTINELS.
func (v View) Peers() (all []Fields) {
	for _, p := range v.g.peers {
		var flags Fields
		flags.addIf(p.saysDown(), "master_down")
		all = append(all, append(p.fields(p.cmd.greeted, flags), "last-hello-message", itoa(p.c.age(p.heardAt)),
			"voted-leader", cmp.Or(p.vote.Leader, "?"), "voted-leader-epoch", itoa(p.vote.Epoch)))
	}
	return all
}

// CachedInfo is a server's last INFO, or "", and its age in milliseconds.
type CachedInfo struct {
	Age  int64
	Text string
}

// InfoCache returns the INFO of the primary, and then those of the replicas.
func (v View) InfoCache() (all []CachedInfo) {
	for _, s := range append([]*server{v.g.primary}, v.g.replicas...) {
		all = append(all, CachedInfo{s.c.age(s.info.at), s.info.text})
	}
	return all
}

// Summary is the group's line in INFO.
func (v View) Summary() string {
	g, status := v.g, "ok"
	switch {
	case g.odownSince != never:
		status = "odown"
	case g.primary.down():
		status = "sdown"
	}
	at := g.c.shown(g.primary.addr)
	return fmt.Sprintf("name=%s,status=%s,address=%s:%d,slaves=%d,sentinels=%d", g.name, status, at.Host, at.Port, len(g.replicas), len(g.peers)+1)
}

// CheckQuorum is SENTINEL CKQUORUM. The error is an Error.
func (v View) CheckQuorum() (status string, err error) {
	usable := v.g.count(func(p *peer) bool { return !p.down() })
	var lacks Fields
	lacks.addIf(usable < v.g.policy.Quorum, "Not enough available Sentinels to reach the specified quorum for this master")
	lacks.addIf(usable < v.g.majority(), "Not enough available Sentinels to reach the majority and authorize a failover")
	if len(lacks) > 0 {
		return "", Error("NOQUORUM " + itoa(usable) + " usable Sentinels. " + strings.Join(lacks, ". "))
	}
	return "OK " + itoa(usable) + " usable Sentinels. Quorum and failover authorization can be reached", nil
}
