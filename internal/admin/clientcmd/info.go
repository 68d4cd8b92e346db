package clientcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// CLIENT INFO

func info(c *command.Ctx) error {
	c.W.Verbatim("txt", appendInfo(nil, c, exec.SessionOf(c)))
	return nil
}

// appendInfo appends the line that describes s.
func appendInfo(dst []byte, c *command.Ctx, s *session.Session) []byte {
	return append(exec.WorkerOf(c).Turn.View().AppendInfo(dst, s), '\n')
}
