package main

import (
	"slices"
	"time"

	"sigrun/bench/retrieval"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// server is a running server process. Whatever goes wrong with it ends the cell that is being measured.
type server = harness.Node

// cell is one line of the table.
type cell struct {
	name   string
	group  string // cells that are chosen together
	unit   string
	higher bool  // more is better; otherwise less is
	bar    limit // what has to be held
	goal   limit // what it is built for
	run    runner
	about  string
}

// Which figures are better, as the tables of cells write it.
const low, high = false, true

const cpuPerOpUnit = "µs CPU/op"

// speedCell measures the load of that name. Its bar and its goal are multiples of the peer's CPU time.
func speedCell(name, group string, bar, goal float64, about string) cell {
	return cell{name, group, cpuPerOpUnit, low, times(bar), times(goal), speed(name), about}
}

// moduleSpeedCell is speedCell beside a peer with modules.
func moduleSpeedCell(name, group string, bar, goal float64, about string) cell {
	c := speedCell(name, group, bar, goal, about)
	c.run = withModules(c.run)
	return c
}

// result is an outcome, or why there is none.
type result struct {
	outcome
	err error
}

// measure runs a cell. A cell that does not work out is a finding, not the end of the run.
func (c *cell) measure(r *rig) (res result) {
	res.err = r.try(func() { res.outcome = c.run(r) })
	return res
}

// limit bounds ours, either as such or as a multiple of the peer's figure.
type limit struct {
	value  float64
	ofPeer bool
}

// noLimit is for a figure that is only reported.
var noLimit limit

func times(ratio float64) limit { return limit{ratio, true} }
func flat(value float64) limit  { return limit{value, false} }

// holds reports whether ours keeps within l.
func (l limit) holds(out outcome, higher bool) bool {
	bound := l.value
	if l.ofPeer {
		bound *= out.peer
	}
	if higher {
		return out.ours >= bound
	}
	return out.ours <= bound
}

func (l limit) text(higher bool) string {
	if l == noLimit {
		return "-"
	}
	sign, unit := "≤", ""
	if higher {
		sign = "≥"
	}
	if l.ofPeer {
		unit = "×"
	}
	return sign + number(l.value) + unit
}

// cells is everything that is measured, in the order of the table.
var cells = slices.Concat(
	basicCells,
	growthCells(),
	clusterCells,
	arrayCells,
	jsonCells,
	largeCells(),
	replicationCells,
	quorumCells,
	sentinelCells,
	searchCells,
	ofModule("timeseries", seriesCells),
	ofModule("bloom", sketchCells),
	slotCells,
	vectorCells,
	scriptCells,
	cacheCells,
	retrievalCells("text", retrieval.Text, textComparisons),
	retrievalCells("embeddings", retrieval.Vectors, vectorComparisons),
	stallCells(heavyCommands...),
	ofModule("timeseries", stallCells(heavyRange)),
)

var basicCells = []cell{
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

	{"threads-get-p1", "threads", "× op/s", high, flat(0.95), flat(1), threads("get-p1"),
		"both on all cores: default settings ÷ --io-threads 1 (peer: --io-threads 2 ÷ 1)"},
	{"threads-get-p16", "threads", "× op/s", high, flat(0.95), flat(1), threads("get-p16"),
		"the same in pipelines of 16"},
	{"threads-sort-p1", "threads", "× op/s", high, flat(1.3), flat(1.6), threads("sort-p1"),
		"the same for SORT of 600 numbers, which costs the server more than the client"},

	{"generator-p1", "generator", cpuPerOpUnit, low, times(1.00), times(0.70), generatorCPU(1, 300_000),
		"sigrun benchmark against valkey-benchmark, one request at a time"},
	{"generator-p16", "generator", cpuPerOpUnit, low, times(1.00), times(0.70), generatorCPU(16, 2_000_000),
		"the same in pipelines of 16"},

	{"mem-16+16", "memory", "B/key", low, flat(54), flat(48), bytesPerKey(shortString),
		"resident growth per key: 16-byte keys and values"},
	{"mem-16+16-ttl", "memory", "B/key", low, flat(62), flat(56), bytesPerKey(withTTL), "the same with a TTL"},
	{"mem-16+int", "memory", "B/key", low, flat(44), flat(36), bytesPerKey(integer), "16-byte keys, integers"},
	{"mem-16+100", "memory", "B/key", low, times(1.00), flat(136), bytesPerKey(longString),
		"16-byte keys, values of 100 bytes"},
	{"mem-zset", "memory", "B/element", low, flat(60), flat(60), bytesPerKey(zsetMember),
		"elements of 16 bytes in one sorted set"},
	{"mem-hash", "memory", "B/field", low, flat(58), flat(58), bytesPerKey(hashField),
		"fields and values of 16 bytes in one hash"},
	{"mem-set", "memory", "B/element", low, flat(40), flat(40), bytesPerKey(setMember),
		"elements of 16 bytes in one set"},
	{"mem-list", "memory", "B/element", low, flat(19), flat(19), bytesPerKey(listElement), "the same in one list"},
	{"mem-stream", "memory", "B/entry", low, flat(36), flat(36), bytesPerKey(streamEntry),
		"entries of one field in one stream"},
	{"idle", "memory", "MB", low, flat(20), flat(10), idleResident, "resident size of an empty server"},
	{"start", "start", "ms", low, flat(30), flat(15), startToPong, "from the start of the process to PONG"},
	{"cli-ping", "start", "ms", low, flat(15), flat(5), cliPing,
		"sigrun cli PING from start to exit, median (peer: valkey-cli)"},

	{"thin-50", "thin", "× live", low, flat(1.4), flat(1.15), thinResident("50"),
		"resident growth ÷ live data 10 s after 9 of 10 keys of 50 bytes were deleted (peer: activedefrag yes)"},
	{"thin-700", "thin", "× live", low, flat(1.4), flat(1.15), thinResident("700"), "the same with 700 bytes"},
	{"thin-5k", "thin", "× live", low, flat(1.4), flat(1.15), thinResident("5k"), "the same with 5 KB"},
	{"thin-mixed", "thin", "× live", low, flat(1.4), flat(1.15), thinResident("mixed"),
		"the same with 60 sizes from 20 bytes to 12 KB"},
	{"thin-p99", "thin", "× before", low, flat(1.5), flat(1.2), thinLatency,
		"p99 of GET while the memory of thin-700 is being returned ÷ before"},

	{"heap-10m", "heap", "MB", low, flat(64), flat(32), goHeap,
		"Go heap with 10 M keys; the note gives the collector's share of the CPU"},

	{"grow-max", "latency", "ms", low, flat(5), flat(2), longest(setKey),
		"slowest reply while 10 M keys are added at 20,000 SET/s"},
	{"ping-max", "latency", "ms", low, flat(5), flat(2), longest("PING"),
		"the same for as many PINGs: the machine's own noise"},
	{"save-p99", "saves", "× idle", low, flat(1.5), flat(1.25), bgsave.latency,
		"p99 of GET during BGSAVE of 2 M keys under writes ÷ before"},
	{"save-max", "saves", "ms", low, flat(5), flat(2), bgsave.longest, "slowest GET during that BGSAVE"},
	{"save-peak", "saves", "× before", low, flat(1.10), flat(1.05), bgsave.peak,
		"peak memory during that BGSAVE ÷ before"},
	{"rewrite-p99", "saves", "× idle", low, flat(1.5), flat(1.25), rewrite.latency, "the same during BGREWRITEAOF"},
	{"rewrite-max", "saves", "ms", low, flat(5), flat(2), rewrite.longest, ""},
	{"rewrite-peak", "saves", "× before", low, flat(1.10), flat(1.05), rewrite.peak, ""},

	{"hand-over", "latency", "µs", low, times(1.00), times(0.80), handOver,
		"median time from LPUSH to the reply to a client waiting in BLPOP, with two loops"},
	{"free-del", "free", "ms", low, flat(5), flat(2), freeing("DEL hash"),
		"slowest GET at 1000/s while DEL removes a hash of 10 M fields"},
	{"free-unlink", "free", "ms", low, flat(5), flat(2), freeing("UNLINK hash"), "the same with UNLINK"},
	{"free-expire", "free", "ms", low, flat(5), flat(2), freeing("PEXPIRE hash 1"), "the same when the hash expires"},
	{"free-overwrite", "free", "ms", low, flat(5), flat(2), freeing("SET hash x"),
		"the same when SET replaces the hash"},

	{"load-rdb", "disk", "s", low, times(0.60), times(0.40), loading(false),
		"from the start to PONG with an RDB file of 5 M mixed keys, on all cores"},
	{"load-aof", "disk", "s", low, times(0.60), times(0.40), loading(true),
		"the same with an append-only file of 5 M commands"},

	{"save-time", "disk", "s", low, times(1.00), times(0.70), mixedSave(false), "BGSAVE of these keys"},
	{"save-cpu", "disk", "s CPU", low, times(1.00), times(0.70), mixedSave(true),
		"CPU time of that BGSAVE, including child processes"},
	{"save-crowded", "disk", "s", low, times(1.00), times(0.70), crowdedSave,
		"BGSAVE of 300,000 keys beside two busy processes on the server's cores, median"},
	{"everysec-p16", "disk", cpuPerOpUnit, low, times(0.80), times(0.65), logged("everysec", "set-p16"),
		"SET in pipelines of 16 with appendfsync everysec"},
	{"always-p1", "disk", "op/s", high, times(1.5), times(3), durable(0),
		"SET from 50 clients with appendfsync always"},
	{"always-5ms-p1", "disk", "op/s", high, times(1.5), times(3), durable(5 * time.Millisecond),
		"the same with each write delayed by 5 ms, as on a network disk"},

	{"publish-1", "inside", "µs CPU/msg", low, times(0.80), times(0.50), published(1, 1_000_000),
		"PUBLISH to one subscriber, per message delivered"},
	{"publish-1000", "inside", "µs CPU/msg", low, times(0.80), times(0.50), published(1000, 4000), "the same to 1,000"},
	{"tls-get-p1", "inside", cpuPerOpUnit, low, times(1.20), times(0.90), secured("get-p1"),
		"GET over TLS; uses the system's redis-server if the peer lacks TLS"},
	{"tls-get-p16", "inside", cpuPerOpUnit, low, times(1.20), times(0.90), secured("get-p16"),
		"the same in pipelines of 16"},
	{"insight-p16", "inside", "× off", low, flat(1.05), flat(1.02), insight,
		"GET with metrics, logs, latency tracking and ACL rules ÷ without"},

	{"evict-lru", "evict", "hits", high, times(0.99), times(1.00), eviction("allkeys-lru"),
		"hit ratio on a Zipf trace at the same maxmemory"},
	{"evict-lfu", "evict", "hits", high, times(0.99), times(1.00), eviction("allkeys-lfu"), "the same with LFU"},
}

// ofModule returns the cells, or none if the module in that folder has been removed from the tree.
func ofModule(folder string, cells []cell) []cell {
	if !testkit.HasModule(folder) {
		return nil
	}
	return cells
}
