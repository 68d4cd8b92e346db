package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func connTo(t *testing.T, addr string) *Conn {
	c := &Conn{Endpoint: client.Endpoint{Addr: addr}, Timeout: time.Minute}
	t.Cleanup(c.Close)
	return c
}

func TestRefusalsNameTheServerAndHideArguments(t *testing.T) {
	server := harness.Sigrun.Start(t, "requirepass right")
	c := connTo(t, server.Addr)
	c.Password = "wrong"
	if _, err := c.Do(t.Context(), "PING"); err == nil || Refused(err) {
		t.Errorf("a failed login gives %v, which must not pass for a refusal of PING", err)
	}

	c.Password = "right"
	_, err := c.Do(t.Context(), "LOGIN", "s3cret")
	if !Unknown(err) || err.Error() != server.Addr+" refused LOGIN: ERR unknown command 'LOGIN'" {
		t.Errorf("got %v, want an unknown command error with the address and no arguments", err)
	}
	if !c.Lacks("LOGIN") || c.Lacks("PING") {
		t.Errorf("unknown commands = %v, want LOGIN and not PING", c.unknown)
	}

	replies, err := c.Pipeline(t.Context(), Command{"MULTI"}, Command{"INCRBY", "k", "x"}, Command{"EXEC"})
	testkit.NoError(t, err)
	if nested := replies[2].At(0).Err; !Refused(nested, "other", "not an integer") || Refused(nested, "other") {
		t.Errorf("inside EXEC: got %v, want a Refusal that matches only \"not an integer\"", nested)
	}
}

func TestReconnectsButNeverRepeats(t *testing.T) {
	server := harness.Sigrun.Start(t)
	proxy := harness.NewProxy(t, server.Addr)
	c := connTo(t, proxy.Addr)
	testkit.NoError(t, c.Select(t.Context(), 3))
	server.Do("SELECT", "3")

	// The server runs the command, but its reply is lost.
	proxy.Hold()
	interrupted := errors.New("interrupted")
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan error)
	go func() {
		_, err := c.Do(ctx, "INCR", "n")
		done <- err
	}()
	proxy.AwaitHolding()
	cancel(interrupted)
	if err := <-done; err != interrupted {
		t.Fatalf("got %v, want %v", err, interrupted)
	}
	if _, err := c.Do(ctx, "INCR", "n"); err != interrupted {
		t.Fatalf("after the interruption: got %v, want %v", err, interrupted)
	}

	proxy.Release()
	reply, err := c.Do(t.Context(), "INCR", "n")
	testkit.NoError(t, err)
	if reply.Int() != 2 {
		t.Errorf("counter = %s, want 2", reply.Text)
	}
	server.Expect("$1\r\n2", "GET", "n")

	c.Close()
	c.Timeout = 10 * time.Millisecond
	proxy.Hold()
	if _, err := c.Do(t.Context(), "PING"); err == nil || Refused(err) {
		t.Errorf("a silent server gives %v, want a connection error", err)
	}
}

func TestExpiries(t *testing.T) {
	const at = 9_000_000_000_000
	for _, exact := range []bool{true, false} {
		kind := harness.Sigrun
		if !exact {
			kind = kind.With(`rename-command PEXPIRETIME ""`)
		}
		server := kind.Start(t)
		server.Run("SET volatile v PXAT %d", int64(at))
		server.Run("SET lasting v")

		times, gotExact, err := connTo(t, server.Addr).Expiries(t.Context(), []string{"volatile", "lasting", "none"})
		testkit.NoError(t, err)
		deviation := time.Duration(times[0]-at) * time.Millisecond
		if gotExact != exact || !slices.Equal(times[1:], []int64{-1, -2}) {
			t.Errorf("Expiries = %v, %v, want [a time, -1, -2], %v", times, gotExact, exact)
		}
		if deviation.Abs() > time.Minute || (exact && deviation != 0) {
			t.Errorf("exact %v: the time is off by %v", exact, deviation)
		}
	}
}

func TestSnapshot(t *testing.T) {
	server := harness.Sigrun.Start(t, "repl-diskless-sync-delay 0")
	c := connTo(t, server.Addr)
	magic := make([]byte, len("VALKEY"))
	read := func(file io.Reader) error {
		_, err := io.ReadFull(file, magic)
		return err
	}
	if err := c.Snapshot(t.Context(), read); err != nil || !bytes.Equal(magic, []byte("VALKEY")) {
		t.Errorf("the file starts with %q, error %v, want VALKEY", magic, err)
	}
	server.Run("ACL SETUSER default -psync")
	if err := c.Snapshot(t.Context(), read); !Refused(err, "NOPERM") {
		t.Errorf("Snapshot = %v, want NOPERM", err)
	}
}

func TestCallsCountsSuccesses(t *testing.T) {
	calls := Calls(client.Info{
		"cmdstat_JSON.SET":      "calls=5,usec=9,failed_calls=2",
		"cmdstat_xgroup|create": "calls=1",
		"cmdstat_get":           "calls=2,failed_calls=2",
		"db0":                   "calls=1",
	})
	if len(calls) != 2 || calls["json.set"] != 3 || calls["xgroup|create"] != 1 {
		t.Errorf("Calls = %v, want json.set:3 and xgroup|create:1", calls)
	}
}
