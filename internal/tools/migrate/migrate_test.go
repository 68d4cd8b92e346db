package migrate

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/report"
	"sigrun/test/harness"
)

// These tests move data between two Sigrun servers. Those in test/e2e/migrate add other servers, load and faults.

// rig is two servers and the options of a run between them.
type rig struct {
	Options
	t         *testing.T
	from, to  *harness.Node
	whenAsked func() bool // decides about the cutover
}

func newRig(t *testing.T, targetSettings ...string) *rig {
	t.Parallel()
	r := &rig{t: t, whenAsked: func() bool { return true }}
	kind := harness.Sigrun.With(harness.ReplicationSettings...)
	r.from = kind.StartWithFile(t, "")
	r.to = kind.StartWithFile(t, "", targetSettings...)
	r.Options = Options{
		Source:   Side{Endpoint: client.Endpoint{Addr: r.from.Addr}},
		Target:   Side{Endpoint: client.Endpoint{Addr: r.to.Addr}},
		Timeout:  time.Minute,
		MaxPause: time.Minute,
		StateDir: t.TempDir(),
	}
	r.Confirm = func() <-chan bool {
		answer := make(chan bool, 1)
		answer <- r.whenAsked()
		return answer
	}
	return r
}

// errAny stands for any failure.
var errAny = errors.New("any failure")

// expect calls Run or Verify, and checks its error and what it says.
func (r *rig) expect(action func(context.Context, Options) error, want error, texts ...string) {
	r.t.Helper()
	var output strings.Builder
	r.Out = report.New(&output, &output)
	err := action(r.t.Context(), r.Options)
	if err != nil {
		output.WriteString(err.Error())
	}

	if anyWillDo := want == errAny && err != nil; !anyWillDo && !errors.Is(err, want) {
		r.t.Fatalf("got %v, want %v:\n%s", err, want, &output)
	}
	for _, text := range texts {
		if !strings.Contains(output.String(), text) {
			r.t.Fatalf("%q is missing from:\n%s", text, &output)
		}
	}
}

func (r *rig) expectSameData() {
	r.t.Helper()
	if r.from.Digest() != r.to.Digest() {
		r.t.Fatal("the digests differ")
	}
}

func send(n *harness.Node, commands ...string) {
	n.T().Helper()
	for _, command := range commands {
		n.Run("%s", command)
	}
}

func expectSetting(n *harness.Node, name, want string) {
	n.T().Helper()
	if got := n.Do("CONFIG", "GET", name).Texts()[1]; got != want {
		n.T().Errorf("%s on port %s is %q, want %q", name, n.Port, got, want)
	}
}

func TestThereAndBackByReplication(t *testing.T) {
	r := newRig(t, "replica-announce-ip own.example")
	send(r.from, "DEBUG POPULATE 300", "SELECT 5", "RPUSH list a b")
	r.whenAsked = func() bool {
		r.from.Run("SET late v")
		return true
	}
	r.expect(Run, nil, "method: replication; way back: yes", "301 keys equal", "The roles were swapped")
	r.from.Expect("-READONLY", "SET", "k", "v")
	send(r.to, "SELECT 5", "RENAME late later")
	expectSetting(r.to, "replica-announce-ip", "own.example")
	r.from.AwaitOffsetOf(r.to)
	r.expectSameData()
	r.expect(Run, nil, "Nothing to do")

	r.Source, r.Target = r.Target, r.Source
	r.whenAsked = func() bool { return true }
	r.expect(Run, nil)
	send(r.from, "RENAME later k")
	r.to.Expect("-READONLY", "SET", "k", "v")
}

func TestLoginLastsUntilALaterRunCutsOver(t *testing.T) {
	r := newRig(t, "masterauth earlier")
	send(r.from, "SET k v", "CONFIG SET requirepass secret")
	r.Source.Password, r.Accept = "secret", []string{"access"}

	confirm := r.Confirm
	r.Confirm = nil
	r.expect(Run, nil, "is still the primary")
	expectSetting(r.to, "masterauth", "secret")

	r.Confirm = confirm
	r.whenAsked = func() bool { return false }
	r.expect(Run, ErrDeclined)
	r.from.Run("SET k w")

	r.whenAsked = func() bool { return true }
	r.expect(Run, nil)
	expectSetting(r.to, "masterauth", "earlier")
	r.to.Expect("$1\r\nw", "GETDEL", "k")
	files, err := os.ReadDir(r.StateDir)
	if err != nil || len(files) != 1 || !strings.HasPrefix(files[0].Name(), recordKind) {
		t.Errorf("state files = %v, %v, want only the record of the move", files, err)
	}
}

func TestWithoutWayBackTheSourceIsFenced(t *testing.T) {
	r := newRig(t)
	send(r.from, "SET k v", "CONFIG SET min-replicas-max-lag 0")
	r.NoWayBack = true
	r.expect(Run, nil, "The source now refuses writes")
	r.from.Expect("-NOREPLICAS", "SET", "k", "w")
	r.to.Expect("$1\r\nv", "SET", "k", "w", "GET")

	r.Replace = true
	r.expect(Run, nil, "Nothing to do")
	r.from.Run("CONFIG SET min-replicas-to-write 0")
	r.expect(Run, errAny, "has taken over from the source before")
	r.to.Expect("$1\r\nw", "GET", "k")
}

func TestFailedFailoverLeavesTheSourceInCharge(t *testing.T) {
	r := newRig(t)
	r.MaxPause = 50 * time.Millisecond
	r.whenAsked = func() bool {
		r.to.Run("ACL SETUSER default -psync") // so the source cannot promote it
		return true
	}
	r.expect(Run, errAny, "the failover did not finish")
	r.from.Run("SET k v")
	r.to.Expect("-READONLY", "SET", "k", "w")
}

