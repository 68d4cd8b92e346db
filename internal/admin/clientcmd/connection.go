package clientcmd

import (
	"bytes"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
)

// PING [message]

func ping(c *command.Ctx) error {
	if s := exec.SessionOf(c); len(c.Argv) <= 2 && s.Is(session.Subscribed) && s.Proto() == 2 {
		c.W.Array(2) // a RESP2 subscriber expects the format of a pub/sub message
		c.W.BulkString("pong")
		c.W.Bulk(bytes.Join(c.Argv[1:], nil))
		return nil
	}
	switch len(c.Argv) {
	case 1:
		c.W.Raw(resp.Pong)
	case 2:
		c.W.Bulk(c.Argv[1])
	default:
		return command.ReplyError("ERR wrong number of arguments for 'ping' command")
	}
	return nil
}

// ECHO message

func echo(c *command.Ctx) error {
	c.W.Bulk(c.Argv[1])
	return nil
}

// SELECT index

const errNotInt32 = command.ReplyError("ERR value is out of range, value must between -2147483648 and 2147483647")

func selectDB(c *command.Ctx) error {
	s := exec.SessionOf(c)
	n, ok := num.ParseInt(c.Argv[1])
	switch {
	case !ok:
		return command.ErrNotInteger
	case int64(int32(n)) != n:
		return errNotInt32
	case n < 0 || n >= int64(c.Tx.Keyspace().Databases()):
		return command.ErrDBIndex
	}
	s.DB = int(n)
	c.W.OK()
	return nil
}

// QUIT

// quit closes the connection once all of its replies are sent.
func quit(c *command.Ctx) error {
	c.W.OK()
	exec.SessionOf(c).Quit()
	return nil
}

// RESET

func reset(c *command.Ctx) error {
	exec.ResetSession(c)
	c.W.SimpleString("RESET")
	return nil
}

// READONLY, READWRITE

func setReadOnly(on bool) command.Handler {
	return func(c *command.Ctx) error {
		exec.SessionOf(c).Set(session.ReadOnly, on)
		c.W.OK()
		return nil
	}
}
