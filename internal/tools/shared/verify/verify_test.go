package verify

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

func pairOf(t *testing.T, sourceAddr, targetAddr string) Pair {
	open := func(addr string) (*remote.Conn, *definitions.Reader) {
		conn := &remote.Conn{Endpoint: client.Endpoint{Addr: addr}, Timeout: time.Minute}
		t.Cleanup(conn.Close)
		return conn, &definitions.Reader{Conn: conn}
	}
	p := Pair{Accepts: func(string) bool { return false }}
	p.Source, p.SourceSearch = open(sourceAddr)
	p.Target, p.TargetSearch = open(targetAddr)
	return p
}

func compare(t *testing.T, p Pair, sample int) *Result {
	t.Helper()
	r, err := p.CompareKeys(t.Context(), sample, func(int64) {})
	if err == nil {
		err = p.CompareDefinitions(t.Context(), r)
	}
	testkit.NoError(t, err)
	return r
}

// run sends commands that semicolons separate. One with "#" is sent for each number from 1 to 300, which makes a value
// of two pages.
func run(n *harness.Node, commands string) {
	n.T().Helper()
	for line := range strings.SplitSeq(commands, ";") {
		if !strings.Contains(line, "#") {
			n.Run("%s", line)
			continue
		}
		var batch [][]string
		for i := range 300 {
			batch = append(batch, strings.Fields(strings.ReplaceAll(line, "#", fmt.Sprint(i+1))))
		}
		if last := n.Client().Pipeline(batch...)[len(batch)-1]; last.IsError() {
			n.T().Fatalf("%s: %s", line, last)
		}
	}
}

// change is a value under the key k, and a write that must show as a difference.
type change struct{ module, setup, write, reason string }

const (
	otherValue  = "the value differs"
	otherExpiry = "the expiry differs"
	group       = "XADD k # f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c COUNT 290 STREAMS k >"
)

var changes = []change{
	{"", "SET k v", "DEL k", "missing on the target"},
	{"", "DEL k", "SET k v", "only on the target"},
	{"", "SET k v", "DEL k; SADD k v", "the type differs"},
	{"", "SET k v", "PEXPIREAT k 9000000000000", otherExpiry},
	{"", "SET k v PXAT 9000000000000", "PEXPIREAT k 9000000000001", otherExpiry},
	{"", "SETRANGE k 300000 x", "SETRANGE k 299999 y", otherValue},
	{"", "PFADD k #", "PFADD k a b c", otherValue},
	{"", "RPUSH k #", "LSET k 298 300; LSET k 299 299", otherValue},
	{"", "SADD k m#", "SREM k m7; SADD k m0", otherValue},
	{"", "HSET k # #", "HSET k 1 2 2 1", otherValue},
	{"", "HSET k f v", "HPEXPIREAT k 9000000000000 FIELDS 1 f", otherValue},
	{"", "ZADD k # m#", "ZADD k 300.0000000000001 m300", otherValue},
	{"", group, "XDEL k 300", otherValue},
	{"", group, "XSETID k 400", otherValue},
	{"", group, "XACK k g 289", otherValue},
	{"", group, "XCLAIM k g other 0 1", otherValue},
	{"", group, "XNACK k g FAIL IDS 1 289", otherValue},
	{"", "ARSET k #000 v", "ARDEL k 300000; ARSET k 18446744073709551614 v", otherValue},
	{"", "ARINSERT k #", "ARSET k 256 other", otherValue},
	{"", "ARINSERT k #", "ARSEEK k 7", otherValue},
	{"", "PHSET k p# FIELDS 1 f v", "PHPATHDEL k p99; PHSET k q FIELDS 1 f v", otherValue},
	{"", "PHSET k p FIELDS 1 # v", "PHSET k p FIELDS 1 299 w", otherValue},
	{"json", "JSON.SET k $ [1]", "JSON.ARRAPPEND k $ 2", otherValue},
	{"search", "FT.SUGADD k a 1", "FT.SUGADD k a 0.5", otherValue},
	{"vectorset", "VADD k VALUES 2 # 300 e# EF 10", "VSETATTR k e99 {}", otherValue},
	{"timeseries", "TS.ADD k # 0.5", "TS.ADD k 300 0.25 ON_DUPLICATE LAST", otherValue},
	{"timeseries", "TS.CREATE k LABELS a b", "TS.ALTER k LABELS a c", otherValue},
	{"bloom", "BF.ADD k a", "BF.ADD k b", otherValue},
	{"bloom", "CF.ADD k a", "CF.ADD k b", otherValue},
	{"bloom", "CMS.INITBYDIM k 10 2; CMS.INCRBY k a 1", "DEL k; CMS.INITBYDIM k 10 2; CMS.INCRBY k b 1", otherValue},
	{"bloom", "TDIGEST.CREATE k; TDIGEST.ADD k 1", "TDIGEST.ADD k 2", otherValue},
}

func TestEachChangeShowsWhateverTheEncoding(t *testing.T) {
	a := harness.Sigrun.Start(t)
	b := harness.Sigrun.Start(t, "hll-sparse-max-bytes 0", "hash-max-listpack-entries 0", "stream-node-max-entries 7",
		"set-max-listpack-entries 1000", "zset-max-listpack-entries 1000", "list-max-listpack-size 5")
	p := pairOf(t, a.Addr, b.Addr)
	for _, c := range changes {
		if c.module != "" && !testkit.HasModule(c.module) {
			continue
		}
		run(a, "SELECT 2; FLUSHALL; "+c.setup)
		run(b, "SELECT 2; FLUSHALL; "+c.setup)
		if r := compare(t, p, 0); r.Differs() || r.Unsure+r.Busy > 0 {
			t.Errorf("%s: got %+v, want all keys equal", c.setup, r)
		}
		run(b, c.write)
		if r := compare(t, p, 0); r.Different != 1 || r.Examples[0] != (Example{2, "k", c.reason}) {
			t.Errorf("%s: after %s got %+v, want one difference in k: %s", c.setup, c.write, r, c.reason)
		}
	}
}

