package bulk

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func exportAll(t *testing.T, n *harness.Node) string {
	t.Helper()
	var file strings.Builder
	testkit.NoError(t, jobOn(t, n, everything).Export(t.Context(), &file))
	return file.String()
}

func importAll(t *testing.T, n *harness.Node, file string, replace bool) Report {
	t.Helper()
	job := jobOn(t, n, everything)
	testkit.NoError(t, job.Import(t.Context(), strings.NewReader(file), replace))
	return job.Report
}

func fileOf(lines ...string) string {
	return fmt.Sprintf("{\"sigrun_export\":1}\n%s\n{\"total_keys\":%d}\n", strings.Join(lines, "\n"), len(lines))
}

// fill runs each line of a script, except those for a module that this tree lacks.
func fill(t *testing.T, n *harness.Node, script string) {
	for line := range strings.Lines(script) {
		line = strings.TrimSpace(line)
		words, err := testkit.SplitArgs(line)
		testkit.NoError(t, err)
		if testkit.HasCommand(line) {
			n.Do(words...)
		}
	}
}

const (
	classicTypes = `SET text "<é>\r\n\x00" PXAT 9000000000123
		MSET "" "" "\xff\n" "\xfe" number 00014 integer 14
		RPUSH list b a a 1 ""
		SADD set a 1
		SADD integers 1 2
		HSET hash z 1 a ""
		ZADD zset -inf a 0.5 b inf c
		ZADD scores 0.1 a 5e-324 b 9007199254740993 c
		RPUSH binary:list "\xff"
		SADD binary:set "\xff"
		HSET binary:hash "\xff" v
		ZADD binary:zset 1 "\xff"
		SETRANGE large 2000000 v
		PFADD hll a`
	streams = `XADD stream 1-1 f v
		XGROUP CREATE stream g 0
		XREADGROUP GROUP g c STREAMS stream >`
	fieldTTLs = `HSET timed a 1 b 2
		HPEXPIREAT timed 9000000000456 FIELDS 1 a`
	otherTypes = `JSON.SET json $ '{"n":9007199254740993,"f":1.0}'
		TS.ADD series 1 2
		BF.ADD bloom a
		CF.ADD cuckoo a
		CMS.INITBYDIM cms 20 5
		TOPK.RESERVE topk 3
		TDIGEST.CREATE tdigest
		FT.SUGADD suggestions teapot 2
		VADD vectors VALUES 2 1 0 a
		ARSET array 7 v
		PHSET paths /a FIELDS 1 f v`
)

func TestRoundTrip(t *testing.T) {
	for _, c := range []struct {
		kind    harness.Kind
		scripts []string
	}{
		{harness.Sigrun, []string{classicTypes, streams, fieldTTLs, otherTypes}},
		{harness.Valkey, []string{classicTypes, streams, fieldTTLs}},
		{harness.Redis88, []string{classicTypes, streams, fieldTTLs}},
		{harness.Redis70, []string{classicTypes, streams}},
	} {
		t.Run(c.kind.Name, func(t *testing.T) {
			n := c.kind.Start(t)
			fill(t, n, strings.Join(c.scripts, "\n"))
			// The digest omits expiry times and consumer groups.
			state := func() string {
				return fmt.Sprint(n.Digest(), n.Ask("PEXPIRETIME text"), n.Ask("HPEXPIRETIME timed FIELDS 2 a b"),
					n.Ask("XPENDING stream g"), n.Ask("HKEYS hash"), n.Ask("JSON.GET json"))
			}
			before, file := state(), exportAll(t, n)
			n.Run("FLUSHALL")
			importAll(t, n, file, false)
			want(t, "state", state(), before)
			ours := harness.Sigrun.Start(t)
			importAll(t, ours, file, false)
			for _, line := range []string{"DBSIZE", "XRANGE stream - +", "XPENDING stream g"} {
				want(t, line, fmt.Sprint(ours.Ask(line)), fmt.Sprint(n.Ask(line)))
			}
			hasFieldTTL := ours.Shows("HPEXPIRETIME timed FIELDS 1 a", "9000000000456")
			want(t, "field TTL", hasFieldTTL, slices.Contains(c.scripts, fieldTTLs))
		})
	}
}

