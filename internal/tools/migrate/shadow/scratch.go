package shadow

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/net/netio"
	"sigrun/internal/server"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/remote"
)

// maxScratchString is the most bytes in an argument, and in what SETRANGE or SETBIT creates. A line of MONITOR is no
// longer.
const maxScratchString = 1 << 20

// scratch is an empty Sigrun inside this process, whose parsers stand in for those of the new server. Its input is
// untrusted, so it has no files, no socket and little memory, and it never runs a script. It is safe for concurrent
// use.
type scratch struct {
	server *server.Server
	mu     sync.Mutex
	conn   *client.Conn
}

func startScratch() (*scratch, error) {
	files := vfs.NewMem()
	cfg := config.New(config.Options{
		FS: config.Files(files), WorkDir: "/", Version: version.Valkey, Memory: server.Memory,
	})
	err := errors.Join(
		cfg.Assign(config.Port, "0"),
		cfg.Assign(config.Save, ""),
		cfg.Assign(config.MaxMemory, "64mb"), // limits what a module reserves
		cfg.Assign(config.ProtoMaxBulkLen, strconv.Itoa(maxScratchString)),
	)
	if err != nil {
		return nil, err
	}
	engine, err := server.Start(server.Options{Config: cfg, FS: files, Clock: clock.Real, Driver: netio.DriverNet})
	if err != nil {
		return nil, err
	}
	ours, theirs := net.Pipe()
	s := &scratch{server: engine, conn: client.NewConn(ours)}
	if err := engine.Attach(theirs); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *scratch) close() {
	s.conn.Close()
	_ = s.server.Close() // a scratch server has nothing to save
	s.server.Wait()
}

// tryWrite refuses a write to keys that has a syntax error. It does not run other commands, nor MIGRATE, which would
// open a connection, nor RESTORE, whose payload may expand to any size.
func (s *scratch) tryWrite(c *call) (outcome, error) {
	writesKeys := len(c.keys) > 0 && c.spec.Is(command.Write)
	if !writesKeys || c.spec.RunsScript() || c.spec.Restores() || c.name == "migrate" {
		return outcome{kind: accepted}, nil
	}
	reply, err := s.transaction(c.command(), append(remote.Command{"DEL"}, c.keys...))
	if reply.Err != nil && c.spec.IsSyntaxError(reply.Err.Error()) {
		return refuse(errorText(reply.Err)), err
	}
	return outcome{kind: accepted}, err
}

// compile refuses a script that does not compile.
func (s *scratch) compile(body string) (outcome, error) {
	if len(body) > maxScratchString {
		return skip(longScript), nil
	}
	reply, err := s.transaction(remote.Command{"SCRIPT", "LOAD", body}, remote.Command{"SCRIPT", "FLUSH", "SYNC"})
	if reply.Err != nil {
		return refuse(errorText(reply.Err)), err
	}
	return outcome{kind: accepted}, err
}

// transaction runs trial and then undo, and returns the reply to trial. In a transaction no command blocks.
func (s *scratch) transaction(trial, undo remote.Command) (client.Reply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	replies, err := s.conn.Pipeline(remote.Command{"MULTI"}, trial, undo, remote.Command{"EXEC"})
	if err != nil {
		return client.Reply{}, fmt.Errorf("cannot check %s: %w", trial[0], err)
	}
	return replies[3].At(0), nil
}
