package replcmd

import (
	"sync"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sys/logs"
)

// WrapPublish wraps the handler of PUBLISH, so that replication hears what Sentinels tell each other.
//
// A Sentinel hello message can make this server refuse writes. It can also make any Sentinel implementation reconfigure
// its servers, and log in at an address of the sender's choice. So a hello is dropped unless its sender is allowed to
// run REPLICAOF anyway.
func WrapPublish(s Server, publish command.Handler) command.Handler {
	var warned sync.Once
	return func(c *command.Ctx) error {
		switch {
		case string(c.Arg(1)) != wire.HelloChannel: // an ordinary message
		case exec.SessionOf(c).Is(session.Primary): // the primary may not have checked the sender
		case exec.MayRun(c, "replicaof", "no", "one") || exec.MayRun(c, "slaveof", "no", "one"):
			if !hidesReplicaOf(c) {
				s.Replication().SentinelHello(c.Arg(2))
			}
		default:
			warned.Do(func() {
				c.Logf(logs.Warning, "Dropping messages to %s from users who may not run REPLICAOF. "+
					"The first came from %q.", wire.HelloChannel, exec.SessionOf(c).User().Name())
			})
			c.W.Int(0)
			return nil
		}
		return publish(c)
	}
}

// hidesReplicaOf reports whether rename-command has removed both REPLICAOF and SLAVEOF. The ACL then does not tell who
// can run the command.
func hidesReplicaOf(c *command.Ctx) bool {
	table := exec.EngineOf(c).Table
	return table.Lookup([]byte("replicaof")) == nil && table.Lookup([]byte("slaveof")) == nil
}
