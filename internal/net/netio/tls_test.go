package netio

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/net/netio/handshake"
	"sigrun/internal/testkit"
)

// secureDrivers runs f for the drivers over TLS.
func secureDrivers(t *testing.T, f func(t *testing.T, o Options)) {
	drivers(t, func(t *testing.T, o Options) {
		if strings.Contains(t.Name(), "+tls") {
			f(t, o)
		}
	})
}

// failures collects the errors passed to HandshakeFailed.
type failures struct {
	mu   sync.Mutex
	errs []error
}

func (f *failures) hear(err error, remote, local string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errs = append(f.errs, fmt.Errorf("%w (%s to %s)", err, remote, local))
}

func (f *failures) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.errs)
}

// slowly is a connection that sends its bytes one by one, or a few at a time.
type slowly struct {
	net.Conn
	step int
}

func (s slowly) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var k int
		k, err = s.Conn.Write(b[n:min(len(b), n+s.step)])
		n += k
	}
	return n, err
}

// Records arrive in pieces, and many at a time.
func TestRecordsInPieces(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		_, _, addr := start(t, o)
		for _, step := range []int{1, 7, 4000, 70_000} {
			nc, err := net.Dial("tcp", strings.TrimPrefix(addr, "tls!"))
			if err != nil {
				t.Fatal(err)
			}
			_ = nc.(*net.TCPConn).SetNoDelay(true)
			c := wrap(t, tls.Client(slowly{nc, step}, &tls.Config{InsecureSkipVerify: true}))
			c.send("echo one\necho two\n")
			c.expect("+one")
			c.expect("+two")
			long := strings.Repeat("y", 1000*step)
			long = long[:min(len(long), 200_000)]
			go c.send("echo %s\necho done\nbig 300000\n", long)
			c.expect("+" + long)
			c.expect("+done")
			if n, err := io.CopyN(io.Discard, c.r, 300_001); err != nil {
				t.Fatalf("read %d bytes, want 300001: %v", n, err)
			}
		}
	})
}

// What a client sends together with the last message of its handshake is not lost,
// nor is its end.
func TestInputWithHandshake(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		o.HandshakeFailed = func(err error, remote, local string) { t.Error(err) }
		_, h, addr := start(t, o)
		for i := range 50 {
			nc, err := net.Dial("tcp", strings.TrimPrefix(addr, "tls!"))
			if err != nil {
				t.Fatal(err)
			}
			held := &holding{Conn: nc}
			tc := tls.Client(held, &tls.Config{InsecureSkipVerify: true})
			c := wrap(t, tc)
			if err := tc.Handshake(); err != nil {
				t.Fatal(err)
			}
			c.send("echo %d\necho ", i)
			c.send("again\n")
			if i%2 == 0 {
				_ = tc.CloseWrite()
			}
			held.release()
			c.expect(fmt.Sprintf("+%d", i))
			c.expect("+again")
			if i%2 == 0 {
				c.expectEOF()
			}
		}
		testkit.Eventually(t, "half of them gone", func() bool { return h.ended.Load() == 25 })
	})
}

// holding keeps what is sent after the first message until release.
type holding struct {
	net.Conn
	hello bool
	open  bool
	kept  []byte
}

func (h *holding) Write(b []byte) (int, error) {
	if !h.hello || h.open {
		h.hello = true
		return h.Conn.Write(b)
	}
	h.kept = append(h.kept, b...)
	return len(b), nil
}

func (h *holding) release() {
	h.open = true
	_ = h.SetWriteDeadline(time.Time{}) // CloseWrite left an expired deadline
	_, _ = h.Conn.Write(h.kept)         // the test notices what is missing
}

// Failed handshakes are reported, and leak no connections.
func TestFailedHandshakes(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		var f failures
		o.HandshakeFailed = f.hear
		o.HandshakeTime = 300 * time.Millisecond
		s, h, addr := start(t, o)
		plain := strings.TrimPrefix(addr, "tls!")
		for i, say := range []string{"PING\r\n", "", "\x16\x03\x01\x02\x00\x01", "\x16\x03\x01\x00\x05abcde"} {
			c := dial(t, plain)
			if say != "" {
				c.send("%s", say)
			}
			_, _ = io.Copy(io.Discard, c) // an alert, perhaps, and then the end
			testkit.Eventually(t, "a report", func() bool { return f.count() == i+1 })
		}
		older := &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS11, MinVersion: tls.VersionTLS10}
		if _, err := tls.Dial("tcp", plain, older); err == nil {
			t.Error("TLS 1.1 is allowed")
		}
		testkit.Eventually(t, "a report", func() bool { return f.count() == 5 })
		if n := h.opened.Load(); n != 0 || s.NumConns() != 0 {
			t.Errorf("%d connections opened, %d left, want 0, 0", n, s.NumConns())
		}
		// The short timeout can also end a valid handshake, but nothing else may.
		testkit.Eventually(t, "a handshake within the timeout", func() bool {
			began := time.Now()
			c, err := connect(addr)
			if err == nil {
				defer c.Close()
				_, _ = io.WriteString(c, "echo fine\n") // the read fails if this does
				_, err = fmt.Fscanf(c, "+fine\n")
			}
			if err != nil && time.Since(began) < o.HandshakeTime {
				t.Fatal(err)
			}
			return err == nil
		})
	})
}

