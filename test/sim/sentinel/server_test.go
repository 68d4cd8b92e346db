package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
	"sigrun/internal/repl/wire"
	"sigrun/test/sim"
	"sigrun/test/sim/replication"
)

// server adds to a machine of the replication simulation the commands that Sentinels send. It implements
// replication.Sentinels.
type server struct {
	*replication.Machine
	f        *fleet
	runID    string
	priority int
	sessions []*session

	pausedUntil time.Duration // CLIENT PAUSE WRITE
	refusal     string        // the error for each command of a transaction, or ""
}

// serverSettings are Sigrun's defaults, with some of the choices that change how a sync proceeds.
func serverSettings(w *sim.World, announcedPort int) repl.Settings {
	return repl.Settings{
		Timeout:     time.Minute,
		DualChannel: w.OneIn(2),
		Primary: repl.PrimarySettings{
			BacklogSize:      1 << 20,
			BacklogTTL:       time.Hour,
			PingPeriod:       10 * time.Second,
			Diskless:         true,
			DisklessDelay:    sim.Pick(w, 0, 5*time.Second),
			FileVersion:      80,
			MaxLag:           10 * time.Second,
			StopWhenReplaced: true,
		},
		Replica: repl.ReplicaSettings{AnnouncePort: announcedPort, Version: "9.1.0", KeepData: true},
	}
}

func (s *server) start() {
	s.runID = s.f.newID()
	s.sessions = nil
	s.pausedUntil = 0
	s.Boot()
}

func (s *server) isPrimary() bool { return !s.Server.Conditions().Replica }

func (s *server) paused() bool {
	return s.Server.Conditions().HoldWrites || s.f.w.Now() < s.pausedUntil
}

func (s *server) writable() bool { return s.Server.Writable() && !s.paused() }

func (s *server) Accept(c *sim.Conn) {
	from := &session{}
	from.run = func(command []string) { s.serve(from, command) }
	from.pipe = s.f.newPipe(c, from.receive, s.forgetClosed)
	s.sessions = append(s.sessions, from)
}

func (s *server) Subscribers() (count int) {
	for _, o := range s.sessions {
		if o.subscribed {
			count++
		}
	}
	return count
}

func (s *server) forgetClosed() {
	s.sessions = slices.DeleteFunc(s.sessions, func(o *session) bool { return o.closed })
}

// serve runs a command, holds it back, or queues it in a transaction.
func (s *server) serve(from *session, command []string) {
	name := command[0]
	switch {
	case name == "PUBLISH" && s.paused():
		from.held = true
		from.input = slices.Insert(from.input, 0, command)
		s.After(50*time.Millisecond, from.resume)
	case from.queued == nil:
		from.send(s.execute(from, command))
	case s.refusal != "" || from.aborted:
		from.aborted = name != "EXEC"
		if name == "EXEC" {
			from.queued = nil
		}
		from.send(resp.Reply{Err: resp.ReplyError(cmp.Or(s.refusal, "EXECABORT"))})
	case name == "EXEC":
		var all resp.Reply
		for _, queued := range from.queued {
			all.Elems = append(all.Elems, s.execute(from, queued))
		}
		from.queued = nil
		from.send(all)
	default:
		from.queued = append(from.queued, command)
		from.send(ok)
	}
}

func (s *server) execute(from *session, command []string) resp.Reply {
	name, args := command[0], command[1:]
	switch name {
	case "PING":
		return pong
	case "INFO":
		return resp.Reply{Text: fmt.Sprintf("run_id:%s\nslave_priority:%d\n%s", s.runID, s.priority, s.Server.Info())}
	case "SLAVEOF":
		return resp.Reply{Err: s.replicaOf(args[0], args[1])}
	case "FAILOVER":
		return resp.Reply{Err: s.failover(args)}
	case "MULTI":
		from.queued = [][]string{}
	case "SUBSCRIBE":
		from.subscribed = true
	case "PUBLISH":
		s.publish(args[0], args[1])
	case "CONFIG":
		s.Server.RewriteConfig()
	case "CLIENT":
		s.client(from, args)
	default:
		panic("unexpected command " + name)
	}
	return ok
}

func (s *server) publish(channel, text string) {
	hello, _ := wire.ParseHello(text)
	s.Server.SentinelHello(repl.Addr(hello.Primary), hello.ConfigEpoch)

	var message any = triple("message", channel, text)
	for _, o := range s.sessions {
		if o.subscribed {
			o.send(message)
		}
	}
}

// client is CLIENT KILL TYPE type, CLIENT PAUSE milliseconds WRITE and CLIENT UNPAUSE. It ignores SETNAME.
func (s *server) client(from *session, args []string) {
	switch args[0] {
	case "KILL":
		for _, o := range s.sessions {
			if o != from && o.subscribed == (args[2] == "pubsub") {
				o.close()
			}
		}
		s.forgetClosed()
	case "PAUSE":
		s.pausedUntil = max(s.pausedUntil, s.f.w.Now()+millis(args[1]))
	case "UNPAUSE":
		s.pausedUntil = 0
	}
}

func (s *server) replicaOf(host, port string) error {
	if host == "NO" {
		return s.Server.Promote()
	}
	to, _ := wire.ParseAddr(host, port)
	if host == s.Name {
		s.f.w.Failf(notOwnReplica, "%s is told to follow %v", s.Name, to)
	}
	return s.Server.Follow(repl.Addr(to))
}

// failover is FAILOVER ABORT, or FAILOVER TO host port TIMEOUT milliseconds.
func (s *server) failover(args []string) error {
	if args[0] == "ABORT" {
		return s.Server.AbortFailover()
	}
	to, _ := wire.ParseAddr(args[1], args[2])
	return s.Server.Failover(repl.FailoverRequest{Target: (*repl.Addr)(&to), Timeout: millis(args[4])})
}

func millis(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}
