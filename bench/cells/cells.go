// Package cells defines what the benchmarks measure. A cell is one line of the report: a measurement on both servers,
// with its bar and its goal. Each subject has a file, and [All] lists their cells.
package cells

import (
	"slices"
	"time"

	"sigrun/bench/retrieval"
	"sigrun/bench/rig"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// server is a running server process. Whatever goes wrong with it ends the cell that is being measured.
type server = harness.Node

// The indexes of everything that exists once per contender.
const peer, ours = rig.Peer, rig.Ours

// Cell is one line of the table.
type Cell struct {
	Name   string
	Group  string // cells that are chosen together
	Unit   string
	Higher bool  // more is better; otherwise less is
	Bar    Limit // what has to be held
	Goal   Limit // what it is built for
	Run    rig.Runner
	About  string
}

// Which figures are better, as the tables of cells write it.
const low, high = false, true

// CPUPerOpUnit is the unit of the cells of speed.
const CPUPerOpUnit = "µs CPU/op"

// speedCell measures the load of that name. Its bar and its goal are multiples of the peer's CPU time.
func speedCell(name, group string, bar, goal float64, about string) Cell {
	return Cell{name, group, CPUPerOpUnit, low, Times(bar), Times(goal), speed(name), about}
}

// moduleSpeedCell is speedCell beside a peer with modules.
func moduleSpeedCell(name, group string, bar, goal float64, about string) Cell {
	c := speedCell(name, group, bar, goal, about)
	c.Run = rig.WithModules(c.Run)
	return c
}

// Result is an outcome, or why there is none.
type Result struct {
	rig.Outcome
	Err error
}

// Measure runs a cell. A cell that does not work out is a finding, not the end of the run.
func (c *Cell) Measure(r *rig.Rig) (res Result) {
	res.Err = r.Try(func() { res.Outcome = c.Run(r) })
	return res
}

// Limit bounds ours, either as such or as a multiple of the peer's figure.
type Limit struct {
	Value  float64
	OfPeer bool
}

// NoLimit is for a figure that is only reported.
var NoLimit Limit

// Times returns a limit that is a multiple of the peer's figure.
func Times(ratio float64) Limit { return Limit{ratio, true} }

// Flat returns a limit in the cell's unit.
func Flat(value float64) Limit { return Limit{value, false} }

// Holds reports whether ours keeps within l.
func (l Limit) Holds(out rig.Outcome, higher bool) bool {
	bound := l.Value
	if l.OfPeer {
		bound *= out.Peer
	}
	if higher {
		return out.Ours >= bound
	}
	return out.Ours <= bound
}

// Text returns l as the report shows it, such as "≤0.90×".
func (l Limit) Text(higher bool) string {
	if l == NoLimit {
		return "-"
	}
	sign, unit := "≤", ""
	if higher {
		sign = "≥"
	}
	if l.OfPeer {
		unit = "×"
	}
	return sign + rig.Number(l.Value) + unit
}

// All is everything that is measured, in the order of the table.
var All = slices.Concat(
	basicCells,
	growthCells(),
	clusterCells,
	arrayCells,
	hitCells,
	jsonCells,
	largeCells(),
	replicationCells,
	archiveCells,
	quorumCells,
	shardCells,
	sentinelCells,
	searchCells,
	ofModule("timeseries", seriesCells),
	ofModule("bloom", sketchCells),
	slotCells,
	vectorCells,
	scriptCells,
	everydayCells,
	coreCells(),
	cacheCells,
	recordCells,
	compressionCells,
	fullCacheCells,
	limitCells,
	teamCells,
	tierCells,
	breadthCells,
	retrievalCells("text", retrieval.Text, textComparisons),
	retrievalCells("embeddings", retrieval.Vectors, vectorComparisons),
	stallCells(heavyCommands...),
	ofModule("timeseries", stallCells(heavyRange)),
)

var basicCells = []Cell{
	speedCell("set-p1", "speed", 1.00, 0.90, "SET of 64 bytes, 1 M keys"),
	speedCell("get-p1", "speed", 1.00, 0.90, "GET of 64 bytes, 1 M keys"),
	speedCell("set-p16", "speed", 0.75, 0.60, "the same in pipelines of 16"),
	speedCell("get-p16", "speed", 0.80, 0.65, ""),
	speedCell("set-p50", "speed", 0.60, 0.40, "the same in pipelines of 50"),
	speedCell("get-p50", "speed", 0.60, 0.40, ""),
	speedCell("incr-p16", "speed", 0.80, 0.60, "INCR of 1 M counters"),
	speedCell("mset10-p16", "speed", 0.80, 0.60, "MSET of 10 keys"),
	speedCell("mget10-p16", "speed", 0.80, 0.60, "MGET of 10 keys"),
	speedCell("mget100-p16", "speed", 0.90, 0.50, "MGET of 100 keys"),
	speedCell("set-ex-p16", "speed", 0.80, 0.60, "SET with EX"),
	speedCell("get4k-p16", "speed", 1.00, 0.85, "GET of 4 KB, 10,000 keys"),
	speedCell("lcs-p1", "speed", 1.00, 0.25, "LCS of two strings of 180 bytes"),
	speedCell("eval-incr-p16", "speed", 3, 1, "EVALSHA of one INCR"),
	speedCell("eval-limit-p16", "speed", 3, 1, "EVALSHA of a rate limiter with INCR and EXPIRE"),
	speedCell("eval-loop-p1", "speed", 0.9, 0.6, "EVALSHA of a loop of 10,000 steps"),

	speedCell("lpush-p16", "types", 0.90, 0.65, "LPUSH to one list"),
	speedCell("rpop-p16", "types", 0.90, 0.65, "RPOP from it"),
	speedCell("lrange100-p16", "types", 0.90, 0.65, "LRANGE of 100 elements"),
	speedCell("sadd-p16", "types", 0.90, 0.65, "SADD to one set of up to 1 M members"),
	speedCell("sismember-p16", "types", 0.90, 0.65, "SISMEMBER of it"),
	speedCell("hset-p16", "types", 0.90, 0.65, "HSET to one hash of up to 1 M fields"),
	speedCell("hget-p16", "types", 0.90, 0.65, "HGET from it"),
	speedCell("hset-small-p16", "types", 0.90, 0.65, "HSET of two fields of 100,000 hashes"),
	speedCell("hgetall-small-p16", "types", 0.90, 0.65, "HGETALL of these"),
	speedCell("zadd-p16", "types", 0.90, 0.65, "ZADD to one sorted set of up to 1 M members"),
	speedCell("zscore-p16", "types", 0.90, 0.65, "ZSCORE of it"),
	speedCell("zrank-p16", "types", 0.90, 0.65, "ZRANK of it"),
	speedCell("zrangebyscore-p16", "types", 0.90, 0.65, "ZRANGEBYSCORE of 10 members from that set"),
	speedCell("zrange100-p16", "types", 0.90, 0.65, "ZRANGE of 100 members at random ranks of 1 M"),
	speedCell("zset-mix-p16", "types", 0.70, 0.50, "ZADD, ZREM, ZRANK and ZRANGE of 100 in turn, on that set"),
	speedCell("xadd-p16", "types", 0.90, 0.65, "XADD to one stream"),
	speedCell("xrange10-p16", "types", 0.90, 0.65, "XRANGE of 10 entries"),

	{"threads-get-p1", "threads", "× op/s", high, Flat(0.95), Flat(1), threads("get-p1"),
		"both on all cores: default settings ÷ --io-threads 1 (peer: --io-threads 2 ÷ 1)"},
	{"threads-get-p16", "threads", "× op/s", high, Flat(0.95), Flat(1), threads("get-p16"),
		"the same in pipelines of 16"},
	{"threads-sort-p1", "threads", "× op/s", high, Flat(1.3), Flat(1.6), threads("sort-p1"),
		"the same for SORT of 600 numbers, which costs the server more than the client"},

	{"generator-p1", "generator", CPUPerOpUnit, low, Times(1.00), Times(0.70), generatorCPU(1, 300_000),
		"sigrun benchmark against valkey-benchmark, one request at a time"},
	{"generator-p16", "generator", CPUPerOpUnit, low, Times(1.00), Times(0.70), generatorCPU(16, 2_000_000),
		"the same in pipelines of 16"},

	{"mem-16+16", "memory", "B/key", low, Flat(54), Flat(48), bytesPerKey(shortString),
		"resident growth per key: 16-byte keys and values"},
	{"mem-16+16-ttl", "memory", "B/key", low, Flat(62), Flat(56), bytesPerKey(withTTL), "the same with a TTL"},
	{"mem-16+int", "memory", "B/key", low, Flat(44), Flat(36), bytesPerKey(integer), "16-byte keys, integers"},
	{"mem-16+100", "memory", "B/key", low, Times(1.00), Flat(136), bytesPerKey(longString),
		"16-byte keys, values of 100 bytes"},
	{"mem-zset", "memory", "B/element", low, Flat(60), Flat(60), bytesPerKey(zsetMember),
		"elements of 16 bytes in one sorted set"},
	{"mem-hash", "memory", "B/field", low, Flat(58), Flat(58), bytesPerKey(hashField),
		"fields and values of 16 bytes in one hash"},
	{"mem-set", "memory", "B/element", low, Flat(40), Flat(40), bytesPerKey(setMember),
		"elements of 16 bytes in one set"},
	{"mem-list", "memory", "B/element", low, Flat(19), Flat(19), bytesPerKey(listElement), "the same in one list"},
	{"mem-stream", "memory", "B/entry", low, Flat(36), Flat(36), bytesPerKey(streamEntry),
		"entries of one field in one stream"},
	{"idle", "memory", "MB", low, Flat(20), Flat(10), idleResident, "resident size of an empty server"},
	{"start", "start", "ms", low, Flat(30), Flat(15), startToPong, "from the start of the process to PONG"},
	{"cli-ping", "start", "ms", low, Flat(15), Flat(5), cliPing,
		"sigrun cli PING from start to exit, median (peer: valkey-cli)"},

	{"thin-50", "thin", "× live", low, Flat(1.4), Flat(1.15), thinResident("50"),
		"resident growth ÷ live data 10 s after 9 of 10 keys of 50 bytes were deleted (peer: activedefrag yes)"},
	{"thin-700", "thin", "× live", low, Flat(1.4), Flat(1.15), thinResident("700"), "the same with 700 bytes"},
	{"thin-5k", "thin", "× live", low, Flat(1.4), Flat(1.15), thinResident("5k"), "the same with 5 KB"},
	{"thin-mixed", "thin", "× live", low, Flat(1.4), Flat(1.15), thinResident("mixed"),
		"the same with 60 sizes from 20 bytes to 12 KB"},
	{"thin-p99", "thin", "× before", low, Flat(1.5), Flat(1.2), thinLatency,
		"p99 of GET while the memory of thin-700 is being returned ÷ before"},

	{"heap-10m", "heap", "MB", low, Flat(64), Flat(32), goHeap,
		"Go heap with 10 M keys; the note gives the collector's share of the CPU"},

	{"grow-max", "latency", "ms", low, Flat(5), Flat(2), longest(setKey),
		"slowest reply while 10 M keys are added at 20,000 SET/s"},
	{"ping-max", "latency", "ms", low, Flat(5), Flat(2), longest("PING"),
		"the same for as many PINGs: the machine's own noise"},
	{"save-p99", "saves", "× idle", low, Flat(1.5), Flat(1.25), bgsave.latency,
		"p99 of GET during BGSAVE of 2 M keys under writes ÷ before"},
	{"save-max", "saves", "ms", low, Flat(5), Flat(2), bgsave.longest, "slowest GET during that BGSAVE"},
	{"save-peak", "saves", "× before", low, Flat(1.10), Flat(1.05), bgsave.peak,
		"peak memory during that BGSAVE ÷ before"},
	{"rewrite-p99", "saves", "× idle", low, Flat(1.5), Flat(1.25), rewrite.latency, "the same during BGREWRITEAOF"},
	{"rewrite-max", "saves", "ms", low, Flat(5), Flat(2), rewrite.longest, ""},
	{"rewrite-peak", "saves", "× before", low, Flat(1.10), Flat(1.05), rewrite.peak, ""},

	{"hand-over", "latency", "µs", low, Times(1.00), Times(0.80), handOver,
		"median time from LPUSH to the reply to a client waiting in BLPOP, with two loops"},
	{"free-del", "free", "ms", low, Flat(5), Flat(2), freeing("DEL hash"),
		"slowest GET at 1000/s while DEL removes a hash of 10 M fields"},
	{"free-unlink", "free", "ms", low, Flat(5), Flat(2), freeing("UNLINK hash"), "the same with UNLINK"},
	{"free-expire", "free", "ms", low, Flat(5), Flat(2), freeing("PEXPIRE hash 1"), "the same when the hash expires"},
	{"free-overwrite", "free", "ms", low, Flat(5), Flat(2), freeing("SET hash x"),
		"the same when SET replaces the hash"},

	{"load-rdb", "disk", "s", low, Times(0.60), Times(0.40), loading(fillMixture, false),
		"from the start to PONG with an RDB file of 5 M mixed keys, on all cores"},
	{"load-aof", "disk", "s", low, Times(0.60), Times(0.40), loading(fillMixture, true),
		"the same with an append-only file of 5 M commands"},
	{"load-rdb-text", "disk", "s", low, Times(0.90), Times(0.50), loading(fillTexts, false),
		"the same with an RDB file of 300,000 texts of 1 KB, which the peer has compressed"},

	{"save-time", "disk", "s", low, Times(1.00), Times(0.70), mixedSave(false), "BGSAVE of these keys"},
	{"save-cpu", "disk", "s CPU", low, Times(1.00), Times(0.70), mixedSave(true),
		"CPU time of that BGSAVE, including child processes"},
	{"save-crowded", "disk", "s", low, Times(1.00), Times(0.70), crowdedSave,
		"BGSAVE of 300,000 keys beside two busy processes on the server's cores, median"},
	{"everysec-p16", "disk", CPUPerOpUnit, low, Times(0.80), Times(0.65), logged("everysec", "set-p16"),
		"SET in pipelines of 16 with appendfsync everysec"},
	{"always-p1", "disk", "op/s", high, Times(1.5), Times(3), durable(0),
		"SET from 50 clients with appendfsync always"},
	{"always-5ms-p1", "disk", "op/s", high, Times(1.5), Times(3), durable(5 * time.Millisecond),
		"the same with each write delayed by 5 ms, as on a network disk"},

	{"publish-1", "inside", "µs CPU/msg", low, Times(0.80), Times(0.50), published(1, 1_000_000),
		"PUBLISH to one subscriber, per message delivered"},
	{"publish-1000", "inside", "µs CPU/msg", low, Times(0.80), Times(0.50), published(1000, 4000), "the same to 1,000"},
	{"tls-get-p1", "inside", CPUPerOpUnit, low, Times(1.20), Times(0.90), secured("get-p1"),
		"GET over TLS; uses the system's redis-server if the peer lacks TLS"},
	{"tls-get-p16", "inside", CPUPerOpUnit, low, Times(1.20), Times(0.90), secured("get-p16"),
		"the same in pipelines of 16"},
	{"tls-connect", "inside", CPUPerOpUnit, low, Times(1), Times(0.85), handshakes,
		"a full TLS handshake, PING and close, one client at a time"},
	{"insight-p16", "inside", "× off", low, Flat(1.05), Flat(1.02), insight,
		"GET with metrics, logs, latency tracking and ACL rules ÷ without"},

	{"evict-lru", "evict", "hits", high, Times(0.99), Times(1.00), eviction("allkeys-lru"),
		"hit ratio on a Zipf trace at the same maxmemory"},
	{"evict-lfu", "evict", "hits", high, Times(0.99), Times(1.00), eviction("allkeys-lfu"), "the same with LFU"},
}

// ofModule returns the cells, or none if the module in that folder has been removed from the tree.
func ofModule(folder string, cells []Cell) []Cell {
	if !testkit.HasModule(folder) {
		return nil
	}
	return cells
}
