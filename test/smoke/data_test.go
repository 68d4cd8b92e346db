package smoke

import (
	"strconv"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// tag begins each key of the data set, and puts it into slot 15495.
const tag = "{a}"

// elementWrites each add an element to a value. KEY stands for the beginning of a key, and # for the element's number.
var elementWrites = []string{
	"APPEND KEY:string text-#", "INCRBY KEY:number #", "SETBIT KEY:bits # 1", "PFADD KEY:hll # a# b# c#",
	"RPUSH KEY:list #", "LINSERT KEY:list AFTER 1 an-element-in-the-middle-#",
	"SADD KEY:set member-#", "SADD KEY:ints #", "ZADD KEY:zset #.5 member-#", "GEOADD KEY:geo 13.# 52.# place-#",
	"HSET KEY:hash field-# #", "HSETEX KEY:expiring PXAT 4000000000000 FIELDS 1 field-# #",
	"XADD KEY:stream #-1 field #", "ARSET KEY:array #0 element-#", "PHSET KEY:paths /menu/# FIELDS 1 price #",
	`JSON.MERGE KEY:json $ {"member-#":[#,#.5,"text",null,{"ok":true}]}`,
	"BF.ADD KEY:bloom #", "CF.ADD KEY:cuckoo #", "VADD KEY:vectors VALUES 2 1 # point-# EF 16",
	"TS.ADD KEY:series # #.25 LABELS kind sensor",
}

// finalWrites follow the elementWrites once.
var finalWrites = []string{
	"PEXPIREAT KEY:string 4000000000000", "LREM KEY:list 0 2", "ZREMRANGEBYRANK KEY:zset 1 1",
	"XGROUP CREATE KEY:stream group 0", "XREADGROUP GROUP group reader COUNT 2 STREAMS KEY:stream >",
	"XDEL KEY:stream 3-1",
	"CMS.INITBYDIM KEY:counts 100 3", "CMS.INCRBY KEY:counts x 3", "TOPK.RESERVE KEY:top 3", "TOPK.ADD KEY:top x y",
	"TDIGEST.CREATE KEY:digest", "TDIGEST.ADD KEY:digest 1 2 3", "FT.SUGADD KEY:suggestions hello 1",
	"TS.CREATE KEY:sums", "TS.CREATERULE KEY:series KEY:sums AGGREGATION sum 10", "TS.ADD KEY:series 5000 1",
	"HSET KEY:book title hello genre novel year 1999 place 13.4,52.5 embedding abcd",
}

const createIndex = `FT.CREATE books SCHEMA title TEXT genre TAG year NUMERIC SORTABLE place GEO
	embedding VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2`

// fill writes a function library, an index, and two values of each type: one in its compact encoding, and one that has
// outgrown it. It returns the digest of the server.
func fill(n *harness.Node) (digest string) {
	n.T().Helper()
	writeData(n)
	return n.Digest()
}

// writeData is fill for a connection that cannot ask for the digest.
func writeData(n *harness.Node) {
	n.T().Helper()
	n.Do("FUNCTION", "LOAD", workload.Library("1"))
	n.Run(createIndex)
	writeValues(n, tag+"small", 3)
	writeValues(n, tag+"large", 150)
}

func writeValues(n *harness.Node, key string, elements int) {
	n.T().Helper()
	var commands [][]string
	add := func(patterns []string, times int) {
		for _, pattern := range patterns {
			if !testkit.HasCommand(pattern) {
				continue
			}
			pattern = strings.ReplaceAll(pattern, "KEY", key)
			for i := 1; i <= times; i++ {
				commands = append(commands, strings.Fields(strings.ReplaceAll(pattern, "#", strconv.Itoa(i))))
			}
		}
	}
	add(elementWrites, elements)
	add(finalWrites, 1)
	for i, reply := range n.Client().Pipeline(commands...) {
		if reply.IsError() {
			n.T().Fatalf("%q: %s", commands[i], reply.Text)
		}
	}
}

// expectData checks that n has the digest, and also the function and the index of fill, which no digest covers.
func expectData(n *harness.Node, digest string) {
	n.T().Helper()
	expectDigest(n, digest)
	n.Expect("*1", "FUNCTION", "LIST")
	expectBooks(n)
}

// expectBooks waits until a search finds both books of fill.
func expectBooks(n *harness.Node) {
	n.T().Helper()
	n.AwaitReply("FT.SEARCH books hello LIMIT 0 0", ":2\r\n")
}
