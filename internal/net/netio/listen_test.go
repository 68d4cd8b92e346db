package netio

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/sys/sockets"
	"sigrun/internal/testkit"
)

func TestAddresses(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		c := dial(t, addr)
		conn := h.only()
		if got, want := conn.Socket().RemoteAddr(), c.LocalAddr().String(); got != want {
			t.Errorf("remote %q, want %q", got, want)
		}
		if got := "tls!" + conn.Socket().LocalAddr(); !strings.HasSuffix(got, addr) {
			t.Errorf("local %q, want %q", got, addr)
		}
		if err := conn.Socket().SetKeepAlive(5 * time.Minute); err != nil {
			t.Error(err)
		}
		c.send("kill\n")
		c.expectEOF()
		testkit.Eventually(t, "Closed", func() bool { return s.NumConns() == 0 && h.ended.Load() == 1 })

		ln, err := s.Listen("tcp6", "[::1]:0", ListenOptions{})
		if err != nil {
			testkit.NotRun(t, err)
		}
		c = dial(t, ln.Addr())
		conn = h.only()
		got, want := conn.Socket().RemoteAddr(), c.LocalAddr().String()
		if got != want || !strings.HasPrefix(got, "[::1]:") {
			t.Errorf("remote %q, want %q", got, want)
		}
		if got := conn.Socket().LocalAddr(); got != ln.Addr() {
			t.Errorf("local %q, want %q", got, ln.Addr())
		}
		if conn.Socket().Listener() != ln || conn.Socket().Unix() {
			t.Error("wrong listener")
		}
	})
}

// IPv6 listeners leave IPv4 alone, so that both can have one port.
func TestBothFamilies(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, _, _ := start(t, o)
		// For ":0" the kernel could choose a port that is taken on IPv4.
		addr := ":" + strconv.Itoa(testkit.FreePort(t))
		ln, err := s.Listen("tcp6", addr, ListenOptions{})
		if err != nil {
			testkit.NotRun(t, err)
		}
		four, err := s.Listen("tcp4", addr, ListenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if four.Port() != ln.Port() {
			t.Errorf("IPv4 port = %d, want the IPv6 port %d", four.Port(), ln.Port())
		}
		_, err = s.Listen("tcp4", addr, ListenOptions{})
		if !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("second Listen = %v, want EADDRINUSE", err)
		}
		if _, err := s.Listen("udp", ":0", ListenOptions{}); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("Listen on udp = %v, want ErrUnsupported", err)
		}
	})
}

func TestUnixSocket(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no modes")
	}
	drivers(t, func(t *testing.T, o Options) {
		s, h, _ := start(t, o)
		path := filepath.Join(t.TempDir(), "s")
		// A stale socket file, as left by a crash, is replaced.
		stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
		if err != nil {
			t.Fatal(err)
		}
		stale.SetUnlinkOnClose(false)
		stale.Close()
		ln, err := s.Listen("unix", path, ListenOptions{Options: sockets.Options{Perm: 0o640}})
		if err != nil {
			t.Fatal(err)
		}
		st, err := os.Stat(path)
		if err != nil || st.Mode().Perm() != 0o640 {
			t.Errorf("socket file mode = %v, %v, want 0640", st.Mode(), err)
		}
		c := dial(t, path)
		c.send("echo hello\n")
		c.expect("+hello")
		conn := h.only()
		socket := conn.Socket()
		if want := "[" + path + ":0]:0"; socket.RemoteAddr() != want || socket.LocalAddr() != want || !socket.Unix() {
			t.Errorf("remote %q, local %q, want a Unix socket with both %q",
				socket.RemoteAddr(), socket.LocalAddr(), want)
		}
		if err := conn.Socket().SetKeepAlive(time.Second); err != nil {
			t.Error(err)
		}
		if err := ln.Close(); err != nil {
			t.Error(err)
		}
		if err := ln.Close(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("second Close = %v, want net.ErrClosed", err)
		}
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("the socket is still there: %v", err)
		}
		c.send("echo still here\n")
		c.expect("+still here")
		// A file that is no socket stays.
		if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Listen("unix", path, ListenOptions{}); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("Listen on a regular file = %v, want EADDRINUSE", err)
		}
	})
}

// A closed listener's port can be had again at once, while its connections stay.
func TestListenerComesAndGoes(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, _, _ := start(t, o)
		addr := "127.0.0.1:0"
		var kept []*client
		for range 20 {
			ln, err := s.Listen("tcp4", addr, ListenOptions{Options: sockets.Options{KeepAlive: time.Minute}})
			if err != nil {
				t.Fatal(err)
			}
			addr = ln.Addr()
			c := dial(t, addr)
			c.send("echo a\n")
			c.expect("+a")
			kept = append(kept, c)
			if err := ln.Close(); err != nil {
				t.Error(err)
			}
			if nc, err := net.Dial("tcp", addr); err == nil {
				nc.Close()
				t.Error("a closed listener accepts")
			}
		}
		for _, c := range kept {
			c.send("echo b\n")
			c.expect("+b")
		}
	})
}

func TestServe(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		s, _, _ := start(t, o)
		nl, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ln, err := s.Serve(nl)
		if err != nil {
			t.Fatal(err)
		}
		c := dial(t, ln.Addr())
		c.send("echo served\n")
		c.expect("+served")
		if err := ln.Close(); err != nil {
			t.Error(err)
		}
	})
}
