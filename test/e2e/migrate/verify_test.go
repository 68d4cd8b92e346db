package migrate

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

func (m *migration) verifies(t *testing.T, want error, says ...string) {
	t.Helper()
	m.output.Reset()
	if err := migrate.Verify(t.Context(), m.Options); !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
	contains(t, m.output.String(), says...)
}

func TestVerifyFindsEachDifference(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := peer(t, "hll-sparse-max-bytes 0", "hash-max-listpack-entries 1000", "zset-max-listpack-entries 1000")
	b := sigrun(t)
	fill(t, a)
	fill(t, b)
	do(t, b, "PFCOUNT hll")
	m := between(t, a, b)
	m.verifies(t, nil, "9 keys equal")
	for _, c := range [][2]string{
		{"SETRANGE text 599999 y", `"text": the value`},
		{"LSET list 598 600; LSET list 599 599", `"list": the value`},
		{"SREM set m7; SADD set m0", `"set": the value`},
		{"HSET hash 1 2 2 1", `"hash": the value`},
		{"HPEXPIREAT hash 9000000000001 FIELDS 1 600", `"hash": the value`},
		{"ZADD zset 60.00000000000001 600", `"zset": the value`},
		{"PFADD hll a b c", `"hll": the value`},
		{"XDEL stream 257", `"stream": the value`},
		{"XSETID stream 700", `"stream": the value`},
		{"XACK stream g 589", `"stream": the value`},
		{"XCLAIM stream g d 0 588", `"stream": the value`},
		{"XGROUP SETID stream g 595", `"stream": the value`},
		{`PEXPIREAT "\x00\r\n" 9000000000001`, `"\x00\r\n": the expiry`},
		{`PERSIST "\x00\r\n"`, "the expiry"},
		{"SET list 1", "the type"},
		{"SELECT 5; DEL other", `db 5, key "other": missing`},
		{"SELECT 7; SET extra 1 PXAT 9000000000000", `db 7, key "extra": only on`},
		{"FUNCTION FLUSH", "libraries differ"},
	} {
		do(t, b, c[0])
		m.verifies(t, migrate.ErrDifferent, c[1])
		do(t, a, c[0])
		m.verifies(t, nil)
	}
}

// served reports whether the tree still has the module of a command line.
func served(line string) bool {
	switch prefix, _, _ := strings.Cut(line, "."); prefix {
	case "TS":
		return testkit.HasModule("timeseries")
	case "BF", "CF", "CMS", "TOPK", "TDIGEST":
		return testkit.HasModule("bloom")
	}
	return true
}

func TestVerifyModuleTypes(t *testing.T) {
	t.Parallel()
	a, b := stack(t), sigrun(t)
	m := between(t, a, b)
	for _, c := range [][2]string{
		{"JSON.SET json $ [1]", "JSON.ARRAPPEND json $ 2"},
		{"TS.ADD series 1 0.5", "TS.ADD series 2 0.25"},
		{"BF.ADD bloom a", "BF.ADD bloom b"},
		{"CF.ADD cuckoo a", "CF.ADD cuckoo b"},
		{"CMS.INITBYDIM cms 10 2", "CMS.INCRBY cms a 1"},
		{"CMS.INITBYDIM shift 10 2; CMS.INCRBY shift a 1", "DEL shift; CMS.INITBYDIM shift 10 2; CMS.INCRBY shift b 1"},
		{"FT.SUGADD scored a 1", "FT.SUGADD scored a 0.1 INCR PAYLOAD p"},
		{"TS.CREATE labelled LABELS a b", "TS.ALTER labelled LABELS a c"},
		{"TS.CREATE kept", "TS.ALTER kept RETENTION 5"},
		{"TS.CREATE strict", "TS.ALTER strict DUPLICATE_POLICY max"},
		{"TS.CREATE raw; TS.CREATE hourly", "TS.CREATERULE raw hourly AGGREGATION avg 3600000 7"},
		{"TOPK.RESERVE top 3", "DEL top; TOPK.RESERVE top 4"},
		{"TDIGEST.CREATE digest; TDIGEST.ADD digest 0.1", "TDIGEST.ADD digest 2"},
		{"FT.SUGADD words a 1", "FT.SUGADD words b 1"},
	} {
		if !served(c[0]) {
			continue
		}
		do(t, a, c[0])
		do(t, b, c[0]+";"+c[1])
		m.verifies(t, migrate.ErrDifferent, "the value")
		do(t, a, c[1])
		m.verifies(t, nil)
	}
}

