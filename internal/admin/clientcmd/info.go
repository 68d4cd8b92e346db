package clientcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// CLIENT INFO

func info(c *command.Ctx) error {
	line := exec.WorkerOf(c).Turn.View().AppendInfo(nil, exec.SessionOf(c))
	c.W.Verbatim("txt", append(line, '\n'))
	return nil
}
