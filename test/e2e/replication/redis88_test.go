package replication

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// newerWrites use all that Redis 8.8 has added to its core. A # stands for the number of the round.
var newerWrites = []string{
	"SET lock# a IFNE b", "SET lock# hello IFEQ a", "SET lock# c IFDEQ 9555e8555c62dcfd KEEPTTL",
	"SET lock# d IFDNE 0000000000000000 EX 9000", "SET gone# x", "DELEX gone# IFNE y", "SET gone# x", "DELEX gone#",
	"INCREX count BYINT 7 UBOUND 10 SATURATE EX 9000 ENX", "INCREX sum BYFLOAT 0.1",

	"SET x# abc", "SET y# bcde", "BITOP DIFF diff# x# y#", "BITOP DIFF1 diff1# x# y#", "BITOP ANDOR andor# x# y#",
	"BITOP ONE one# x# y#", "ZADD z 1 m#", "SADD set m1 m#", "ZUNIONSTORE union# 2 z set AGGREGATE COUNT",
	"HSETEX hash FIELDS 1 f# v EX 9000", "HEXPIRE hash 9999 FIELDS 1 f# GT",

	"ARSET array #000 a 1 2.5", "ARMSET array 1844674407370# far #1 near", "ARDEL array #000",
	"ARINSERT log a b c", "ARDELRANGE log 0 0", "ARSEEK log #0", "ARRING ring 3 a# b#",

	"XGROUP CREATE stream# g 0 MKSTREAM", "XCFGSET stream# IDMP-DURATION 86400",
	"XADD stream# 1 f v", "XADD stream# 2 f v", "XADD stream# 3 f v", "XADD stream# 4 f v", "XADD stream# 5 f v",
	"XADD stream# IDMP shop order * f v", "XADD stream# IDMP shop order * f v", "XADD stream# IDMPAUTO app * f v",
	"XREADGROUP GROUP g a COUNT 5 STREAMS stream# >", "XREADGROUP GROUP g b COUNT 1 CLAIM 0 STREAMS stream# >",
	"XACKDEL stream# g ACKED IDS 1 1", "XDELEX stream# DELREF IDS 1 2", "XTRIM stream# MINID 4 DELREF",
	"XNACK stream# g FAIL IDS 1 5",
}

func writeNewer(n *harness.Node, round int) {
	for _, line := range newerWrites {
		n.Run("%s", strings.ReplaceAll(line, "#", strconv.Itoa(round)))
	}
}

// expectNewer checks that a primary has the data of the rounds 1 and 2 of source. The digest of Redis leaves out
// groups and producers, and takes too long for sparse arrays. So this reads the values.
func expectNewer(t *testing.T, source, n *harness.Node) {
	t.Helper()
	lines := []string{
		"DBSIZE", "MGET count sum", "PEXPIRETIME count", "ZRANGE z 0 -1 WITHSCORES",
		"HPEXPIRETIME hash FIELDS 2 f1 f2",
		"MGET lock# gone# diff# diff1# andor# one#", "PEXPIRETIME lock#", "ZRANGE union# 0 -1 WITHSCORES",
		"ARSCAN array 0 18446744073709551614", "ARSCAN log 0 99", "ARNEXT log", "ARLASTITEMS ring 3",
		"XRANGE stream# - +", "XPENDING stream# g", "XPENDING stream# g 5 5 1",
		"XADD stream# IDMP shop order * f v", "XADD stream# IDMPAUTO app * f v", // repeats, which reply with the old ID
	}
	for _, round := range []string{"1", "2"} {
		for _, line := range lines {
			line = strings.ReplaceAll(line, "#", round)
			if got, want := testkit.Show(n.Run("%s", line)), testkit.Show(source.Run("%s", line)); got != want {
				t.Errorf("%s on %s:\n got %s\nwant %s", line, n.Kind, got, want)
			}
		}
	}
}

func TestNewerDataReplicates(t *testing.T) {
	for _, pair := range [][2]harness.Kind{
		{harness.Redis88, harness.Sigrun}, {harness.Sigrun, harness.Redis88}, {harness.Sigrun, harness.Sigrun},
	} {
		t.Run(pair[0].Name+" to "+pair[1].Name, func(t *testing.T) {
			t.Parallel()
			harness.Need(t, pair[:]...)
			f := harness.StartFleet(t, pair[0])
			writeNewer(f.Primary, 1)
			replica := f.AddReplica(pair[1])
			writeNewer(f.Primary, 2)
			f.CatchUp()
			if n := f.Primary.Client().InfoInt("sync_full"); n != 1 {
				t.Errorf("%d full syncs, want 1", n)
			}
			replica.Run("REPLICAOF NO ONE")
			expectNewer(t, f.Primary, replica)
		})
	}
}

// startOnCopy starts a server on a copy of the files of another.
func startOnCopy(t *testing.T, k harness.Kind, of *harness.Node, settings ...string) *harness.Node {
	dir := t.TempDir()
	testkit.NoError(t, os.CopyFS(dir, os.DirFS(of.Run("CONFIG GET dir").Elems[1].Text)))
	return k.Start(t, append(settings, "dir "+dir)...)
}

func TestFilesOfRedis88GoThereAndBack(t *testing.T) {
	t.Parallel()
	redis := harness.Redis88.Start(t, "appendonly yes", "appendfsync always")
	writeNewer(redis, 1)
	writeNewer(redis, 2)
	redis.Run("SAVE")
	fromAOF := startOnCopy(t, harness.Sigrun, redis, "appendonly yes")
	fromRDB := startOnCopy(t, harness.Sigrun, redis, "rdb-version 14")
	expectNewer(t, redis, fromAOF)
	expectNewer(t, redis, fromRDB)

	fromRDB.Run("SAVE")
	expectNewer(t, redis, startOnCopy(t, harness.Redis88, fromRDB))
}

func TestHexadecimalNumbersOfRedis88Apply(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.Redis88)
	f := harness.StartFleet(t, harness.Redis88.With("appendonly yes", "appendfsync always"), harness.Sigrun)
	for _, line := range []string{
		"ZADD z 0x1p+1 a 0X.8 b -0x10 c", "ZINCRBY z 0xa.8 a", "ZUNIONSTORE z 1 z WEIGHTS 0x3",
		"ZREMRANGEBYSCORE z -inf (0x0", "GEOADD z 0x10 0xa d", "VADD v VALUES 2 0x1p+1 0x0 a NOQUANT",
	} {
		f.Primary.Run("%s", line)
	}
	f.CatchUp()
	if n := f.Primary.Client().InfoInt("sync_full"); n != 1 {
		t.Errorf("%d full syncs, want 1", n)
	}
	for _, n := range []*harness.Node{f.Replicas[0], startOnCopy(t, harness.Sigrun, f.Primary, "appendonly yes")} {
		for _, line := range []string{"ZRANGE z 0 -1 WITHSCORES", "VEMB v a"} {
			if got, want := testkit.Show(n.Ask(line)), testkit.Show(f.Primary.Ask(line)); got != want {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
	}
}

func TestRedisReplicaIsRefusedPathHashes(t *testing.T) {
	t.Parallel()
	replica := harness.StartMember(t, harness.Redis88)
	primary := harness.StartMember(t, harness.Sigrun)
	primary.Run("PHSET tree a FIELDS 1 f v")
	replica.ReplicaOf(primary.Port)
	primary.Process.WaitLog("cannot hold path hashes")
	primary.Run("DEL tree")
	replica.AwaitLink()
}
