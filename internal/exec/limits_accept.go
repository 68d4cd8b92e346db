package exec

import (
	"net/netip"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

const fullText = "-ERR max number of clients reached\r\n"

// localPlaces is how many connections beyond maxclients a member of a group takes on its local port, so that an
// administrator gets in without having prepared for it.
const localPlaces = 10

// accept counts a new session as a client, or sends it a refusal and closes it. It
// reports whether s may stay.
func (cl *clientLimits) accept(s *session.Session) bool {
	e := cl.w.engine
	counts := &e.Sessions.Counts
	if e.Config.HasPriority(s.Conn.Socket().Remote().Addr()) {
		s.Set(session.Priority, true)
		counts.Priority.Add(1)
	}
	if refusal := cl.refusal(s, counts.Clients.Add(1)); refusal != "" {
		cl.refuse(s, refusal)
		return false
	}
	counts.Accepted.Add(1)
	if s.Is(session.Newcomer) && !s.Is(session.Priority) {
		e.Sessions.AddNewcomer(s)
	}
	return true
}

// refusal returns the error reply that rejects the new session s, or "" if s is accepted. clients is the number of
// connected clients, including s.
func (cl *clientLimits) refusal(s *session.Session, clients int64) string {
	if s.Is(session.Shard) { // clients must not be able to cut the shards off from each other
		return ""
	}
	e := cl.w.engine
	most, reserved, priority := e.Config.Int(config.MaxClients), e.Config.ReservedClients(),
		e.Sessions.Counts.Priority.Load()
	full := clients > most || !s.Is(session.Priority) && clients-priority > most-reserved
	hasReserve := s.Is(session.Priority) && priority <= reserved
	if full && e.Hooks.Local != nil && e.Hooks.Local(s) {
		full = clients > most+localPlaces
	}
	switch {
	case full && !quota.AnyLimit(e.Config):
		return fullText
	case !hasReserve && s.Conn.Loop().Crowded():
		e.ClientLog.Logf(logs.Warning, "Memory is short. Refusing a new client, because there are %d.", clients)
		return fullText
	case e.Sessions.Users.Default().NoPass() && !admitsWithoutPassword(e.Config, s):
		return protectedText
	case full && !cl.makeWay():
		return fullText
	}
	return ""
}

// makeWay has the oldest connection closed that belongs to no user yet, and reports whether there is one. Otherwise a
// user could fill the server despite its limit, by opening all its connections before it logs in on any.
func (cl *clientLimits) makeWay() bool {
	s := cl.w.engine.Sessions.TakeNewcomer()
	if s == nil {
		return false
	}
	s.Conn.Post(func(w *worker) {
		switch {
		case s.Is(session.Closing):
		case s.Is(session.Newcomer):
			w.limits.refuse(s, fullText)
		default: // it has logged in meanwhile
			w.limits.makeWay()
		}
	})
	return true
}

// refuse sends s a line that answers no request, and turns s away.
func (cl *clientLimits) refuse(s *session.Session, line string) {
	s.Conn.Write([]byte(line))
	cl.turnAway(s)
}

// turnAway closes s after its replies. Its place is free at once.
func (cl *clientLimits) turnAway(s *session.Session) {
	counts := &cl.w.engine.Sessions.Counts
	counts.Rejected.Add(1)
	if s.Is(session.Priority) {
		counts.PriorityRejected.Add(1)
	}
	cl.uncount(s)
	s.Set(session.Rejected, true)
	s.Quit()
}

// uncount stops counting s as a client, and as a connection of its user.
func (cl *clientLimits) uncount(s *session.Session) {
	s.Leave()
	if s.Is(session.Rejected) {
		return
	}
	cl.w.engine.Sessions.RemoveNewcomer(s)
	counts := &cl.w.engine.Sessions.Counts
	counts.Clients.Add(-1)
	if s.Is(session.Priority) {
		counts.Priority.Add(-1)
	}
}

// admitsWithoutPassword reports whether protected-mode lets s connect to a server that has no password.
func admitsWithoutPassword(cfg *config.Store, s *session.Session) bool {
	mode := cfg.Int(config.ProtectedMode)
	return mode == config.ProtectedNo || s.Local() ||
		mode == config.ProtectedPrivate && isPrivate(s.Conn.Socket().Remote().Addr())
}

// sharedAddresses (RFC 6598) are not routed on the internet either. Some clouds give them to pods.
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

func isPrivate(a netip.Addr) bool {
	return a.IsPrivate() || a.IsLinkLocalUnicast() || sharedAddresses.Contains(a.Unmap())
}

// httpWarningEvery is the least time between two warnings about HTTP.
const httpWarningEvery = time.Minute

// refuseHTTP closes a session that sent an HTTP request, without a reply. A web page
// could otherwise make a browser on a trusted machine send commands.
func (cl *clientLimits) refuseHTTP(s *session.Session) {
	warned := &cl.w.engine.httpWarned
	now, last := cl.w.turn.clock.Wall(), warned.Load()
	if (now > last.Add(httpWarningEvery) || now < last) && warned.CompareAndSwap(last, now) {
		cl.w.engine.ClientLog.Logf(logs.Warning,
			"Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to Valkey. "+
				"This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your Valkey instance. "+
				"Connection from %s aborted.", s.Conn.Socket().RemoteAddr())
	}
	s.Abort(command.ErrHTTP)
}

const protectedText = "-DENIED Running in protected mode because protected mode is enabled and no password is set " +
	"for the default user. " +
	"In this mode connections are only accepted from the loopback interface. " +
	"If you want to connect from external computers, you may adopt one of the following solutions: " +
	"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting from the same host the server is running, " +
	"however MAKE SURE it's not publicly accessible from internet if you do so. Use CONFIG REWRITE to make this change permanent. " +
	"2) Alternatively you can just disable the protected mode by editing the configuration file, and setting the protected mode option to 'no', and then restarting the server. " +
	"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
	"4) Set up an authentication password for the default user. " +
	"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside.\r\n"
