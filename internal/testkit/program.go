package testkit

import (
	"errors"
	"os/exec"
	"testing"
)

// ErrExited is why TryStart fails for a server that has ended by itself.
var ErrExited = errors.New("exited")

// Program says how to run a server that StartSigrun and StartPeer do not cover. Only Name and Command are required.
type Program struct {
	Name    string   // for messages
	Command []string // the binary, and the words that come before the config file and the options
	Host    string   // listen address; the default is loopback
	Port    int      // a port from FreePort; 0 picks one
	Dir     string   // working directory; the default is a new temporary one
	Env     []string // added to the environment
	// MayLoad lets Start return while the server is still loading its data.
	MayLoad bool
	// Launch takes the place of Cmd.Start, for example to pin the process to some cores.
	Launch func(*exec.Cmd) error
}

// Start starts the server, with args as in StartPeer.
func (p Program) Start(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, p.server(), args)
}

// TryStart starts the server, and returns an error instead of failing the test. It returns the Server even then, for
// its log and exit state.
func (p Program) TryStart(t testing.TB, args ...string) (*Server, error) {
	t.Helper()
	s := p.server()
	return s, s.tryStart(t, args)
}

func (p Program) server() *Server {
	return &Server{
		name:    p.Name,
		binary:  p.Command[0],
		word:    p.Command[1:],
		Host:    p.Host,
		Port:    p.Port,
		mayLoad: p.MayLoad,
		Dir:     p.Dir,
		env:     p.Env,
		launch:  p.Launch,
	}
}
