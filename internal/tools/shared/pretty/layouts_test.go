package pretty

import (
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
)

const tableData = `FT.CREATE i SCHEMA t TAG n NUMERIC
HSET d:1 t x n 1
HSET d:2 n 2 id own
TS.ADD t 1 2.5 LABELS a b
XADD s 1 a b
XGROUP CREATE s g 0
XREADGROUP GROUP g c STREAMS s >
CONFIG SET hz 11
TRACE START COMMAND echo
ECHO hi`

// tables has a pattern for the start of each table. In it, a space stands for several, and a semicolon ends a line.
var tables = map[string]string{
	"FT.SEARCH i * SORTBY n RETURN 3 n t id":  `id n t id;d:1 1 x;d:2 2 own;total: 2;$`,
	"FT.SEARCH i * SORTBY n NOCONTENT":        `id;d:1;d:2;total: 2;$`,
	"FT.SEARCH i @t:{x} WITHSCORES":           `id score t n;d:1 [\d.]+ x 1;total: 1;$`,
	"FT.SEARCH i @t:{x} WITHSCORES NOCONTENT": `id score;d:1 [\d.]+;total: 1;$`,
	"FT.AGGREGATE i * SORTBY 1 @n":            `n;1;2;total: 2;$`,
	"TS.RANGE t - +":                          `time value;1 2.5;$`,
	"TS.NRANGE 2 t t - +":                     `time value value;1 2.5 2.5;$`,
	"TS.MRANGE - + WITHLABELS FILTER a=b":     `key: t, a: b;time value;1 2.5;$`,
	"TS.MRANGE 5 + FILTER a=b":                `key: t;\(no samples\);$`,
	"TS.MGET WITHLABELS FILTER a=b":           `key time value a;t 1 2.5 b;$`,
	"TS.INFO t":                               `field value;totalSamples 1;`,
	"XINFO GROUPS s":                          `name consumers pending .*;g 1 1 1-0 1 0;$`,
	"XINFO CONSUMERS s g":                     `name pending idle inactive;c 1 `,
	"XINFO STREAM s":                          `field value;length 1;.*last-entry 1-0 \[a b\];$`,
	"XINFO STREAM s FULL":                     ` ?1[)#] "length"`,
	"XPENDING s g":                            `consumer pending;c 1;pending: 1, first: 1-0, last: 1-0;$`,
	"XPENDING s g - + 9":                      `id consumer idle-ms deliveries;1-0 c \d+ 1;$`,
	"CLIENT LIST":                             `id addr name user .* client\|list.*;;id .*tot-cmds`,
	"BIGKEYS TYPE stream":                     `key db type elements memory;s 0 stream 1 \d+;$`,
	"PREFIXES":                                `prefix depth keys memory no-ttl;.*d:\S* 1 2 \d+ 2;.*keys: 4, `,
	"HISTORY METRICS":                         `time [^;]+;\d+ .*;;time `,
	"HISTORY COMMANDS":                        `command calls usec p99-usec errors;\S+ \d+ `,
	"HISTORY EVENTS":                          `time event detail;\d+ .*hz`,
	"TRACE READ 1":                            `time-usec usec command .*;\d+ \d+ ECHO hi .*dropped: 0;$`,
}

func TestTablesOfRealReplies(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	spaces, lineEnd := regexp.MustCompile(` +`), regexp.MustCompile(` *\n`)
	for _, resp3 := range []bool{false, true} {
		server := client.Endpoint{Addr: testkit.StartSigrun(t).Addr, RESP3: resp3}
		c, err := server.Connect(t.Context())
		testkit.NoError(t, err)
		defer c.Close()
		show := func(line string) string {
			r, err := c.Do(strings.Fields(line)...)
			testkit.NoError(t, err)
			return Printer{Width: 80}.Reply(strings.Fields(line), r)
		}
		for line := range strings.Lines(tableData) {
			show(line)
		}
		for _, line := range []string{"BIGKEYS TYPE stream", "HISTORY METRICS", "HISTORY COMMANDS"} {
			testkit.Eventually(t, "data for "+line, func() bool { return !strings.Contains(show(line), "(empty") })
		}
		for line, want := range tables {
			text := show(line)
			squeezed := spaces.ReplaceAllString(lineEnd.ReplaceAllString(text, ";"), " ")
			if !regexp.MustCompile("^" + want).MatchString(squeezed) {
				t.Errorf("%s, RESP3 %v: want %s, got\n%s", line, resp3, want, text)
			}
		}
	}
}

func TestWideTablesWrap(t *testing.T) {
	r := client.Reply{Kind: resp.Bulk, Text: "id=1 a=12 b=34 c=5\nid=2 c=6 b=7\n"}
	const want = "id  a   b\n1   12  34\n2       7\n\nid  c\n1   5\n2   6\n"
	if got := (Printer{Width: 10}).Reply([]string{"client", "list"}, r); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRepliesOfAnyShapeAreShownSafely(t *testing.T) {
	random := rng.New(1)
	var reply func(depth int) client.Reply
	reply = func(depth int) client.Reply {
		leaves := []client.Reply{{Kind: resp.Int, Text: "1"}, {Kind: resp.Bulk, Text: "\a=\a"}, resp.NullReply}
		if depth == 0 || random.Uint64n(3) == 0 {
			return leaves[random.Uint64n(3)]
		}
		r := client.Reply{Kind: resp.Array}
		for range random.Uint64n(5) {
			r.Elems = append(r.Elems, reply(depth-1))
		}
		if len(r.Elems)%2 == 0 && random.Uint64n(2) == 0 {
			r.Kind = resp.Map
		}
		return r
	}
	for range 1000 {
		r := reply(4)
		for line := range tables {
			if text := (Printer{Width: 40}).Reply(strings.Fields(line), r); text == "" || strings.Contains(text, "\a") {
				t.Fatalf("%s shows %v as %q, want non-empty text without control characters", line, r, text)
			}
		}
	}
}
