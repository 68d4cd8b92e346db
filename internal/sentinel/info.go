package sentinel

import (
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// cachedInfo is a server's last INFO.
//
// A reply that is under way may describe the server as it was before the latest command. So each invalidation starts
// a new generation, and an INFO is fresh only if it was asked for in the present one.
type cachedInfo struct {
	wire.Info
	text       string
	receivedAt time.Duration
	generation int // wantedGeneration at the time this INFO was requested

	wantedGeneration int
	askedAt          time.Duration
	asking           LinkID // the connection with an unanswered INFO, or 0
}

func newCachedInfo() cachedInfo {
	return cachedInfo{Info: wire.ParseInfo(""), receivedAt: never, wantedGeneration: 1}
}

// invalidate asks for an INFO that is newer than all commands sent so far.
func (i *cachedInfo) invalidate() { i.wantedGeneration++ }

func (i *cachedInfo) fresh() bool { return i.generation == i.wantedGeneration }

// askInfo sends INFO if the last one is not fresh, or older than period.
func (s *server) askInfo(period time.Duration) {
	cached := &s.info
	if !s.cmd.ready() || cached.asking == s.cmd.id {
		return
	}
	if cached.fresh() && !s.core.reached(cached.askedAt+period) {
		return
	}

	cached.asking = s.cmd.id
	cached.askedAt = s.core.now
	generation := cached.wantedGeneration
	s.cmd.send(func(r resp.Reply) { s.onInfo(r, generation) }, "INFO")
}

func (s *server) onInfo(r resp.Reply, generation int) {
	s.info.asking = 0
	s.info.generation = generation

	info := wire.ParseInfo(r.Text)
	if info.Role != wire.Primary && info.Role != wire.Replica { // an error, or a Sentinel at that address
		s.info.Role = ""
		return
	}
	s.info.text = r.Text
	s.info.receivedAt = s.core.now
	s.applyInfo(info)
}

// applyInfo records what has changed since the server's previous INFO.
func (s *server) applyInfo(info wire.Info) {
	if info.Role == wire.Primary { // a primary does not report these two
		info.Priority, info.Hidden = s.info.Priority, s.info.Hidden
	} else {
		s.formerPrimary = false
		s.core.resolve(info.Follows.Host)
	}
	if info.Follows != s.info.Follows {
		s.followsSince = s.core.now
	}
	if s.runID != "" && s.runID != info.RunID {
		s.onRestart()
	}

	s.info.Info = info
	s.runID = info.RunID

	if r := s.reboot; r != nil && r.loading && !info.Loading {
		r.loading = false
		r.loadedAt = s.core.now
		r.keys = info.Keys
	}
	if info.Role != s.role {
		s.onRoleChange(info.Role)
	}
	if s.core.settings.IdentifyByRunID {
		s.mergeDuplicate()
	}
	if s.kind == wire.Primary {
		s.group.discoverReplicas(info.Replicas)
	}
}

// onRestart is called when the server's run ID has changed. s.info still describes the previous process.
func (s *server) onRestart() {
	s.notice("+reboot")
	s.aliases = nil
	if s.kind != wire.Primary {
		return
	}
	s.reboot = &reboot{at: s.core.now, oldHistory: s.info.History, loading: true}
	for _, replica := range s.group.replicas {
		replica.info.invalidate()
	}
}

func (s *server) onRoleChange(role wire.Role) {
	s.role = role
	s.roleSince = s.core.now
	event := "-role-change"
	if role == s.kind {
		event = "+role-change"
	}
	s.group.emit(logs.Verbose, event, s.describe()+" new reported role is "+string(role))
}

// discoverReplicas adds the replicas that the primary lists. One whose name has yet to be looked up comes with a later
// INFO. A replica stays in the group when the primary no longer lists it, because it may come back.
func (g *Group) discoverReplicas(listed []wire.Listed) {
	for _, replica := range listed {
		if g.core.lookedUp(replica.Addr) && g.serverAt(replica.Addr) == nil {
			g.addReplica(replica.Addr).notice("+slave")
		}
	}
}
