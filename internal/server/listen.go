package server

import (
	"errors"
	"io"
	"net"
	"os/user"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum/member"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/sockets"
	"sigrun/internal/sys/vfs"
)

// listeners holds the configured listening sockets. After startup, only config hooks change them.
type listeners struct {
	*Options
	net         *netio.Server
	credentials *credentials
	tcp, tls    []*netio.Listener
	unix        *netio.Listener // nil without unixsocket
	// divert lets a quorum group take over new connections on port and tls-port; see netio.ListenOptions.Divert.
	divert    func() func(net.Conn, *netio.Listener)
	extraPort atomic.Int64 // the port that Server.ListenAt last opened
}

// open opens all listeners that the settings ask for.
func (l *listeners) open() error {
	if err := l.credentials.apply(); err != nil {
		l.Logf(logs.Warning, "Failed to configure TLS. Check logs for more info.")
		return err
	}
	for _, kind := range []struct {
		name   string
		port   config.ID
		listen func() error
	}{
		{"tcp", config.Port, l.listenTCP},
		{"tls", config.TLSPort, l.listenTLS},
		{"quorum-local-port", config.QuorumLocalPort, l.listenLocal},
	} {
		if err := kind.listen(); err != nil {
			l.Logf(logs.Warning, "Failed listening on port %d (%s), aborting.", l.Config.Int(kind.port), kind.name)
			return err
		}
	}
	if path := l.Config.String(config.UnixSocket); path != "" {
		return l.listenUnix(path)
	}
	if l.OwnProcess && len(l.tcp)+len(l.tls) == 0 {
		l.Logf(logs.Warning, "Configured to not listen anywhere, exiting.")
		return errNowhere
	}
	return nil
}

var errNowhere = errors.New("no port or Unix socket to listen on")

func (l *listeners) listenUnix(path string) error {
	o := l.listenOptions()
	o.Perm = uint32(l.Config.Int(config.UnixSocketPerm))
	if name := l.Config.String(config.UnixSocketGroup); name != "" {
		id, err := groupID(name)
		if err != nil {
			l.Logf(logs.Warning, "Failed finding group '%s' for the Unix socket: %v", name, err)
			return err
		}
		o.Group = &id
	}
	l.clearSocketPath(path)
	ln, err := l.net.Listen("unix", path, o)
	for waited := time.Duration(0); errors.Is(err, syscall.EADDRINUSE) && waited < socketTimeout; waited += socketPoll {
		clock.Sleep(socketPoll)
		ln, err = l.net.Listen("unix", path, o)
	}
	if err != nil {
		l.Logf(logs.Warning, "Failed opening Unix socket: bind: %s", vfs.Reason(err))
		return err
	}
	l.unix = ln
	return nil
}

// At startup the server retries a Unix socket that is in use for socketTimeout. Its owner may just have been killed.
const (
	socketTimeout = time.Second
	socketPoll    = 50 * time.Millisecond
)

// removeSocketFile removes the file of the Unix socket, if that is still this server's.
func (l *listeners) removeSocketFile() {
	if l.unix != nil {
		l.Logf(logs.Notice, "Removing the unix socket file.")
		l.unix.RemoveFile() // needed only if the server exits without closing the listener
	}
}

