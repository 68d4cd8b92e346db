package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/server"
)

// daemonMark is in the environment of a process that daemonize has put into the background.
const daemonMark = "_SIGRUN_DAEMON"

// defaultPIDFile is where a daemon writes its process ID unless pidfile is set.
const defaultPIDFile = "/var/run/valkey.pid"

// daemonizes reports whether the server should run in the background, and does not yet. A supervisor needs it to stay
// in the foreground.
func (p *process) daemonizes() bool {
	return p.cfg.Bool(config.Daemonize) && !p.daemon && server.Supervisor(p.cfg) == "no"
}

// startDaemon starts this program again, in a session of its own and without a terminal, because a Go program cannot
// fork. The child gets the same arguments, directory and standard input, so it reads the same settings.
func (p *process) startDaemon() int {
	program, err := os.Executable()
	if err == nil {
		err = p.spawn(exec.Command(program))
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "Can't start in the background: %v\n", err)
		return 1
	}
	return 0
}

// spawn starts the daemon, and waits until it has detached or failed.
func (p *process) spawn(c *exec.Cmd) error {
	c.Args = os.Args
	c.Dir = p.startDir
	c.Env = append(os.Environ(), daemonMark+"=1")
	c.SysProcAttr = ownSession()
	input, err := c.StdinPipe()
	if err != nil {
		return err
	}

	messages, err := c.StderrPipe()
	if err != nil {
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}

	_, _ = input.Write(p.input.Bytes()) // fails only if the daemon has ended, which shows below
	_ = input.Close()
	text, err := bufio.NewReader(messages).ReadString(detachMark)
	if err == nil {
		return nil
	}
	fmt.Fprint(os.Stderr, text)
	return c.Wait()
}

// The parent reads the daemon's standard error until detachMark, so that a failed start shows
// on the terminal and in the exit status. It waits only daemonLoadWait for the data to load:
// init systems give up on a parent that stays.
const (
	detachMark     = 0
	daemonLoadWait = 10 * time.Second
)

// detach lets the parent of a daemon exit with success.
func (p *process) detach() {
	if p.daemon {
		_, _ = os.Stderr.Write([]byte{detachMark})
	}
}