func TestVerifyNamesWhatItCannotDecide(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	t.Parallel()
	a, b := stack(t), sigrun(t)
	do(t, a, "TOPK.RESERVE top 3; TOPK.ADD top a; TDIGEST.CREATE digest; TDIGEST.ADD digest 1 2 9")
	do(t, b, "TOPK.RESERVE top 3; TOPK.ADD top b; TDIGEST.CREATE digest; TDIGEST.ADD digest 1 8 9")
	m := between(t, a, b)
	m.verifies(t, migrate.ErrIncomplete, `--accept "type:TopK-TYPE"`, `--accept "type:TDIS-TYPE"`)
	m.Accept = []string{"type:TopK-TYPE"}
	m.verifies(t, migrate.ErrIncomplete)
	m.Accept = []string{"type:TopK-TYPE,type:TDIS-TYPE"}
	m.verifies(t, nil, "2 not fully compared")

	do(t, a, "ACL SETUSER default -function -ft._list")
	hideDefinitions(t, a)
	m.verifies(t, migrate.ErrIncomplete, `--accept "functions"`, `--accept "search"`)
}

func TestVerifySample(t *testing.T) {
	t.Parallel()
	a, b := peer(t), sigrun(t)
	do(t, a, "DEBUG POPULATE 1000; SELECT 1; SET lonely 1")
	do(t, b, "DEBUG POPULATE 1000")
	m := between(t, a, b)
	m.verifies(t, migrate.ErrDifferent, "1000 keys equal, 1 different")
	m.Sample = 1
	m.verifies(t, migrate.ErrDifferent, " 1 keys equal, 1 different")
}

func TestVerifyBusyKeys(t *testing.T) {
	t.Parallel()
	a, b := peer(t), sigrun(t)
	do(t, b, "SET hot 0")
	m := between(t, a, b)
	busy := keepBusy(a)
	m.Source.Addr = intercept(t, a, busy)
	m.verifies(t, migrate.ErrBusy, "0 different, 1 too busy")
	do(t, a, "SET neighbour 1")
	m.verifies(t, migrate.ErrDifferent, "1 different, 1 too busy")

	m.Pause = true
	m.verifies(t, migrate.ErrDifferent, "2 different\n")
	inCharge(t, a)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	busy = keepBusy(a)
	m.Source.Addr = intercept(t, a, func(request []byte) bool {
		if bytes.Contains(request, []byte("PAUSE")) {
			interrupt()
		}
		return busy(request)
	})
	if err := migrate.Verify(ctx, m.Options); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	inCharge(t, a)
}

func TestVerifyVectorSets(t *testing.T) {
	t.Parallel()
	source, target := start(t, harness.Redis82.OrSigrun()), sigrun(t) // Redis 8.2 lacks VRANGE
	for _, s := range []*harness.Node{source, target} {
		s.Do("EVAL", "for i = 1, 600 do redis.call('VADD', 'v', 'VALUES', 2, i, 300, i, 'EF', 10) end", "0")
	}
	for _, change := range []string{"VADD v VALUES 2 -1 0 99", "VSETATTR v 1 {}", "VREM v 400"} {
		between(t, source, target).verifies(t, nil)
		do(t, source, change)
		between(t, source, target).verifies(t, migrate.ErrDifferent)
		do(t, target, change)
	}
}
