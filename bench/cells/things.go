package cells

import (
	"slices"

	"sigrun/bench/rig"
)

// thingCells are the cells of the group "many"; see many.go.
func thingCells() []Cell {
	asItIs := func(run rig.Runner) rig.Runner { return run }
	return slices.Concat(
		manyCells(asItIs, slices.Concat(dataThings, connectionThings, serverThings)...),
		manyCells(rig.WithRedis, producers),
		ofModule("search", manyCells(rig.WithModules, searchThings...)),
		ofModule("timeseries", manyCells(rig.WithModules, seriesThings...)),
		ofModule("bloom", manyCells(rig.WithModules, filters)),
		ofModule("vectorset", manyCells(rig.WithRedis, vectorSets)),
	)
}

func kind(name string, n int64, about string, create, use, remove crowdStep, settings ...string) thing {
	return thing{name, n, about, [3]crowdStep{create, use, remove}, settings}
}

const manyDatabases = "databases 100000"

var dataThings = []thing{
	kind("databases", 1000, "databases with one expiring key",
		inEachDatabase("SET k v EX 10000"), inEachDatabase("GET k"), inEachDatabase("DEL k"), manyDatabases),
	kind("flushes", 1000, "databases that are saved and flushed",
		inEachDatabase("SET k{} v"), forAll("SAVE"), inEachDatabase("FLUSHDB"), manyDatabases),
	kind("ttls", 20_000, "keys that expire in hours",
		forEach("SET k{} v EX 10000"), forEach("GET k{}"), forEach("DEL k{}")),
	kind("timed-hashes", 10_000, "hashes with an expiring field",
		forEach("HSETEX h{} EX 10000 FIELDS 1 f v"), forEach("HGET h{} f"), forEach("DEL h{}")),
	kind("streams", 3000, "streams with a group and a pending entry",
		forEach("XADD s{} 1 f v", "XGROUP CREATE s{} g 0"), forEach("XREADGROUP GROUP g c STREAMS s{} >"),
		forEach("DEL s{}")),
	kind("groups", 2000, "groups of one stream",
		inTurn(forAll("XADD s 1 f v"), forEach("XGROUP CREATE s g{} 0")), forEach("XREADGROUP GROUP g{} c STREAMS s >"),
		forEach("XGROUP DESTROY s g{}")),
	kind("consumers", 2000, "consumers of one group, each with a pending entry",
		inTurn(forAll("XGROUP CREATE s g 0 MKSTREAM"),
			forEach("XADD s {}-1 f v", "XREADGROUP GROUP g c{} STREAMS s >")),
		forEach("XPENDING s g - + 1 c{}"), forEach("XGROUP DELCONSUMER s g c{}")),
}

var connectionThings = []thing{
	kind("connections", 500, "idle connections", fromEach(), forAll("CLIENT LIST"), hangUp, "timeout 1000"),
	kind("blocked", 500, "clients that are blocked on one key", blockEach("BLPOP q 0"), forEach("LPUSH q x"), hangUp),
	kind("timeouts", 500, "clients that are blocked on their own keys, with a timeout",
		blockEach("BLPOP q{} 1000"), forEach("LPUSH q{} x"), hangUp),
	kind("tenants", 500, "clients that are blocked on one name in their own databases",
		blockEach("SELECT {}", "BLPOP q 0"), inEachDatabase("LPUSH q x"), hangUp, manyDatabases),
	kind("readers", 100, "consumers that are blocked in one group",
		inTurn(forAll("XGROUP CREATE s g $ MKSTREAM"), blockEach("XREADGROUP GROUP g c{} BLOCK 0 STREAMS s >")),
		forEach("XADD s * f v"), hangUp),
	kind("waits", 500, "clients in WAIT", blockEach("SET k v", "WAIT 1 0"), forEach("SET k v"), hangUp),
	kind("watchers", 500, "clients that watch one key and their own",
		fromEach("WATCH k k{}"), forEach("SET k v", "SET k{} v"), hangUp),
	kind("subscribers", 500, "clients that subscribe to one channel and their own",
		fromEach("SUBSCRIBE c c{}"), inTurn(forAll("PUBLISH c x"), forEach("PUBLISH c{} x")), hangUp),
	kind("trackers", 500, "clients that cache a key",
		fromEach("CLIENT TRACKING ON", "GET k{}"), forEach("SET k{} v"), hangUp),
	kind("broadcasts", 200, "clients that track one prefix and their own",
		fromEach("CLIENT TRACKING ON BCAST PREFIX all: PREFIX p{}:"), forEach("SET p{}:k v"), hangUp),
	kind("monitors", 20, "clients in MONITOR", monitorEach, forAll("SET k v"), hangUp),
	kind("logins", 300, "clients with a user of their own",
		inTurn(forEach("ACL SETUSER u{} on >p ~* +@all"), fromEach("AUTH u{} p")), forEach("ACL SETUSER u{} -set"),
		inTurn(forEach("ACL DELUSER u{}"), hangUp)),
}

