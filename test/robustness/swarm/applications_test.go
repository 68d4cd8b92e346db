package swarm

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// application is some clients that share a hash slot.
type application struct {
	name    string
	clients []work
	needs   condition
	always  bool // no plan that meets the condition leaves it out
}

// work is one or more rounds of a client. It is called again when it ends.
type work = func(*client)

func times(n int, w work) []work { return slices.Repeat([]work{w}, n) }

var applications = []application{
	{name: "pages", clients: times(1, cachePages), always: true},
	{name: "hoard", clients: times(1, hoard), needs: with("container"), always: true},
	{name: "leases", clients: times(3, holdLease)},
	{name: "locks", clients: times(4, reuseLock)},
	{name: "rate limiter", clients: times(3, limitRate)},
	{name: "heartbeats", clients: times(3, beat)},
	{name: "counters", clients: times(3, countHits), needs: hasTimeSeries},
	{name: "sessions", clients: times(2, slideSession)},
	{name: "offers", clients: []work{readOffersSlowly, browseOffers}, needs: (*plan).keepsAllKeys},
	{name: "queue", clients: []work{produceJobs, consumeJobs}, needs: (*plan).keepsPersistentKeys},
	{name: "scanner", clients: times(1, scanKeys)},
	{name: "raffle", clients: times(1, drawWinners)},
	{name: "client-side cache", clients: times(1, cacheLocally)},
	{name: "chat", clients: times(3, chat)},
	{name: "search", clients: times(1, searchDocuments), needs: with("index"), always: true},
	{name: "careless team", clients: times(2, beCareless), needs: with("teams"), always: true},
	{name: "careful team", clients: times(1, beCareful), needs: with("teams"), always: true},
	{name: "locked out", clients: times(1, tryRevokedLogins), needs: with("users"), always: true},
}

func hasTimeSeries(*plan) bool { return testkit.HasModule("timeseries") }

// cachePages fills the memory of all shards with compressible values. A page that it reads back must be intact.
func cachePages(c *client) {
	capacity, size := 200, 2000
	if c.run.has("tier") {
		capacity, size = 1600*c.run.setup.shards, 10_000 // more than maxmemory
	}
	page := func(n uint64) string { return strings.Repeat(testkit.Noise(int(n), size/2), 2) }
	set := func(n uint64) []string { return command("SET", fmt.Sprint("page:", n), page(n), "PX", dayMillis) }

	for next, stored := uint64(1), 0; ; {
		old := c.random.Uint64n(next)
		commands := [][]string{command("GET", fmt.Sprint("page:", old)), set(old % 10)} // the others become idle
		if stored < capacity || !c.run.keepsAllKeys() {
			for range 50 {
				commands = append(commands, set(next))
				next++
			}
		}
		replies, _ := c.attempt(commands...)
		storedBefore := stored
		for _, reply := range replies {
			c.expect(!reply.IsError() || c.isRefusal(reply), "got %s, want no error", reply)
			c.expect(reply.Kind != testkit.Bulk || reply.Text == page(old), "got %s, want page %d", reply, old)
			if reply.IsOK() {
				stored++
			}
		}
		if stored > storedBefore {
			c.rounds.Add(1)
		}
		if stored == storedBefore || c.random.Uint64n(10) == 0 {
			c.disconnect() // to find a primary, or that of the other shard
		}
		c.idle()
	}
}

// produceJobs queues the numbers from 1 on. Its script is idempotent, and bounds the queue. Without its first
// line, a replica that lags would run it.
func produceJobs(c *client) {
	const push = `#!lua
		local last = tonumber(redis.call('GET', KEYS[1]) or 0)
		if last + 1 ~= tonumber(ARGV[1]) or redis.call('LLEN', KEYS[2]) >= 100 then return last end
		redis.call('RPUSH', KEYS[2], ARGV[1])
		return redis.call('INCR', KEYS[1])`
	for last := int64(0); ; c.endRound() {
		got := c.retry("EVAL", push, 2, c.key("last"), c.key("waiting"), last+1).Int()
		c.expect(got == last || got == last+1, "the last job is %d, want %d or the next", got, last)
		last = got
	}
}

// consumeJobs must get each job once, and in order.
func consumeJobs(c *client) {
	for want := int64(1); ; c.idle() {
		c.retry("BLMOVE", c.key("waiting"), c.key("active"), "LEFT", "RIGHT", 0.05)
		for _, job := range c.retry("LRANGE", c.key("active"), 0, -1).Elems {
			c.expect(job.Int() == want, "got job %s, want %d", job, want)
			c.retry("LREM", c.key("active"), 1, want)
			c.rounds.Add(1)
			want++
		}
	}
}

// scanKeys must find each key that exists throughout a pass.
func scanKeys(c *client) {
	var keys []string
	for i := range 30 {
		keys = append(keys, c.key(i))
		c.retry("SET", keys[i], i)
	}
	for ; ; c.endRound() {
		found := scan(c)
		for _, key := range keys {
			if !slices.Contains(found, key) {
				isEvicted := !c.run.keepsPersistentKeys() && c.retry("EXISTS", key).Int() == 0
				c.expect(isEvicted, "a pass has found %q, want %s too", found, key)
			}
		}
	}
}

// scan returns the application's keys. Only a group lets a cursor outlast its connection.
func scan(c *client) (keys []string) {
	count := 500
	if c.run.has("container") {
		count = 20_000 // there may be a million keys
	}
	for cursor := "0"; ; {
		conn := c.conn
		// EXISTS is refused unless the server still has the slot.
		step := command("SCAN", cursor, "MATCH", c.key("*"), "COUNT", count)
		replies, err := c.call(step, command("EXISTS", c.key()))
		if c.conn != conn && c.run.setup.name != "group" {
			return scan(c)
		}
		if err != nil {
			continue
		}
		cursor = replies[0].Elems[0].Text
		keys = append(keys, replies[0].Elems[1].Texts()...)
		if cursor == "0" {
			return keys
		}
	}
}

// drawWinners stores results that depend on the order of a hash table, or on chance. All copies must agree on them.
func drawWinners(c *client) {
	const winners = 10
	enter := command("SADD", c.key("entrants"))
	for i := range 200 { // too many for a listpack
		enter = append(enter, fmt.Sprint("entrant-", i))
	}
	draw := command("SORT", c.key("entrants"), "BY", c.key("weight:*"), "ALPHA", "LIMIT", 0, winners,
		"STORE", c.key("winners:", c.random.Uint64n(50)))
	stored := c.transaction(enter, command("SPOP", c.key("entrants"), 5), draw)[2].Int()
	c.expect(stored == winners, "got %d winners, want %d", stored, winners)
	c.endRound()
}

const createIndex = "FT.CREATE documents PREFIX 1 {search} SCHEMA version TAG"

// searchDocuments must find a document by its current version, and never by the one before.
func searchDocuments(c *client) {
	count := func(version string) int64 {
		reply := c.retry("FT.SEARCH", "documents", "@version:{"+version+"}", "NOCONTENT", "TIMEOUT", 0)
		total, _ := reply.Get("total_results")
		return total.Int()
	}
	key := c.key(c.token())
	for old := "none"; ; {
		version := "v" + c.token()
		c.do("HSET", key, "version", version)
		c.endRound()
		current, outdated := count(version), count(old)
		isEvicted := !c.run.keepsPersistentKeys() && c.retry("EXISTS", key).Int() == 0
		c.expect(current == 1 || isEvicted, "got %d documents with the current version, want 1", current)
		c.expect(outdated == 0, "got %d documents with an old version, want none", outdated)
		old = version
	}
}
