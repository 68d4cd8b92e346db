package replcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/sentinel/wire"
)

// Overhearing wraps the handler of PUBLISH, so that replication hears what Sentinels tell each other.
func Overhearing(s Server, publish command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if string(c.Arg(1)) == wire.HelloChannel {
			s.Replication().Overhear(c.Arg(2))
		}
		return publish(c)
	}
}
