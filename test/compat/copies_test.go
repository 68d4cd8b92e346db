package compat

import (
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// unlikeFleet starts a primary with replicas that have other hash seeds, keep their values in other encodings, and, if
// a peer is installed, run other code.
func unlikeFleet(t *testing.T) *harness.Fleet {
	encodings := []string{
		"set-max-intset-entries 0", "set-max-listpack-entries 0", "hash-max-listpack-entries 0",
		"list-max-listpack-size 1", "stream-node-max-entries 2",
	}
	return harness.StartFleet(t, harness.Sigrun, harness.Sigrun.With(encodings...), harness.Valkey.OrSigrun())
}

func expectEqualCopies(t *testing.T, fleet *harness.Fleet, after any) {
	t.Helper()
	fleet.CatchUp()
	want := fleet.Primary.Digest()
	for _, replica := range fleet.Replicas {
		if got := replica.Digest(); got != want {
			t.Errorf("the %s replica has the digest %s, want %s, after\n%v", replica.Kind.Name, got, want, after)
		}
	}
}

// TestCopiesAfterAmbiguousWrites sends writes whose results are not fixed by the data and the arguments, both directly
// and from a script.
func TestCopiesAfterAmbiguousWrites(t *testing.T) {
	t.Parallel()
	fleet := unlikeFleet(t)
	primary := fleet.Primary
	primary.Do("EVAL", `
		for i = 1, 600 do
			local member = 'm' .. i
			redis.call('SET', 'weight:' .. member, i % 2)
			redis.call('SADD', 'set', member)
			redis.call('RPUSH', 'list', member)
			redis.call('ZADD', 'a', 1 / i, member)
			redis.call('ZADD', 'b', i / 7, member)
			redis.call('GEOADD', 'places', i % 300 / 7, i % 300 / 11, member)
			redis.call('XADD', 'stream', '*', 'f', 'v')
		end`, "0")
	primary.Run("ZADD infinite inf m1")
	primary.Run("ZADD one 1 m1")
	primary.Run("GEOADD places -178.47 60.5 edge")
	for _, line := range []string{
		"SORT set BY weight:* ALPHA LIMIT 0 10 STORE out", "SORT set BY missing:* ALPHA DESC STORE out",
		"SORT a BY weight:* ALPHA STORE out", "SORT list BY weight:* ALPHA LIMIT 5 10 STORE out",
		"SORT set BY weight:* LIMIT 0 10 STORE out", "SORT set BY nosort LIMIT 0 10 GET # GET weight:* STORE out",
		"ZUNIONSTORE out 3 a b set WEIGHTS 1 2 4", "ZINTERSTORE out 3 b set a WEIGHTS 1 2 4",
		"ZINTERSTORE out 2 one infinite WEIGHTS 1 0", "ZRANGESTORE out a 0 9 BYSCORE LIMIT -1 1",
		"GEORADIUS places 20 10 9000 km STOREDIST out", "GEORADIUSBYMEMBER places m9 900 km COUNT 7 STORE out",
		"GEOSEARCHSTORE out places FROMLONLAT 180 61.3 BYRADIUS 600 km",
		"SPOP set", "SPOP set 200", "XADD stream MAXLEN ~ 450 * f v", "XTRIM stream MAXLEN ~ 150",
		"INCRBYFLOAT sum 0.1", "HINCRBYFLOAT hash sum 0.1",
	} {
		for _, prefix := range [][]string{nil, {"EVAL", "return redis.call(unpack(ARGV))", "0"}} {
			primary.Run("SET out old EX 9000")
			args := slices.Concat(prefix, strings.Fields(line))
			primary.Do(args...)
			expectEqualCopies(t, fleet, args)
		}
	}
}

// TestCopiesAfterRandomWrites does the same for random calls of all types' commands.
func TestCopiesAfterRandomWrites(t *testing.T) {
	t.Parallel()
	fleet := unlikeFleet(t)
	client := fleet.Primary.Dial()
	groups := append(slices.Clone(mixedGroups), &sortGroup)
	for seed := range len(groups) * testkit.Cases(1, 10) {
		st := newerStream(groups[seed%len(groups)], false).Example(seed)
		client.MustDo("FLUSHALL")
		for at, s := range st.steps {
			client.Do(s.args(at)...)
		}
		expectEqualCopies(t, fleet, st)
	}
}

func TestCountOnAReplicaLeavesItsBytes(t *testing.T) {
	t.Parallel()
	fleet := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	fleet.Primary.Run("PFADD visitors a b")
	fleet.CatchUp()
	for _, n := range []*harness.Node{fleet.Replicas[0], fleet.Primary} {
		n.Expect(":2", "PFCOUNT", "visitors")
		expectEqualCopies(t, fleet, "PFCOUNT")
	}
}

func TestReplicaKeepsADeliveryTimeAheadOfItsClock(t *testing.T) {
	t.Parallel()
	const deliveredAt = "9000000000000"
	fleet := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	fleet.Primary.Run("XADD s 1 f v")
	fleet.Primary.Run("XGROUP CREATE s g 0")
	fleet.Primary.Run("DEBUG REPLICATE XCLAIM s g c 0 1 TIME %s FORCE", deliveredAt)
	fleet.CatchUp()
	if got := fleet.Replicas[0].Run("XINFO STREAM s FULL").Raw; !strings.Contains(string(got), deliveredAt) {
		t.Errorf("got %q, want the delivery time %s", got, deliveredAt)
	}
}

func TestMigrateKeepsAKeyWithTheLatestExpiry(t *testing.T) {
	t.Parallel()
	source, target := harness.Sigrun.Start(t), harness.Valkey.OrSigrun().Start(t)
	source.Run("SET k v PXAT %d", int64(math.MaxInt64))
	target.Run("CLIENT PAUSE 20 WRITE") // the target's clock moves on
	source.Run("MIGRATE 127.0.0.1 %s k 0 60000", target.Port)
	target.Expect("$1\r\nv", "GET", "k")
}
