package server

import (
	"errors"
	"net"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"

	"sigrun/internal/clock"
	"sigrun/internal/config"
	"sigrun/internal/logs"
	"sigrun/internal/netio"
	"sigrun/internal/vfs"
)

// ports are the listeners for TCP connections, changed by settings only.
type ports struct{ tcp, tls []*netio.Listener }

// listen opens all listeners that the settings ask for.
func (s *Server) listen() error {
	if err := s.startTLS(); err != nil {
		return err
	}
	for _, l := range []struct {
		name   string
		port   config.ID
		listen func() error
	}{{"tcp", config.Port, s.listenTCP}, {"tls", config.TLSPort, s.listenTLS}} {
		if err := l.listen(); err != nil {
			s.Logf(logs.Warning, "Failed listening on port %d (%s), aborting.", s.Config.Int(l.port), l.name)
			return err
		}
	}
	if path := s.Config.String(config.UnixSocket); path != "" {
		return s.listenUnix(path)
	}
	if s.OwnProcess && len(s.ports.tcp)+len(s.ports.tls) == 0 {
		s.Logf(logs.Warning, "Configured to not listen anywhere, exiting.")
		return errNowhere
	}
	return nil
}

var errNowhere = errors.New("no port or Unix socket to listen on")

func (s *Server) listenUnix(path string) error {
	o := s.listenOptions()
	o.Perm = uint32(s.Config.Int(config.UnixSocketPerm))
	if name := s.Config.String(config.UnixSocketGroup); name != "" {
		id, err := groupID(name)
		if err != nil {
			s.Logf(logs.Warning, "Failed finding group '%s' for the Unix socket: %v", name, err)
			return err
		}
		o.Group = &id
	}
	s.clearSocketPath(path)
	if _, err := s.net.Listen("unix", path, o); err != nil {
		s.Logf(logs.Warning, "Failed opening Unix socket: bind: %s", vfs.Reason(err))
		return err
	}
	return nil
}

// clearSocketPath makes room for the Unix socket. It keeps a file with content under another
// name, in case the path is a mistake. If it fails, bind reports that.
func (s *Server) clearSocketPath(path string) {
	switch info, err := s.FS.Stat(path); {
	case err != nil, info.Mode().IsRegular() && info.Size() == 0: // the error may be a dangling link
		_ = s.FS.Remove(path)
	case info.Mode().IsRegular():
		kept := path + ".replaced-" + strconv.FormatInt(clock.Millis(s.Clock), 10)
		if s.FS.Rename(path, kept) == nil {
			s.Logf(logs.Warning, "A regular file was in the place of the Unix socket. It is now %s.", kept)
		}
	}
}

func groupID(name string) (int, error) {
	g, err := user.LookupGroup(name)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(g.Gid)
}

// tellReady logs how clients can connect.
func (s *Server) tellReady() {
	for _, l := range []struct {
		name string
		open bool
	}{{"tcp", s.Config.Int(config.Port) != 0}, {"unix", s.Config.String(config.UnixSocket) != ""}, {"tls", s.Config.Int(config.TLSPort) != 0}} {
		if l.open {
			s.Logf(logs.Notice, "Ready to accept connections %s", l.name)
		}
	}
}

func (s *Server) listenOptions() netio.ListenOptions {
	return netio.ListenOptions{
		Backlog:   int(s.Config.Int(config.TCPBacklog)),
		KeepAlive: time.Duration(s.Config.Int(config.TCPKeepAlive)) * time.Second,
	}
}

func (s *Server) listenTCP() (err error) {
	s.ports.tcp, err = s.listenOn(s.Config.Int(config.Port), s.listenOptions())
	return err
}

func (s *Server) listenTLS() (err error) {
	o := s.listenOptions()
	o.TLS = s.handshake
	s.ports.tls, err = s.listenOn(s.Config.Int(config.TLSPort), o)
	return err
}

// listenOn listens on all addresses of the setting bind. An address with a
// leading minus may be missing on this machine. After an error it listens on
// none.
func (s *Server) listenOn(port int64, o netio.ListenOptions) (all []*netio.Listener, err error) {
	if port == 0 {
		return nil, nil
	}
	for _, addr := range s.Config.Addresses(config.Bind) {
		name, optional := strings.CutPrefix(addr, "-")
		network, host := networkOf(name)
		ln, err := s.net.Listen(network, net.JoinHostPort(host, strconv.FormatInt(port, 10)), o)
		if err == nil {
			all = append(all, ln)
			continue
		}
		s.Logf(logs.Warning, "Warning: Could not create server TCP listening socket %s:%d: bind: %s", name, port, vfs.Reason(err))
		if !isMissing(err, optional) {
			unlisten(all)
			return nil, err
		}
	}
	return all, nil
}

// isMissing reports whether err means that the machine lacks an address, which may be
// so if that is optional, or a whole family of them.
func isMissing(err error, optional bool) bool {
	return optional && errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)
}

// networkOf is what an address of the setting bind means to netio.
func networkOf(name string) (network, host string) {
	switch {
	case name == "*":
		return "tcp4", ""
	case name == "::*":
		return "tcp6", ""
	case strings.Contains(name, ":"):
		return "tcp6", name
	}
	return "tcp4", name
}

func unlisten(all []*netio.Listener) {
	for _, ln := range all {
		_ = ln.Close() // fails only if the server has closed it already
	}
}

// The answers to a change of port or bind that the system doesn't allow.
var (
	errPort = errors.New("Unable to listen on this port. Check server logs.")
	errBind = errors.New("Failed to bind to specified addresses.")
)

// movePort follows a change of the setting port. If that fails the setting will be
// taken back, and the same is done for it.
func (s *Server) movePort() error {
	unlisten(s.ports.tcp)
	if s.listenTCP() != nil {
		return errPort
	}
	return nil
}

// moveTLSPort follows a change of the setting tls-port.
func (s *Server) moveTLSPort() error {
	if s.ports.tls == nil && s.Config.Int(config.TLSPort) != 0 {
		if err := s.loadTLS(); err != nil {
			return err
		}
	}
	unlisten(s.ports.tls)
	if s.listenTLS() != nil {
		return errPort
	}
	return nil
}

// rebind follows a change of the setting bind.
func (s *Server) rebind() error {
	unlisten(s.ports.tcp)
	unlisten(s.ports.tls)
	if errors.Join(s.listenTCP(), s.listenTLS()) != nil {
		return errBind
	}
	return nil
}

// ListenAt lets clients in at another address than those of the settings: a
// network and an address as for netio.Server.Listen. It returns where that is.
func (s *Server) ListenAt(network, addr string) (string, error) {
	ln, err := s.net.Listen(network, addr, netio.ListenOptions{})
	if err != nil {
		return "", err
	}
	return ln.Addr(), nil
}

// Attach serves the other end of nc as a client. The server owns nc.
func (s *Server) Attach(nc net.Conn) error { return s.net.Attach(nc) }
