package cells

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

// fullCacheCells measure values in steady use in a full cache, which has compressed them while they were idle.
var fullCacheCells = []Cell{
	fullCell("zincrby", leaderboard, "ZINCRBY used:### 1 player:17",
		"ZINCRBY on 700 leaderboards of 700 members, in a full cache of 100 MB"),
	fullCell("zrange", leaderboard, "ZREVRANGE used:### 0 9", "the same for the first ten members"),
	fullCell("hincrby", profile, "HINCRBY used:### visits 1", "the same for HINCRBY on hashes of 60 documents"),
	fullCell("sismember", team, "SISMEMBER used:### player:17", "the same for SISMEMBER on sets of 700 members"),
	fullCell("lrange", chatLog, "LRANGE used:### 30 34", "the same for LRANGE on lists of 60 documents"),
	fullCell("page", webPage, "GET used:###", "the same for GET of ten documents"),
}

const (
	fullMemory, fullLeast = 100 << 20, 4 << 20 // bytes
	fullKeys              = 700
	fullMembers           = 700
	ballastSize           = 1 << 10 // of each value that nobody uses
)

func fullCell(name string, create func(key string) []string, command, about string) Cell {
	return Cell{"full-" + name, "full", CPUPerOpUnit, low, Times(1.5), Times(1), inFullCache(create, command), about}
}

// withElements returns line, followed by the words of n elements.
func withElements(n int, element func(i int) []string, line ...string) []string {
	for i := range n {
		line = append(line, element(i)...)
	}
	return line
}

func playerName(i int) string { return "player:" + strconv.Itoa(i) }

func leaderboard(key string) []string {
	scored := func(i int) []string { return []string{strconv.Itoa(7 * i), playerName(i)} }
	return withElements(fullMembers, scored, "ZADD", key)
}

func team(key string) []string {
	return withElements(fullMembers, func(i int) []string { return []string{playerName(i)} }, "SADD", key)
}

func profile(key string) []string {
	return withElements(60, func(i int) []string { return []string{strconv.Itoa(i), testkit.Document(i)} }, "HSET", key)
}

func chatLog(key string) []string {
	return withElements(60, func(i int) []string { return []string{testkit.Document(i)} }, "RPUSH", key)
}

func webPage(key string) []string {
	documents := withElements(10, func(i int) []string { return []string{testkit.Document(i)} })
	return []string{"SET", key, strings.Join(documents, "\n")}
}

// inFullCache compares the CPU time per command. All of it counts, including that for expanding the values again.
func inFullCache(create func(key string) []string, command string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		limit, keys := max(r.Scaled(fullMemory), fullLeast), max(r.Scaled(fullKeys), 1)
		used := withElements(int(keys), func(i int) []string { return []string{fmt.Sprintf("used:%03d", i)} })
		var servers [2]*server
		var next [2]int
		rig.ForBoth(func(who int) {
			servers[who] = r.Start(r.Kind(who), fmt.Sprint("maxmemory ", limit), "maxmemory-policy allkeys-lru")
			next[who] = overfill(servers[who], 0)
		})
		time.Sleep(r.Settling(2 * time.Second)) // LRU tells ages apart by whole seconds
		rig.ForBoth(func(who int) { sendAll(servers[who], keys, func(i int) []string { return create(used[i]) }) })
		time.Sleep(r.Settling(compressionDelay))
		rig.ForBoth(func(who int) {
			overfill(servers[who], next[who])
			if left := servers[who].Do(append([]string{"EXISTS"}, used...)...).Int(); left < keys-keys/50-1 {
				rig.Failf("only %d of the %d keys in use are left", left, keys)
			}
		})
		note := "before the commands, " + savingsNote(servers[ours])
		load := loadSpec{command: command, keys: keys, pipeline: 16, ops: busyTurn}.loop(r.Options)
		load.Conns = busyConns
		micros := takeTurns(servers, load, time.Duration(r.Rounds)*r.Shortened(busyRound))
		return rig.Outcome{Peer: micros[peer], Ours: micros[ours], Note: note}
	}
}

// overfill writes values that do not compress, from number next on, until keys are evicted. It returns the next number.
func overfill(s *server, next int) int {
	const batch = 500
	for evicted := s.Field("evicted_keys"); s.Field("evicted_keys") == evicted; next += batch {
		sendAll(s, batch, func(i int) []string {
			return []string{"SET", fmt.Sprint("idle:", next+i), testkit.Noise(next+i, ballastSize)}
		})
	}
	return next
}
