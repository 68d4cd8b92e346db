package exec

import (
	"net/netip"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/sys/logs"
)

// accept counts a new session as a client, or sends it a refusal and closes it. It
// reports whether s may stay.
func (cl *clientLimits) accept(s *session.Session) bool {
	counts := &cl.w.engine.Sessions.Counts
	refusal := cl.refusal(s, counts.Clients.Add(1))
	if refusal == "" {
		counts.Accepted.Add(1)
		return true
	}
	counts.Clients.Add(-1)
	counts.Rejected.Add(1)
	s.Set(session.Rejected, true)
	s.Conn.Write([]byte(refusal))
	s.Quit()
	return false
}

// refusal returns the error reply that rejects the new session s, or "" if s is accepted. clients is the number of
// connected clients, including s.
func (cl *clientLimits) refusal(s *session.Session, clients int64) string {
	if s.Is(session.Shard) { // clients must not be able to cut the shards off from each other
		return ""
	}
	if clients > cl.w.engine.Config.Int(config.MaxClients) {
		return "-ERR max number of clients reached\r\n"
	}
	if s.Conn.Loop().Crowded() {
		cl.w.engine.ClientLog.Logf(logs.Warning,
			"Memory is short. Refusing a new client, because there are %d.", clients)
		return "-ERR max number of clients reached\r\n"
	}
	if cl.w.engine.Sessions.Users.Default().NoPass() && !admitsWithoutPassword(cl.w.engine.Config, s) {
		return protectedText
	}
	return ""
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