func TestDetailsThatMayDifferAreAGap(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	a, b := harness.Sigrun.Start(t), harness.Sigrun.Start(t)
	run(a, "TOPK.RESERVE k 3; TOPK.ADD k a")
	run(b, "TOPK.RESERVE k 3; TOPK.ADD k b")
	if r := compare(t, pairOf(t, a.Addr, b.Addr), 0); r.Differs() || r.Unsure != 1 || r.Gaps["type:TopK-TYPE"] == "" {
		t.Errorf("got %+v, want no difference, 1 unsure key and a TopK gap", r)
	}
}

func TestProducersOfStreams(t *testing.T) {
	a, b := harness.Sigrun.Start(t), harness.Sigrun.Start(t)
	const stream = "DEL k; XADD k 9000000000000-0 f v; "
	run(a, stream+"XADD k IDMP p i * f v")
	for lines, isGap := range map[string]bool{
		"XADD k IDMP p i * f v": false,
		"XADD k * f v":          true,
		"XCFGSET k IDMP-MAXSIZE 5; XADD k IDMP p i * f v": true,
	} {
		run(b, stream+lines)
		if r := compare(t, pairOf(t, a.Addr, b.Addr), 0); r.Differs() || (r.Gaps["stream-producers"] != "") != isGap {
			t.Errorf("%s: got %+v, want no difference, and a stream-producers gap: %v", lines, r, isGap)
		}
	}
}

func TestFunctionsAndSamples(t *testing.T) {
	a, b := harness.Sigrun.Start(t), harness.Sigrun.Start(t)
	run(a, "DEBUG POPULATE 1000; SELECT 1; SET lonely v")
	run(b, "DEBUG POPULATE 1000")
	a.Do("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('f', function() end)")
	p := pairOf(t, a.Addr, b.Addr)

	// A sample takes some keys of every database.
	r := compare(t, p, 10)
	if r.Equal < 1 || r.Equal > 10 || r.Different != 1 || r.Examples[0].Key != "lonely" || !r.FunctionsDiffer {
		t.Errorf("got %+v, want 1-10 equal keys, and differences in lonely and the functions", r)
	}
	b.Run("ACL SETUSER default -function")
	if r := compare(t, p, 10); r.FunctionsDiffer || r.Gaps[FunctionsGap] == "" {
		t.Errorf("without FUNCTION LIST: got %+v, want a functions gap, not a difference", r)
	}
}

func TestBusyKeyHidesNoDifferenceAndAPauseDecidesIt(t *testing.T) {
	a, b := harness.Sigrun.Start(t), harness.Sigrun.Start(t)
	run(a, "MSET hot 1 cold 1")
	run(b, "MSET hot 0 cold 0")

	// A client writes to "hot" before each read of it, until writes are paused.
	writer := a.Dial()
	var paused atomic.Bool
	proxy := harness.NewFilteringProxy(t, a.Addr, harness.Filters{Requests: func(request []byte) []byte {
		if bytes.Contains(request, []byte("PAUSE")) {
			paused.Store(true)
		}
		if !paused.Load() && bytes.Contains(request, []byte("hot")) {
			_, _ = writer.TryDo("INCR", "hot") // if it fails, the key is not busy
		}
		return request
	}})
	p := pairOf(t, proxy.Addr, b.Addr)

	r := compare(t, p, 0)
	if r.Busy != 1 || r.Different != 1 || r.Examples[0].Key != "cold" {
		t.Fatalf("got %+v, want 1 busy key and a difference in cold", r)
	}
	testkit.NoError(t, p.DecideBusyInPause(t.Context(), r, time.Hour))
	if r.Busy != 0 || r.Different != 2 {
		t.Errorf("after the pause: got %+v, want 0 busy and 2 different keys", r)
	}
	a.Run("SET writes resume")
}

func TestEstimatedExpiriesMayDifferALittle(t *testing.T) {
	for _, c := range []struct {
		source, target int64
		exact, same    bool
	}{
		{5000, 5001, true, false},
		{5000, 7000, false, true},
		{5000, 7001, false, false},
		{-1, 100, false, false},
		{-1, -1, false, true},
	} {
		s, other := state{expiry: c.source, exact: true}, state{expiry: c.target, exact: c.exact}
		if s.sameExpiry(other) != c.same {
			t.Errorf("%+v: sameExpiry = %v, want %v", c, !c.same, c.same)
		}
	}
}

func TestDamagedHyperLogLogIsAPlainString(t *testing.T) {
	header := "HYLL\x01" + strings.Repeat("\x00", 11)
	for runs, valid := range map[string]bool{
		"\x7f\xff":     true, // 16,384 zeros
		"\x7f\xfe\x80": true, // 16,383 zeros and a 1
		"\x7f\xfe":     false,
		"\x7f\xff\x00": false,
		"\x7f":         false,
	} {
		if got := hllRegisters(header+runs) != nil; got != valid {
			t.Errorf("%q: valid = %v, want %v", runs, got, valid)
		}
	}
}
