package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// secured is a TLS server with in-memory files: server.crt, server.key, and the signing CA's ca.crt.
type secured struct {
	*Server
	t           *testing.T
	files       *vfs.Mem
	ca          *testkit.Authority
	addr, plain string // the TLS and the plaintext address
	log         *logLines
}

// logLines are the lines of a server's log.
type logLines struct {
	mu  sync.Mutex
	all strings.Builder
}

func (l *logLines) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.all.String(), text)
}

// secure prepares a server with TLS, with more settings, as names and values in turn.
func secure(t *testing.T, settings ...string) *secured {
	t.Helper()
	s := &secured{t: t, files: vfs.NewMem(), ca: testkit.NewAuthority(t, testkit.Cert{Name: "CA"}), log: &logLines{}}
	s.write("ca.crt", s.ca.PEM)
	s.pair("server", testkit.Cert{Name: "server"})
	port, plain := strconv.Itoa(testkit.FreePort(t)), strconv.Itoa(testkit.FreePort(t))
	s.addr, s.plain = "127.0.0.1:"+port, "127.0.0.1:"+plain
	cfg := config.New(config.Options{FS: config.Files(s.files), WorkDir: "/", Version: "9.1.2"})
	settings = append([]string{
		"bind", "127.0.0.1", "port", plain, "tls-port", port, "save", "", "tls-cert-file", "/server.crt",
		"tls-key-file", "/server.key", "tls-ca-cert-file", "/ca.crt",
	}, settings...)
	for i := 0; i < len(settings); i += 2 {
		id, _ := config.Lookup(settings[i])
		testkit.NoError(t, cfg.Assign(id, settings[i+1]))
	}
	var err error
	s.Server, err = Start(Options{Config: cfg, FS: s.files, Clock: clock.Real, Logf: s.log.logf})
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func (l *logLines) logf(_ logs.Level, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(&l.all, format+"\n", args...)
}

func (s *secured) write(name string, b []byte) {
	s.t.Helper()
	testkit.NoError(s.t, vfs.WriteFileAtomic(s.files, "/"+name, b, 0o600))
}

func (s *secured) pair(name string, c testkit.Cert) {
	s.t.Helper()
	cert, key := s.ca.Issue(c)
	s.write(name+".crt", cert)
	s.write(name+".key", key)
}

// usual returns the default client configuration, with a valid certificate.
func (s *secured) usual() *tls.Config { return s.ca.Client(&testkit.Cert{Name: "somebody"}) }

// dial connects by TLS.
func (s *secured) dial(cfg *tls.Config) *testkit.Client {
	s.t.Helper()
	nc, err := tls.Dial("tcp", s.addr, cfg)
	testkit.NoError(s.t, err)
	c := testkit.NewClient(s.t, nc)
	s.t.Cleanup(c.Close)
	return c
}

// reaches reports whether a client with cfg gets a reply to PING.
func (s *secured) reaches(cfg *tls.Config) bool {
	nc, err := tls.Dial("tcp", s.addr, cfg)
	if err != nil {
		return false
	}
	defer nc.Close()
	_, _ = io.WriteString(nc, "PING\r\n") // a failure shows in the read below
	_, err = io.ReadFull(nc, make([]byte, len("+PONG\r\n")))
	return err == nil
}

const cannotUpdate = "Unable to update TLS configuration. Check server logs."

// TestTLSSettings checks that TLS settings change atomically, and that invalid ones leave the current configuration in
// use.
func TestTLSSettings(t *testing.T) {
	s := secure(t)
	c := testkit.Dial(t, s.plain)
	usual, bare := s.usual(), s.ca.Client(nil)
	s.pair("expired", testkit.Cert{Name: "old", From: -48 * time.Hour})
	s.pair("other", testkit.Cert{Name: "other"})
	first := c.Info("tls_server_cert_serial")
	for _, line := range []string{
		"tls-cert-file /nix", "tls-cert-file /expired.crt tls-key-file /expired.key", "tls-cert-file /other.crt",
		"tls-ca-cert-file /server.key",
		"tls-protocols nix", "tls-ciphers nix", "tls-ciphersuites nix", "tls-ca-cert-dir /nix", "tls-key-file  ",
	} {
		args := append([]string{"CONFIG", "SET"}, strings.Split(line, " ")...)
		if line == "tls-key-file  " {
			args = []string{"CONFIG", "SET", "tls-key-file", ""}
		}
		if r := c.Do(args...); !strings.HasSuffix(r.Text, cannotUpdate) {
			t.Errorf("%s = %s, want %q", line, r, cannotUpdate)
		}
		if !s.reaches(usual) || c.Info("tls_server_cert_serial") != first {
			t.Fatalf("the rejected %s changed the TLS configuration", line)
		}
	}
	if got := c.MustDo("CONFIG", "GET", "tls-cert-file").Texts(); got[1] != "/server.crt" {
		t.Errorf("CONFIG GET tls-cert-file = %q, want /server.crt", got)
	}
	c.MustDo("CONFIG", "SET", "tls-cert-file", "/other.crt", "tls-key-file", "/other.key")
	if c.Info("tls_server_cert_serial") == first || !s.reaches(usual) {
		t.Error("the other certificate is not in force")
	}
	if s.reaches(bare) {
		t.Error("a client without a certificate was accepted")
	}
	for auth, want := range map[string]bool{"no": true, "optional": true, "yes": false} {
		c.MustDo("CONFIG", "SET", "tls-auth-clients", auth)
		if s.reaches(bare) != want || !s.reaches(usual) {
			t.Errorf("with tls-auth-clients %s a client without certificate comes in: %v", auth, !want)
		}
	}
	if left, _ := strconv.Atoi(c.Info("tls_server_cert_expires_in_seconds")); left < 80_000 || left > 24*3600 {
		t.Errorf("the certificate expires in %d seconds, want 80000 to 86400", left)
	}
	_, port, _ := net.SplitHostPort(s.addr)
	if got := c.Info("listener1"); got != "name=tls,bind=127.0.0.1,port="+port {
		t.Errorf("listener1 = %s, want name=tls,bind=127.0.0.1,port=%s", got, port)
	}
}

// TestTLSPorts switches a port between TLS and plaintext while the server runs.
func TestTLSPorts(t *testing.T) {
	s := secure(t)
	c := testkit.Dial(t, s.plain)
	_, port, _ := net.SplitHostPort(s.addr)
	c.MustDo("CONFIG", "SET", "tls-port", "0")
	if s.reaches(s.usual()) || c.Info("tls_server_cert_serial") != "none" ||
		c.Info("tls_ca_cert_expires_in_seconds") != "0" {
		t.Error("TLS is still active with tls-port 0")
	}
	c.MustDo("CONFIG", "SET", "port", port)
	testkit.Dial(t, s.addr).MustDo("PING")
	const taken = "Unable to listen on this port. Check server logs."
	if r := c.Do("CONFIG", "SET", "tls-port", port); !strings.HasSuffix(r.Text, taken) {
		t.Errorf("setting tls-port to a port in use = %s, want %q", r, taken)
	}
	testkit.Dial(t, s.addr).MustDo("PING")
	c.MustDo("CONFIG", "SET", "port", "0")
	s.files.Remove("/ca.crt")
	if r := c.Do("CONFIG", "SET", "tls-port", port); !strings.HasSuffix(r.Text, cannotUpdate) {
		t.Errorf("setting tls-port without the CA file = %s, want %q", r, cannotUpdate)
	}
	s.write("ca.crt", s.ca.PEM)
	c.MustDo("CONFIG", "SET", "tls-port", port)
	if !s.reaches(s.usual()) {
		t.Error("a TLS client cannot connect after tls-port was set")
	}
	if got := c.Info("tcp_port"); got != port {
		t.Errorf("tcp_port = %s, want %s", got, port)
	}
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has a second loopback address by default")
	}
	c.MustDo("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2")
	s.addr = "127.0.0.2:" + port
	if !s.reaches(s.usual()) {
		t.Error("there is no TLS at the second address")
	}
}