// Non-TLS bytes or a corrupted record close a connection, even after the handshake.
func TestBrokenRecords(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		_, h, addr := start(t, o)
		for _, garbage := range []string{
			"echo x\n", "\x17\x03\x03\x00\x20" + strings.Repeat("z", 32), "\x17\x03\x03\xff\xff",
		} {
			nc, err := net.Dial("tcp", strings.TrimPrefix(addr, "tls!"))
			if err != nil {
				t.Fatal(err)
			}
			c := wrap(t, tls.Client(nc, &tls.Config{InsecureSkipVerify: true}))
			c.send("echo fine\n")
			c.expect("+fine")
			id := h.only().ID
			if _, err := nc.Write([]byte(garbage)); err != nil {
				t.Fatal(err)
			}
			if _, err := c.r.ReadByte(); err == nil || err == io.EOF {
				t.Errorf("read after %q = %v, want an error other than EOF", garbage, err)
			}
			testkit.Eventually(t, "Closed", func() bool { _, closed := h.closedWith(id); return closed })
			if err, _ := h.closedWith(id); err == nil || err == io.EOF {
				t.Errorf("after %q: closed with %v, want an error other than EOF", garbage, err)
			}
		}
	})
}

// The oldest handshakes are aborted when there are too many, and closing the server aborts the rest.
func TestHandshakesMakeRoom(t *testing.T) {
	secureDrivers(t, func(t *testing.T, o Options) {
		var f failures
		o.HandshakeFailed = f.hear
		s, _, addr := start(t, o)
		silent := func() *client { return dial(t, strings.TrimPrefix(addr, "tls!")) }
		var cs []*client
		for i := range 5 {
			cs = append(cs, silent())
			testkit.Eventually(t, "a handshake", func() bool { return s.shakes.Len() == i+1 })
		}
		s.shakes.MakeRoom(2)
		cs[0].expectEOF()
		cs[1].expectEOF()
		testkit.Eventually(t, "two reports", func() bool { return f.count() == 2 })
		if !errors.Is(f.errs[0], handshake.ErrCrowded) || s.shakes.Len() != 3 {
			t.Errorf("errors %v, %d handshakes left, want ErrCrowded, 3", f.errs, s.shakes.Len())
		}
		c := dial(t, addr)
		c.send("echo fine\n")
		c.expect("+fine")
	})
}

// An existing client is served normally while thousands of others connect at once. The latency bound is generous:
// without a limit on handshakes, it would wait for seconds.
func TestHandshakeStorm(t *testing.T) {
	testkit.Slow(t)
	secureDrivers(t, func(t *testing.T, o Options) {
		s, h, addr := start(t, o)
		ln, err := s.Listen("tcp4", "127.0.0.1:0", ListenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		quick := dial(t, ln.Addr())
		storm := int64(500)
		if raceDetector {
			storm = 100
		}
		opened := int64(1)
		testkit.BestTime(t, "the slowest reply", 2*time.Second, 3, func() time.Duration {
			opened += storm
			var wg sync.WaitGroup
			for range storm {
				wg.Go(func() {
					c, err := connect(addr)
					if err != nil {
						t.Error(err)
						return
					}
					_, _ = fmt.Fprintf(c, "quit\n")
					_, _ = io.Copy(io.Discard, c) // only wait for the connection to close
					c.Close()
				})
			}
			var longest time.Duration
			for h.opened.Load() < opened && !t.Failed() {
				began := time.Now()
				quick.send("echo x\n")
				quick.expect("+x")
				longest = max(longest, time.Since(began))
			}
			wg.Wait()
			return longest
		})
	})
}

// TestTLSState checks that Conn.TLS returns the negotiated state, or nil without TLS.
func TestTLSState(t *testing.T) {
	drivers(t, func(t *testing.T, o Options) {
		_, h, addr := start(t, o)
		dial(t, addr)
		state := h.only().TLS()
		secure := strings.HasPrefix(addr, "tls!")
		if secure != (state != nil) || secure && state.Version != tls.VersionTLS13 {
			t.Errorf("TLS state over %s = %v, want TLS 1.3, or nil without TLS", addr, state)
		}
	})
}