var serverThings = []thing{
	kind("channels", 5000, "channels",
		fromListener("SUBSCRIBE c{}"), forEach("PUBLISH c{} x"), fromListener("UNSUBSCRIBE c{}")),
	kind("shard-channels", 5000, "shard channels",
		fromListener("SSUBSCRIBE c{}"), forEach("SPUBLISH c{} x"), fromListener("SUNSUBSCRIBE c{}")),
	kind("patterns", 300, "patterns of channels",
		fromListener("PSUBSCRIBE c{}:*"), forEach("PUBLISH c{}:a x"), fromListener("PUNSUBSCRIBE c{}:*")),
	kind("prefixes", 200, "prefixes that one client tracks",
		fromListener("CLIENT TRACKING ON BCAST PREFIX p{}:"), forEach("SET p{}:k v"), hangUp),
	kind("users", 1000, "users",
		forEach("ACL SETUSER u{} on >p ~* +@all"), forEach("ACL DRYRUN u{} GET k"), forEach("ACL DELUSER u{}")),
	kind("key-patterns", 100, "key patterns of one user",
		forEach("ACL SETUSER u on +@all ~p{}:*"), forEach("ACL DRYRUN u GET p{}:k"), forAll("ACL DELUSER u")),
	kind("selectors", 50, "selectors of one user",
		forEach("ACL SETUSER u '(+get ~p{}:*)'"), forEach("ACL DRYRUN u GET p{}:k"), forAll("ACL DELUSER u")),
	kind("scripts", 2000, "loaded scripts",
		forEach("SCRIPT LOAD 'return {}'"), forEach("EVAL 'return {}' 0"), forAll("SCRIPT FLUSH SYNC")),
	kind("libraries", 200, "libraries of functions",
		forEach(`FUNCTION LOAD "#!lua name=l{}\nredis.register_function('f{}', function() return 1 end)"`),
		forEach("FCALL f{} 0"), forEach("FUNCTION DELETE l{}")),
}

var producers = kind("producers", 3000, "streams with an idempotent producer",
	forEach("XADD s{} IDMP p 1 * f v"), forEach("XADD s{} IDMP p 2 * f v"), forEach("DEL s{}"))

const ownIndex = "FT.CREATE i{} PREFIX 1 p{}: SCHEMA t TEXT"

var searchThings = []thing{
	kind("indexes", 200, "search indexes with an alias",
		forEach(ownIndex, "FT.ALIASADD a{} i{}"), forEach("HSET p{}:k t word", "FT.SEARCH a{} word"),
		forEach("FT.DROPINDEX i{}")),
	kind("aliases", 200, "aliases of one index",
		inTurn(forAll(ownIndex), forEach("FT.ALIASADD a{} i0")), forEach("FT.SEARCH a{} word"),
		forEach("FT.ALIASDEL a{}")),
	kind("synonyms", 1000, "groups of synonyms",
		inTurn(forAll(ownIndex), forEach("FT.SYNUPDATE i0 g{} SKIPINITIALSCAN a{} b{}")), forEach("FT.SEARCH i0 a{}"),
		forAll("FT.DROPINDEX i0")),
	kind("dictionaries", 1000, "dictionaries",
		forEach("FT.DICTADD d{} word"), forEach("FT.DICTDUMP d{}"), forEach("FT.DICTDEL d{} word")),
	kind("cursors", 200, "search indexes with an open cursor",
		forEach(ownIndex, "HSET p{}:a t x", "HSET p{}:b t x", "FT.AGGREGATE i{} * LOAD 1 t WITHCURSOR COUNT 1"),
		forEach("FT.INFO i{}"), forEach("FT.DROPINDEX i{}")),
}

var seriesThings = []thing{
	kind("series", 1000, "time series with labels, a retention and a compaction",
		forEach("TS.CREATE t{} RETENTION 100000 LABELS a b id {}", "TS.CREATE u{}",
			"TS.CREATERULE t{} u{} AGGREGATION avg 10"),
		forEach("TS.ADD t{} 1 1", "TS.MGET FILTER a=b id={}"), forEach("DEL t{} u{}")),
	kind("rules", 50, "compactions of one time series",
		inTurn(forAll("TS.CREATE t"), forEach("TS.CREATE u{}", "TS.CREATERULE t u{} AGGREGATION avg 10")),
		forAll("TS.ADD t 1 1", "TS.ADD t 100 1"), forEach("TS.DELETERULE t u{}")),
}

var filters = kind("filters", 2000, "Bloom filters",
	forEach("BF.ADD b{} x"), forEach("BF.EXISTS b{} x"), forEach("DEL b{}"))

var vectorSets = kind("vector-sets", 1000, "vector sets",
	forEach("VADD v{} VALUES 2 1 2 e"), forEach("VSIM v{} ELE e NOTHREAD"), forEach("DEL v{}"))
