package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/net/netio"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// copySample is a value of some megabytes under the key k, and writes to it. In a line, # is a number and * a kilobyte.
type copySample struct {
	create, add string
	few         string // is added 8 times, with 200 kilobytes for *
	cheap       string // everyday writes, which must not count for much of the value
	others      string
}

var copySamples = map[string]copySample{
	"list": {
		add: "RPUSH k * x",
		cheap: "LPUSH k a b;RPOP k 2000;BLPOP k 0;LMOVE k k LEFT RIGHT;BLMOVE k k RIGHT LEFT 0;LSET k 999 y;" +
			"LMPOP 1 k LEFT COUNT 999;LTRIM k 999 -999;LINSERT k AFTER x y;LREM k -2 x;EXPIRE k 999;RENAME k l;DEL k",
		others: "LREM k 0 x;LREM k -3000 x",
	},
	"zset": {
		add: "ZADD k # #*",
		cheap: "ZADD k 0 a;ZPOPMIN k;BZPOPMAX k 0;ZMPOP 1 k MIN COUNT 9;ZREMRANGEBYSCORE k 0 9;" +
			"ZRANGESTORE l k 0 0;UNLINK k",
		others: "ZPOPMAX k 3000;BZMPOP 0 1 k MAX COUNT 3000;ZREMRANGEBYRANK k 0 -2;ZMOVE k l BYSCORE 0 3000 COUNT 3000",
	},
	"set":         {add: "SADD k #*", cheap: "SADD k a;SPOP k;SPOP k 9", others: "SPOP k 2000"},
	"hash":        {add: "HSET k # *", cheap: "HSET k 1 a 2 b;HDEL k 3;HEXPIRE k 999 FIELDS 1 4"},
	"uneven zset": {add: "ZADD k # #", few: "ZADD k -1 *", others: "ZPOPMIN k 8;ZREMRANGEBYSCORE k -1 -1"},
	"uneven hash": {add: "HSET k # 1", few: "HSET k f# *", others: "HDEL k f0 f1 f2;HEXPIRE k 999 FIELDS 2 f0 f1"},
	"path hash":   {add: "PHSET k # FIELDS 1 f *", cheap: "PHSET k 1 FIELDS 1 g v;PHDEL k 2"},
	"vector set":  {add: `VADD k VALUES 2 # 1 e# M 4 SETATTR "#"`, cheap: "VADD k VALUES 2 1 9 new M 4;VREM k e9"},
	"stream": {
		create: "XGROUP CREATE k g 0 MKSTREAM", add: "XADD k #-1 f *",
		cheap: "XADD k MAXLEN 9 9999-1 f v;XTRIM k MINID 3000;XDEL k 9-1 99-1;" +
			"XREADGROUP GROUP g c COUNT 9 STREAMS k >;XACK k g 1-1;XAUTOCLAIM k g c 0 0;XGROUP DESTROY k g",
		others: "XTRIM k MAXLEN 0 ACKED",
	},
	"bloom": {create: "BF.RESERVE k 0.01 3000000", add: "BF.ADD k #", cheap: "BF.ADD k a;BF.MADD k a b c"},
	"cms":   {create: "CMS.INITBYDIM k 20000 50", add: "CMS.INCRBY k # 1", cheap: "CMS.INCRBY k a 1"},
	"json": {
		create: "JSON.SET k $ []", add: `JSON.ARRAPPEND k $ {"n":#,"s":"*"}`,
		cheap:  "JSON.SET k $[9].n 0;JSON.NUMINCRBY k $[99].n 1;JSON.ARRAPPEND k $ 1",
		others: "JSON.SET k $[0:].n 0;JSON.NUMINCRBY k $..n 1",
	},
}

// TestEstimatesOfCopies compares what a write counts for with the memory that it takes while a snapshot stands still.
func TestEstimatesOfCopies(t *testing.T) {
	testkit.SlowUnderRace(t)
	const elements, size = 4000, 4000 << 10
	const slack = 128 << 10 // Used lags, and a write adds data of its own
	for name, sample := range copySamples {
		t.Run(name, func(t *testing.T) {
			r := startSlow(t, netio.DriverAuto, 1, "lazyfree-lazy-user-del", "no") // a late free hides copies
			if r.table.Lookup([]byte(strings.Fields(sample.add)[0])) == nil {
				t.Skip("the module has been removed")
			}
			var lines [][]string
			if sample.create != "" {
				lines = append(lines, strings.Fields(sample.create))
			}
			for n := range elements {
				words := strings.NewReplacer("#", fmt.Sprint(n), "*", patterned(n, size/elements))
				lines = append(lines, strings.Fields(words.Replace(sample.add)))
			}
			for n := 0; n < 8 && sample.few != ""; n++ {
				words := strings.NewReplacer("#", fmt.Sprint(n), "*", patterned(n, 200<<10))
				lines = append(lines, strings.Fields(words.Replace(sample.few)))
			}
			if slices.ContainsFunc(r.look.Pipeline(lines...), testkit.Reply.IsError) {
				t.Fatal("a command that builds the value has failed")
			}
			r.look.MustDo("RENAME", "k", "original")
			for line := range strings.SplitSeq(strings.Trim(sample.cheap+";"+sample.others, ";"), ";") {
				r.look.MustDo("DEL", "k", "l")
				r.look.MustDo("COPY", "original", "k")
				estimate, taken := r.measureCopies(t, strings.Fields(line))
				if taken > estimate+slack {
					t.Errorf("%s counts for %d bytes, but takes %d", line, estimate, taken)
				}
				if estimate > size/8 && strings.Contains(sample.cheap+";", line+";") {
					t.Errorf("%s counts for %d of about %d bytes, and so would often wait", line, estimate, size)
				}
			}
		})
	}
}

// measureCopies runs a write during a snapshot that has saved nothing yet.
func (r *slowRig) measureCopies(t *testing.T, words []string) (estimate, taken int64) {
	var argv [][]byte
	for _, word := range words {
		argv = append(argv, []byte(word))
	}
	spec, err := command.Resolve(r.table.Lookup(argv[0]), argv)
	testkit.NoError(t, err)
	write := keyspace.Write{
		Keys: new(command.KeyFinder).Find(spec, argv), Parts: spec.Parts(argv),
		Removal: zsetcmd.Removals()[spec.Name], Argv: argv,
	}
	var c *keyspace.Snapshot
	r.ks.StopTheWorld(func(tx *keyspace.Txn) {
		c = tx.Global().StartSnapshot(snapshot.NewEncoders(snapshot.Options{Keyspace: r.ks}))
		estimate = tx.SnapshotCopies(write)
	})
	defer func() { testkit.NoError(t, c.Walk(func([]byte) error { return nil })) }()
	before := r.ks.Used()
	r.look.MustDo(words...)
	return estimate, max(r.ks.Used()-before, 0) + r.ks.SnapshotBytes()
}