// clearSocketPath moves a regular file or dangling link out of the way of the Unix socket. A file with content is
// renamed instead of deleted, in case the path is a mistake. Errors are left for bind to report.
func (l *listeners) clearSocketPath(path string) {
	switch info, err := l.FS.Stat(path); {
	case errors.Is(err, vfs.ErrNotExist), err == nil && info.Mode().IsRegular() && info.Size() == 0:
		// A file that does not exist may be a dangling link.
		_ = l.FS.Remove(path)
	case err == nil && info.Mode().IsRegular():
		kept := path + ".replaced-" + strconv.FormatInt(int64(clock.Millis(l.Clock)), 10)
		if l.FS.Rename(path, kept) == nil {
			l.Logf(logs.Warning, "A regular file was in the place of the Unix socket. It is now %s.", kept)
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

// logReady logs how clients can connect.
func (l *listeners) logReady() {
	if l.Config.Int(config.Port) != 0 {
		l.Logf(logs.Notice, "Ready to accept connections tcp")
	}
	if l.Config.String(config.UnixSocket) != "" {
		l.Logf(logs.Notice, "Ready to accept connections unix")
	}
	if l.Config.Int(config.TLSPort) != 0 {
		l.Logf(logs.Notice, "Ready to accept connections tls")
	}
}

func (l *listeners) listenOptions() netio.ListenOptions {
	return netio.ListenOptions{Options: sockets.Options{
		Backlog:   int(l.Config.Int(config.TCPBacklog)),
		KeepAlive: time.Duration(l.Config.Int(config.TCPKeepAlive)) * time.Second,
	}}
}

// publicOptions returns the options for port and tls-port. In a quorum group, connections to these ports are forwarded
// to the leader.
func (l *listeners) publicOptions() netio.ListenOptions {
	o := l.listenOptions()
	o.Tag, o.Divert = member.PublicTag, l.divert
	return o
}

// listenLocal opens quorum-local-port. It needs TLS if the server has no plain port.
func (l *listeners) listenLocal() error {
	o := l.listenOptions()
	if l.Config.Int(config.Port) == 0 && l.Config.Int(config.TLSPort) != 0 {
		o.TLS = l.credentials.handshake
	}
	_, err := l.listenOn(l.Config.Int(config.QuorumLocalPort), o)
	return err
}

func (l *listeners) listenTCP() (err error) {
	l.tcp, err = l.listenOn(l.Config.Int(config.Port), l.publicOptions())
	return err
}

func (l *listeners) listenTLS() (err error) {
	o := l.publicOptions()
	o.TLS = l.credentials.handshake
	l.tls, err = l.listenOn(l.Config.Int(config.TLSPort), o)
	return err
}

func (l *listeners) listenOn(port int64, o netio.ListenOptions) ([]*netio.Listener, error) {
	return listenOnAll(l.Options, port, func(network, addr string) (*netio.Listener, error) {
		return l.net.Listen(network, addr, o)
	})
}

// listenOnAll listens on all addresses of the setting bind. An address with a
// leading minus may be missing on this machine. After an error it listens on
// none.
func listenOnAll[L io.Closer](
	o *Options, port int64, listen func(network, addr string) (L, error),
) (all []L, err error) {
	if port == 0 {
		return nil, nil
	}
	for _, addr := range o.Config.Words(config.Bind) {
		name, optional := strings.CutPrefix(addr, "-")
		network, host := networkOf(name)
		ln, err := listen(network, net.JoinHostPort(host, strconv.FormatInt(port, 10)))
		if err == nil {
			all = append(all, ln)
			continue
		}
		o.Logf(logs.Warning, "Warning: Could not create server TCP listening socket %s:%d: bind: %s",
			name, port, vfs.Reason(err))
		if !isMissing(err, optional) {
			unlisten(all)
			return nil, err
		}
	}
	return all, nil
}

// isMissing reports whether err may be ignored: the machine lacks an optional address, or the whole
// address family.
func isMissing(err error, optional bool) bool {
	unsupported := errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)
	return unsupported || optional && errors.Is(err, syscall.EADDRNOTAVAIL)
}

// networkOf converts an address from the bind setting to the network and host to listen on.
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

func unlisten[L io.Closer](all []L) {
	for _, ln := range all {
		_ = ln.Close() // fails only if the server has closed it already
	}
}

// The errors of CONFIG SET when the system refuses a new port or address.
var (
	errPort = errors.New("Unable to listen on this port. Check server logs.")
	errBind = errors.New("Failed to bind to specified addresses.")
)

func (l *listeners) followSettings() {
	l.Config.OnApply(l.movePort, config.Port)
	l.Config.OnApply(l.credentials.apply, tlsSettings...)
	l.Config.OnApply(l.moveTLSPort, config.TLSPort)
	l.Config.OnApply(l.rebind, config.Bind)
}

// movePort applies a change of the setting port. If it fails, the setting is rolled back and
// movePort runs again.
func (l *listeners) movePort() error {
	unlisten(l.tcp)
	if l.listenTCP() != nil {
		return errPort
	}
	return nil
}

// moveTLSPort applies a change of the setting tls-port.
func (l *listeners) moveTLSPort() error {
	if l.tls == nil && l.Config.Int(config.TLSPort) != 0 {
		if err := l.credentials.load(); err != nil {
			return err
		}
	}
	unlisten(l.tls)
	if l.listenTLS() != nil {
		return errPort
	}
	return nil
}

// rebind reopens the TCP and TLS listeners after a change of the setting bind.
func (l *listeners) rebind() error {
	unlisten(l.tcp)
	unlisten(l.tls)
	if errors.Join(l.listenTCP(), l.listenTLS()) != nil {
		return errBind
	}
	return nil
}