func TestClassicTypesPassThroughAllServers(t *testing.T) {
	first := harness.Sigrun.Start(t)
	fill(t, first, classicTypes)
	digest, file := first.Digest(), exportAll(t, first)
	for _, kind := range []harness.Kind{harness.Redis88, harness.Valkey, harness.Redis70} {
		n := kind.Start(t)
		importAll(t, n, file, false)
		file = exportAll(t, n)
	}
	first.Run("FLUSHALL")
	importAll(t, first, file, false)
	want(t, "digest", first.Digest(), digest)
}

func TestExportIsReadable(t *testing.T) {
	n := harness.Sigrun.Start(t)
	fill(t, n, classicTypes+"\n"+otherTypes)
	file := exportAll(t, n)
	for _, line := range []string{
		`{"key":"text","type":"string","expires_at_ms":9000000000123,"value":"<é>\r\n\u0000"}`,
		`{"key":"","type":"string","value":""}`,
		`{"key":"list","type":"list","value":["b","a","a","1",""]}`,
		`{"key":"integers","type":"set","value":["1","2"]}`,
		`{"key":"hash","type":"hash","value":{"z":"1","a":""}}`,
		`{"key":"zset","type":"zset","value":{"a":"-inf","b":"0.5","c":"inf"}}`,
		`{"key":"json","type":"ReJSON-RL","value":"{\"n\":9007199254740993,\"f\":1.0}"}`,
		`{"key_base64":"/wo=","type":"string","dump":"`,
	} {
		want(t, line, strings.Contains(file, "\n"+line), true)
	}
}

func TestImportSaysWhatItSkipped(t *testing.T) {
	n := harness.Valkey.OrSigrun().Start(t)
	n.Run("MSET taken old expired old")
	file := fileOf(`{"key":"new","type":"string","value":"v"}`, `{"key":"taken","type":"string","value":"v"}`,
		`{"key":"expired","type":"string","expires_at_ms":1,"value":"v"}`)
	values := func() string { return strings.Join(n.Run("MGET new taken expired").Texts(), " ") }

	want(t, "report", fmt.Sprint(importAll(t, n, file, false)),
		"{{1 [new]} map[already in the database:{1 [taken]} expired since the export:{1 [expired]}] 1}")
	want(t, "values", values(), "v old old")
	importAll(t, n, file, true)
	want(t, "values after replacing", values(), "v v old")

	fromTheFuture := base64.StdEncoding.EncodeToString(rdb.AppendDumpFooterFor([]byte{0, 0}, 0, 999))
	file = fileOf(`{"key":"taken","dump":"` + fromTheFuture + `"}`)
	job := jobOn(t, n, everything)
	wantError(t, job.Import(t.Context(), strings.NewReader(file), true), "refused")
	want(t, "rejected", job.Report.Skipped[Rejected].Keys, 1)
	want(t, "values after a rejection", values(), "v v old")
}

