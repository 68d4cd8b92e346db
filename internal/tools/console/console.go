// Package console is sigrun console: a web console for Sigrun, and with less for Valkey and Redis.
//
// It is a process of its own, and speaks only RESP to servers. The page in package web calls the API in routes. This
// package has the HTTP side: who may call (guard.go, login.go, session.go), and the endpoints. The work is done by:
//
//	policy    which commands a session may send
//	keys      the tree of prefixes, listings, and safe edits
//	findings  what is wrong with a server, in sentences
//	decode    compressed and serialized values as text
//
// docs/tools/console.md has the security model.
package console

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/console/web"
)

// Console is a console that listens.
type Console struct {
	Options
	// LinkUsed is called when the link has signed somebody in, and Link returns a new one. Set it before Serve.
	LinkUsed func()

	listener net.Listener
	link     link
	logins   throttle
	sessions sessions

	backupTask backupTask
	badBackups sync.Map // the IDs whose latest verification failed
}

// routes is the API. Every call is a POST with a JSON body, so no name of a key is ever in a path or a log.
func (c *Console) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", web.Handler())
	mux.Handle("POST /api/login", c.serveAPI(withJSON((*request).logIn)))
	for name, e := range map[string]endpoint{
		"logout":    withJSON((*request).logOut),
		"unlock":    withJSON((*request).unlock),
		"session":   withJSON((*request).describeSession),
		"status":    withJSON((*request).status),
		"run":       withJSON((*request).run),
		"tree":      withJSON((*request).tree),
		"list":      withJSON((*request).list),
		"edit":      withJSON((*request).edit),
		"decode":    withJSON((*request).decode),
		"download":  withJSON((*request).download),
		"findings":  withJSON((*request).findings),
		"slowlog":   withJSON((*request).commandLog),
		"bundle":    withJSON((*request).bundle),
		"topology":  withJSON((*request).topology),
		"confirm":   withJSON((*request).confirmNodes),
		"listen":    withJSON((*request).listen),
		"prompt":    withJSON((*request).prompt),
		"complete":  withJSON((*request).complete),
		"reference": withJSON((*request).reference),
		"settings":  withJSON((*request).settings),

		"backup-list":   c.forBackupUsers(withJSON(c.listBackups)),
		"backup-take":   c.forBackupUsers(withJSON(c.takeBackup)),
		"backup-verify": c.forBackupUsers(withJSON(c.verifyBackup)),
		"backup-status": c.forBackupUsers(withJSON(c.backupStatus)),
	} {
		mux.Handle("POST /api/"+name, c.serveAPI(signedIn(e)))
	}
	mux.Handle("POST /api/bulk", c.serveAPI(signedIn((*request).runBulk)))
	mux.Handle("POST /api/bulk/status", c.serveAPI(signedIn(withJSON((*request).bulkStatus))))
	return c.guard(mux)
}

const (
	defaultPort = 8379
	portTries   = 20
	sweepPeriod = 10 * time.Second
)

// Listen opens the console's port. The server need not be up. The caller must call Serve.
func Listen(o Options) (*Console, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	if o.Clock == nil {
		o.Clock = clock.Real
	}
	c := &Console{Options: o, LinkUsed: func() {}, link: link{token: rng.Hex(tokenDigits)}}
	var err error
	if c.listener, err = listen(o.Listen); err != nil {
		return nil, err
	}
	if ip := c.listener.Addr().(*net.TCPAddr).IP; !ip.IsUnspecified() && !ip.IsLoopback() {
		c.Hosts = append(c.Hosts, hostOf(o.Listen))
	}
	if o.CertFile == "" {
		return c, nil
	}
	// Each handshake reads the files, so a renewed certificate needs no restart.
	load := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := tlsconfig.LoadPair(vfs.OS(""), clock.Real, o.CertFile, o.KeyFile)
		return &pair, err
	}
	if _, err := load(nil); err != nil {
		c.listener.Close()
		return nil, fmt.Errorf("the certificate for HTTPS: %w", err)
	}
	c.listener = tls.NewListener(c.listener, &tls.Config{GetCertificate: load})
	return c, nil
}

func listen(addr string) (l net.Listener, err error) {
	if addr != "" {
		return net.Listen("tcp", addr)
	}
	for port := defaultPort; l == nil && port < defaultPort+portTries; port++ {
		l, err = net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	}
	return l, err
}

// URL returns the address of the console's page.
func (c *Console) URL() string {
	at := c.listener.Addr().(*net.TCPAddr)
	scheme, host := "http", at.IP.String()
	if at.IP.IsUnspecified() {
		host = "127.0.0.1"
	}
	if c.CertFile != "" {
		scheme = "https"
	}
	if c.CertFile != "" && len(c.Hosts) > 0 {
		host = c.Hosts[0]
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(at.Port)) + "/"
}

// Link returns a URL that signs in once. The token is in the fragment, which reaches no proxy and no log.
func (c *Console) Link() string { return c.URL() + "#token=" + c.link.current() }

// Serve serves until ctx ends, and then ends all sessions.
func (c *Console) Serve(ctx context.Context) error {
	server := &http.Server{
		Handler: c.routes(), ReadTimeout: bodyTimeout, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
	defer c.backupTask.wait() // a cancelled backup still has to end its pause and remove its files
	defer c.sessions.remove(func(*session) bool { return true })
	defer context.AfterFunc(ctx, func() { server.Close() })()
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(c.listener) }()
	sweeps := clock.NewTicker(sweepPeriod)
	defer sweeps.Stop()
	for {
		select {
		case <-sweeps.C:
			now := c.Clock.Mono()
			c.sessions.remove(func(s *session) bool { return s.hasEnded(now) })
			c.logins.expire(now)
		case err := <-ended:
			if errors.Is(err, http.ErrServerClosed) {
				return nil
			}
			return err
		}
	}
}
