package verify

import (
	"context"

	"sigrun/internal/net/client"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/tools/shared/remote"
)

// The commands that a server may lack.
const (
	fieldExpiry = "HPEXPIRETIME" // without this command, hash fields never expire
	vectorRange = "VRANGE"       // the handler gets the error
)

// queue collects the next pipeline for one server. Each command has a handler, which may queue further commands.
type queue struct {
	conn     *remote.Conn
	commands []remote.Command
	handlers []handler
	scratch  []byte
	values   *rdbstat.Values // nil until a payload is loaded
}

type handler struct {
	handle      func(client.Reply)
	takesErrors bool
}

// ask queues a command. handle gets the reply, unless that is an error.
func (q *queue) ask(command remote.Command, handle func(client.Reply)) {
	q.commands = append(q.commands, command)
	q.handlers = append(q.handlers, handler{handle: handle})
}

// try queues a command. handle gets the reply, even if it is an error.
func (q *queue) try(command remote.Command, handle func(client.Reply)) {
	q.ask(command, handle)
	q.handlers[len(q.handlers)-1].takesErrors = true
}

// keyChanged are parts of the errors for a key that a client has just deleted or replaced.
var keyChanged = []string{"WRONGTYPE", "NOGROUP", "no such key", "key does not exist"}

// run sends pipelines until the handlers ask for no more.
func (q *queue) run(ctx context.Context) error {
	for len(q.commands) > 0 {
		commands, handlers := q.commands, q.handlers
		q.commands, q.handlers = nil, nil
		replies, err := q.conn.Pipeline(ctx, commands...)
		if err != nil {
			return err
		}

		for i, reply := range replies {
			if err := handlers[i].dispatch(commands[i][0], reply); err != nil {
				return err
			}
		}
	}
	return nil
}

// dispatch passes the reply to a command on to the handler. It returns an error reply that ends the comparison.
func (h handler) dispatch(command string, reply client.Reply) error {
	switch {
	case reply.Err == nil, h.takesErrors:
		h.handle(reply)
	case command == vectorRange && remote.Unknown(reply.Err):
		h.handle(reply)
	case command == fieldExpiry && remote.Unknown(reply.Err):
	case remote.Refused(reply.Err, keyChanged...): // the digest is incomplete, so the key is read again
	default:
		return reply.Err
	}
	return nil
}

func (q *queue) close() {
	if q.values != nil {
		_ = q.values.Close() // only frees memory
	}
}