func TestCheckRejectsDamage(t *testing.T) {
	check := func(file string) error {
		return (&Job{Selection: everything}).Check(t.Context(), strings.NewReader(file))
	}
	const line = `{"key":"k","type":"string","value":"v"}`
	good := fileOf(line)
	testkit.NoError(t, check(strings.ReplaceAll(good, "\n", "\r\n ")))
	for length := range len(good) - 1 {
		wantError(t, check(good[:length]), "export")
	}
	wantError(t, check(line), "not an export")
	wantError(t, check(`{"sigrun_export":2}`), "newer Sigrun")
	wantError(t, check(strings.ReplaceAll(good, ",", ",\n")), "several lines")
	testkit.NoError(t, check(strings.Replace(good, `"v"`, `"\ud83d\ude00\\ud83d"`, 1)))
	wantError(t, check(good+good), "line 4: text follows")
	wantError(t, check(strings.Replace(good, line, "", 1)), "is 1, but the file contains 0")
	for fields, text := range map[string]string{
		`"type":"string"`:                           `either "value"`,
		`"key_base64":"/w==","value":"v"`:           `either "key"`,
		`"type":"string","value":"v","ttl":5`:       "unknown field",
		`"type":"string","value":"v"}{`:             "text follows",
		`"value":"v","expires_at_ms":-1`:            "negative",
		`"type":"string","value":null`:              "must be a string",
		`"type":"string","value":["v"]`:             "must be a string",
		`"type":"string","value":"` + "\xff" + `"`:  "UTF-8",
		`"type":"string","value":"\ud83d"`:          "surrogate",
		`"type":"string","value":"v","Key":"l"`:     "twice",
		`"value":"v","expires_at_ms":1.5`:           `"expires_at_ms" cannot be`,
		`"type":"zset","value":{"a":"1e-999"}`:      "a double can hold",
		`"type":"list","value":[]`:                  "non-empty",
		`"type":"hash","value":["a"]`:               "object",
		`"type":"hash","value":{"a":"1","a":"2"}`:   "duplicate",
		`"type":"zset","value":{"a":"nan"}`:         "not a number",
		`"type":"ReJSON-RL","value":"{"`:            "not valid JSON",
		`"type":"STRING","value":"v"`:               `"STRING" is none of ReJSON-RL, hash,`,
		`"type":"stream","value":"v"`:               `needs "dump"`,
		`"type":"string","dump":"AAAKAAAAAAAAAAAB"`: "checksum",
	} {
		wantError(t, check(fileOf(`{"key":"k",`+fields+`}`)), text)
	}
}

func TestMaxValueLimitsKeysAndNotTheirSum(t *testing.T) {
	testkit.Slow(t)
	n := harness.Sigrun.Start(t, "rdbcompression no")
	limited := func() *Job {
		job := jobOn(t, n, everything)
		job.MaxValue = 2 << 20
		return job
	}
	n.Run("DEBUG POPULATE 10 key 300000")
	testkit.NoError(t, limited().Export(t.Context(), io.Discard))
	n.Run("SETRANGE large 4000000 v")
	wantError(t, limited().Export(t.Context(), io.Discard), "too large")
	wantError(t, limited().Check(t.Context(), strings.NewReader(exportAll(t, n))), "too large")
}

func TestExportReadsEachKeyAtomically(t *testing.T) {
	n := harness.Sigrun.Start(t)
	const toggle = `if redis.call('PERSIST', 'k') == 1 then return redis.call('HSET', 'k', 'f', 'permanent') end
		redis.call('HSET', 'k', 'f', 'temporary') return redis.call('EXPIRE', 'k', 100000)`
	n.Do("EVAL", toggle, "0")
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for ctx.Err() == nil {
			n.Do("EVAL", toggle, "0")
		}
	})
	for range 40 {
		file := exportAll(t, n)
		want(t, file, strings.Contains(file, "expires_at_ms"), strings.Contains(file, "temporary"))
	}
}

func TestExportNamesAMissingPermission(t *testing.T) {
	n := harness.Valkey.OrSigrun().Start(t)
	n.Run("HSET k f v")
	for _, command := range []string{"multi", "exec", "dump", "hgetall"} {
		n.Run("ACL SETUSER app on >pw ~* +@all -%s", command)
		app := client.Endpoint{Addr: n.Addr, User: "app", Password: "pw"}
		wantError(t, jobAs(t, app, everything).Export(t.Context(), io.Discard), "'"+command+"'")
	}
}

func TestDisconnectedReplicaIsNotExported(t *testing.T) {
	n := harness.Valkey.OrSigrun().Start(t)
	n.Run("REPLICAOF 127.0.0.1 1")
	wantError(t, jobOn(t, n, everything).Export(t.Context(), io.Discard), "not connected to its primary")
}