func TestDamagedCopyIsMadeAgainOnlyWithReplace(t *testing.T) {
	r := newRig(t, "replica-read-only no")
	r.from.Run("SET k v")
	r.Confirm = nil
	r.expect(Run, nil)
	r.expect(Verify, nil, "No differences")

	r.to.Run("SET k w")
	r.expect(Verify, ErrDifferent, `db 0, key "k": the value differs`)
	r.expect(Run, ErrDifferent, "needs --replace")
	r.Replace = true
	r.expect(Run, nil, "Copying again")
	r.to.Expect("$1\r\nv", "GET", "k")
}

func TestScanCopiesEverythingAndFollowsWrites(t *testing.T) {
	r := newRig(t)
	send(r.from, "DEBUG POPULATE 300", "SET volatile v PXAT 9000000000000", "FT.CREATE i SCHEMA a TEXT")
	r.from.Do("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('f', function() return 7 end)")
	send(r.to, "SET stale v")
	r.Scan = true
	r.expect(Run, errAny, "Pass --replace")

	r.Replace = true
	r.whenAsked = func() bool {
		send(r.from, "DEL key:1", "SELECT 5", "HSET late a b")
		return true
	}
	r.expect(Run, nil, "method: scan", "Copied 1 search indexes")
	r.expectSameData()
	r.to.Expect(":9000000000000", "PEXPIRETIME", "volatile")
	r.to.Expect(":7", "FCALL", "f", "0")
	r.to.Run("FT.INFO i")
	r.from.Expect("-NOREPLICAS", "SET", "k", "v")
	expectSetting(r.from, "notify-keyspace-events", "")
}

func TestScanCopiesCompactionRulesWithOpenBuckets(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	r := newRig(t)
	send(r.from, "TS.CREATE raw", "TS.CREATE total", "TS.CREATERULE raw total AGGREGATION sum 10",
		"TS.MADD raw 1 1 raw 2 2")
	r.Scan = true
	r.expect(Run, nil)
	send(r.to, "TS.MADD raw 3 4 raw 10 8")
	if got := r.to.Run("TS.GET total").Texts(); strings.Join(got, " ") != "0 7" {
		t.Errorf("the first bucket is %q, want 0 7", got)
	}
}

func TestChecksChangeNothing(t *testing.T) {
	r := newRig(t, "databases 4", "maxmemory 1kb", `rename-command MSETNX ""`, `rename-command STRLEN ""`)
	r.CheckOnly = true
	r.expect(Run, nil, "The checks passed")

	send(r.from, "ACL SETUSER app on", "ACL SETUSER default -failover", "SELECT 4", "MSETNX k v", "STRLEN k")
	r.from.Dial().MustDo("SUBSCRIBE", "__sentinel__:hello")
	r.CheckOnly = false
	r.expect(Run, errAny,
		"PROBLEM: The source uses database 4, but the target has only 4",
		"PROBLEM: Sentinel watches the source",
		`pass --accept "command:MSETNX"`,
		"warning: The target lacks commands that clients have used: STRLEN",
		`pass --accept "memory"`,
		`warning: User "app" is missing`,
		`PROBLEM: User "default" differs on the target: permissions`,
		`warning: databases is "16" on the source and "4" on the target`)
	r.Accept = []string{"other,command:MSETNX"}
	r.expect(Run, errAny, "which the target lacks. You have accepted that.")
	r.to.ExpectNumber("total_net_repl_input_bytes", 0)

	r.Target = r.Source
	r.expect(Run, errAny, "are the same server")
	r.expect(Verify, errAny, "the same server")
}

func TestSwappedURLsAreRefused(t *testing.T) {
	r := newRig(t)
	r.Replace = true
	r.to.Run("DEBUG POPULATE 103")
	r.expect(Run, errAny, "The source is empty and the target is not")
	r.from.Run("SET k v")
	r.expect(Run, errAny, "far more keys than the source")
	r.to.Expect(":103", "DBSIZE")
}

func TestSyncProgress(t *testing.T) {
	src := client.Info{"db0": "keys=100", "master_replid": "a", "master_repl_offset": "90"}
	before := client.Info{"total_net_repl_input_bytes": "1048576"}
	for _, c := range []struct {
		dst         client.Info
		text        string
		done, total int64
	}{
		{
			client.Info{"master_sync_read_bytes": "2097152", "master_sync_total_bytes": "8388608"},
			"0 of 100 keys, 2.1 MB of 8.4 MB", 2 << 20, 8 << 20,
		},
		{
			client.Info{"loading": "1", "db0": "keys=40", "total_net_repl_input_bytes": "4194304"},
			"40 of 100 keys, 3.1 MB", 40, 100,
		},
		{
			client.Info{"master_link_status": "up", "master_replid": "a", "master_repl_offset": "70", "db0": "keys=99"},
			"99 of 100 keys, 20 B behind", 99, 100,
		},
	} {
		p := syncProgress(src, c.dst, before)
		done, total, _ := p.Measure()
		if p.String() != c.text || done != c.done || total != c.total {
			t.Errorf("%v: got %q, %d of %d, want %q, %d of %d", c.dst, p.String(), done, total, c.text, c.done, c.total)
		}
	}
}

// onLine is a writer for a printer.
type onLine func(string)

func (f onLine) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

func TestSaysWhatItWaitsFor(t *testing.T) {
	r := newRig(t)
	send(r.from, "SET k v", "CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 3600")
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	output := onLine(func(line string) {
		t.Log(line)
		if strings.Contains(line, "Waiting for the source to start its snapshot") {
			stop()
		}
	})
	r.Out = report.New(output, output)
	err := Run(ctx, r.Options)
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("Run ended with %v without reporting the sync delay", err)
	}
}