// TestTLSStart checks that a server does not start if it cannot load its certificate.
func TestTLSStart(t *testing.T) {
	files, log := vfs.NewMem(), &logLines{}
	cfg := config.New(config.Options{FS: config.Files(files), WorkDir: "/", Version: "9.1.2"})
	for id, text := range map[config.ID]string{
		config.Port: "0", config.TLSPort: strconv.Itoa(testkit.FreePort(t)), config.TLSCertFile: "/nix",
		config.TLSKeyFile: "/nix", config.TLSCACertFile: "/nix",
	} {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	s, err := Start(Options{Config: cfg, FS: files, Logf: log.logf})
	if err == nil {
		_ = s.Close()
	}
	if err == nil || !log.has("Failed to load certificate: /nix: No such file or directory") ||
		!log.has("Failed to configure TLS.") {
		t.Errorf("Start returned %v, want a certificate error, also in the log:\n%s", err, log.all.String())
	}
}

// TestTLSReload checks that changed certificate files are reloaded under load without dropping a connection, and that
// invalid files are ignored.
func TestTLSReload(t *testing.T) {
	testkit.Slow(t)
	s := secure(t, "tls-auto-reload-interval", "1")
	c := testkit.Dial(t, s.plain)
	usual := s.usual()
	var stop atomic.Bool
	var busy sync.WaitGroup
	for i := range 3 {
		mine := s.dial(usual)
		busy.Go(func() {
			for n := 0; !stop.Load(); n++ {
				mine.MustDo("SET", "k"+strconv.Itoa(i), strconv.Itoa(n))
				if got := mine.MustDo("GET", "k"+strconv.Itoa(i)).Text; got != strconv.Itoa(n) {
					t.Errorf("%s, want %d", got, n)
				}
			}
		})
	}
	busy.Go(func() {
		for !stop.Load() {
			if !s.reaches(usual) {
				t.Error("a client could not connect during the reloads")
			}
		}
	})
	serial := c.Info("tls_server_cert_serial")
	cert, key := s.ca.Issue(testkit.Cert{Name: "new"})
	s.write("server.crt", cert) // the key does not fit yet
	testkit.Eventually(t, "a reload that fails", func() bool { return s.log.has("Background TLS reload failed") })
	if got := c.Info("tls_server_cert_serial"); got != serial {
		t.Errorf("serial %s, want %s", got, serial)
	}
	s.write("server.key", key)
	testkit.Eventually(t, "a reload", func() bool { return c.Info("tls_server_cert_serial") != serial })
	testkit.Eventually(t, "its line in the log", func() bool {
		return s.log.has("TLS materials reloaded successfully")
	})
	testkit.Eventually(t, "nothing new", func() bool { return s.log.has("TLS reload skipped: materials unchanged") })
	stop.Store(true)
	busy.Wait()
}

// TestTLSUsers checks that a client becomes the user that its certificate names.
func TestTLSUsers(t *testing.T) {
	s := secure(t, "tls-auth-clients-user", "CN", "requirepass", "secret")
	c := testkit.Dial(t, s.plain)
	c.MustDo("AUTH", "secret")
	for _, name := range []string{"alice", "urn:user:one", "urn:user:two"} {
		c.MustDo("ACL", "SETUSER", name, "on", "allcommands", "allkeys")
	}
	whoami := func(cert testkit.Cert) string { return s.dial(s.ca.Client(&cert)).Do("ACL", "WHOAMI").Text }
	both := testkit.Cert{Name: "alice", URIs: []string{"urn:user:one", "urn:user:two"}}
	check := func(got, want string) {
		t.Helper()
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
	check(whoami(both), "alice")
	check(whoami(testkit.Cert{Name: "bob"}), "NOAUTH")
	if n := c.Info("acl_access_denied_tls_cert"); n != "1" {
		t.Errorf("acl_access_denied_tls_cert = %s, want 1", n)
	}
	entry := c.MustDo("ACL", "LOG").String()
	if !strings.Contains(entry, "tls-cert") || !strings.Contains(entry, "bob") {
		t.Errorf("ACL LOG = %s, want a tls-cert entry for bob", entry)
	}
	c.MustDo("CONFIG", "SET", "tls-auth-clients-user", "URI")
	check(whoami(both), "urn:user:one")
	c.MustDo("ACL", "SETUSER", "urn:user:one", "off")
	check(whoami(both), "urn:user:two")
	c.MustDo("ACL", "DELUSER", "urn:user:two")
	check(whoami(both), "NOAUTH")
	c.MustDo("CONFIG", "SET", "tls-auth-clients-user", "off")
	check(whoami(both), "NOAUTH")
	c.MustDo("CONFIG", "SET", "tls-auth-clients-user", "CN", "tls-auth-clients", "no")
	check(whoami(both), "NOAUTH") // the server does not check client certificates now
}

// TestTLSLimits checks that client limits work over TLS as they do over TCP.
func TestTLSLimits(t *testing.T) {
	t.Parallel()
	s := secure(t)
	c := testkit.Dial(t, s.plain)
	usual := s.usual()
	ends := func(what string, x *testkit.Client) {
		t.Helper()
		_ = x.Conn().SetReadDeadline(time.Now().Add(20 * time.Second))
		if _, err := io.Copy(io.Discard, x.Conn()); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection is still open, want it closed", what)
		}
	}
	big := strings.Repeat("0123456789abcdef", 512<<10) // 8 MB
	x := s.dial(usual)
	x.MustDo("SET", "big", big)
	if got := x.MustDo("GET", "big").Text; got != big {
		t.Errorf("%d bytes, want %d", len(got), len(big))
	}
	var many [][]string
	for i := range 5000 {
		many = append(many, []string{"INCR", "n"}, []string{"ECHO", strconv.Itoa(i)})
	}
	for i, r := range x.Pipeline(many...) {
		if i%2 == 1 && r.Text != strconv.Itoa(i/2) {
			t.Fatalf("reply %d = %s, want %d", i, r, i/2)
		}
	}
	x.Send("ECHO", "the last")
	testkit.NoError(t, x.Conn().(*tls.Conn).CloseWrite())
	if got := string(x.ReadAll()); !strings.Contains(got, "the last") {
		t.Errorf("after CloseWrite got %q, want the reply to ECHO", got)
	}

	x = s.dial(usual)
	id := x.MustDo("CLIENT", "ID").Int()
	c.MustDo("CLIENT", "KILL", "ID", fmt.Sprint(id))
	ends("CLIENT KILL", x)

	gets := []byte(strings.Repeat("GET big\r\n", 20)) // in one write, because the server hangs up after a few
	c.MustDo("CONFIG", "SET", "client-output-buffer-limit", "normal 20mb 0 0")
	x = s.dial(usual)
	testkit.NoError(t, x.SendRaw(gets))
	testkit.Eventually(t, "the end of who does not read", func() bool {
		return c.Info("client_output_buffer_limit_disconnections") == "1"
	})
	ends("client-output-buffer-limit", x)

	c.MustDo("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0", "maxmemory-clients", "20mb")
	x = s.dial(usual)
	testkit.NoError(t, x.SendRaw(gets))
	evicted := func(want string) {
		testkit.Eventually(t, "the eviction of the largest client", func() bool {
			return c.Info("evicted_clients") == want
		})
		ends("maxmemory-clients", x)
	}
	evicted("1")
	x = s.dial(usual)
	// The server may close the connection during this write.
	_, _ = io.WriteString(x.Conn(), "*2\r\n$4\r\nECHO\r\n$30000000\r\n"+strings.Repeat(big, 3))
	evicted("2")

	c.MustDo("CONFIG", "SET", "client-query-buffer-limit", "1mb", "maxmemory-clients", "0")
	x = s.dial(usual)
	// The server may close the connection during this write.
	_, _ = io.WriteString(x.Conn(), "*2\r\n$4\r\nECHO\r\n$3000000\r\n"+big[:2_900_000])
	ends("client-query-buffer-limit", x)

	x = s.dial(usual)
	x.MustDo("PING")
	c.MustDo("CONFIG", "SET", "timeout", "1")
	ends("timeout", x)
}

func TestTLSWithValkeyCLI(t *testing.T) {
	cli := testkit.Tool(t, "valkey-cli")
	s := secure(t)
	testkit.Dial(t, s.plain).MustDo("SET", "n", "3200")
	dir := t.TempDir()
	cert, key := s.ca.Issue(testkit.Cert{Name: "cli"})
	for name, b := range map[string][]byte{"ca": s.ca.PEM, "cert": cert, "key": key} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	_, port, _ := net.SplitHostPort(s.addr)
	run := exec.Command(cli, "--tls", "-p", port, "--cacert", "ca", "--cert", "cert", "--key", "key", "GET", "n")
	run.Dir = dir
	if out, err := run.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "3200" {
		t.Errorf("valkey-cli GET n = %q, %v; want 3200", out, err)
	}
}

// TestTLSStorm connects two thousand clients at once. All must succeed, and an existing client must be served
// meanwhile. It is no latency benchmark, because the clients and the server share one process.
func TestTLSStorm(t *testing.T) {
	testkit.Long(t, "it makes thousands of handshakes")
	storm := int64(2000)
	switch {
	case testkit.Race:
		storm = 200
	case testkit.Portable: // the portable driver does not limit concurrent handshakes
		storm = 500
	}
	if _, err := proc.RaiseFileLimit(3 * uint64(storm)); err != nil {
		testkit.NotRun(t, fmt.Errorf("the system allows too few open files: %w", err))
	}
	s := secure(t)
	c := testkit.Dial(t, s.plain)
	cfg := s.usual()
	var wg sync.WaitGroup
	var in atomic.Int64
	for range storm {
		wg.Go(func() {
			if s.reaches(cfg) {
				in.Add(1)
			}
		})
	}
	done := make(chan struct{})
	go func() {
		wg.Wait()
		close(done)
	}()
	served, longest := 0, time.Duration(0)
	for over := false; !over; served++ {
		began := time.Now()
		c.MustDo("PING")
		longest = max(longest, time.Since(began))
		select {
		case <-done:
			over = true
		default:
		}
	}
	t.Logf("%d came in, meanwhile %d pings, the longest %v", in.Load(), served, longest)
	if n := in.Load(); n != storm {
		t.Errorf("%d of %d came in", n, storm)
	}
	if served < 20 {
		t.Errorf("only %d pings were answered meanwhile", served)
	}
}

// TestCABundle: the server sends the intermediates of the CA file. An expired certificate there does no harm and
// admits nobody, and a malformed one is refused.
func TestCABundle(t *testing.T) {
	s := secure(t)
	upper := s.ca.Intermediate(testkit.Cert{Name: "upper"})
	lower := upper.Intermediate(testkit.Cert{Name: "lower"})
	expired := testkit.NewAuthority(t, testkit.Cert{Name: "expired", From: -48 * time.Hour})
	malformed := []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
	cert, key := lower.Issue(testkit.Cert{Name: "server"})
	s.write("server.crt", cert)
	s.write("server.key", key)
	s.write("bundle.crt", slices.Concat(expired.PEM, malformed, upper.PEM, s.ca.PEM, lower.PEM))
	if reply := testkit.Dial(t, s.plain).Do("CONFIG", "SET", "tls-ca-cert-file", "/bundle.crt"); !reply.IsError() {
		t.Errorf("a bundle with a malformed certificate gets %v", reply)
	}
	s.write("bundle.crt", slices.Concat(expired.PEM, upper.PEM, s.ca.PEM, lower.PEM))
	testkit.Dial(t, s.plain).MustDo("CONFIG", "SET", "tls-ca-cert-file", "/bundle.crt")
	for signer, admitted := range map[*testkit.Authority]bool{s.ca: true, expired: false} {
		cfg := s.ca.Client(nil)
		cfg.Certificates = signer.Client(&testkit.Cert{Name: "client"}).Certificates
		conn, err := tls.Dial("tcp", s.addr, cfg)
		testkit.NoError(t, err)
		if _, err := testkit.NewClient(t, conn).TryDo("PING"); (err == nil) != admitted {
			t.Errorf("want admitted %v, got error %v", admitted, err)
		}
		_ = conn.Close()
	}
}
