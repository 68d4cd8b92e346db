package swarm

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/testkit"
)

const (
	leaseMillis = 50
	dayMillis   = 24 * 3600 * 1000 // outlasts any run
	// burst is how many commands a client sends at once to keep several loops busy with one key.
	burst = 30
	// slowScriptEnd is the key in which runSlowScript leaves its time.
	slowScriptEnd = "{leases}slow-script-end"
)

// Two ways for Lua code to name its first key. The second makes a script open.
const (
	declaredKey = "KEYS[1]"
	builtKey    = "string.sub(KEYS[1], 1)"
)

// spin returns Lua code that takes at least so many milliseconds.
func spin(millis int) string {
	return fmt.Sprintf(" local began = os.clock() while os.clock() - began < %d / 1000 do end ", millis)
}

// holdLease competes for a few names. A lease lasts for its full time from when it is granted, even if the request had
// to wait for a slow script.
func holdLease(c *client) {
	const acquire = `local waited = redis.call('GET', %s)
		return redis.call('SET', %s, ARGV[1], 'NX', 'PX', ARGV[2]) and {waited, redis.call('PEXPIRETIME', %[2]s)}`
	const release = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"
	key, token := c.key(brief, c.random.Uint64n(5)), c.token()
	var grant testkit.Reply
	if oneOf(c.random, true, false) {
		grant = c.do("EVAL", fmt.Sprintf(acquire, "KEYS[2]", declaredKey), 2, key, slowScriptEnd, token, leaseMillis)
	} else {
		grant = c.do("EVAL", fmt.Sprintf(acquire, strconv.Quote(slowScriptEnd), builtKey), 1, key, token, leaseMillis)
	}
	if grant.Nil {
		c.idle()
		return
	}
	deadline, earliest := grant.Elems[1].Int(), max(c.sent, grant.Elems[0].Int())+leaseMillis
	c.expect(deadline >= earliest, "a lease ends at %d, want at least %d ms later", deadline, earliest-deadline)

	c.endRound()
	isHeld := !c.do("EVAL", release, 1, key, token).Nil
	mayBeGone := c.answered >= deadline || !c.run.keepsAllKeys()
	c.expect(isHeld || mayBeGone, "a lease is lost at %d, want it until %d", c.answered, deadline)
}

// reuseLock takes and releases the same lock again and again, without a rival.
func reuseLock(c *client) {
	key := c.key(c.token())
	for ; ; c.endRound() {
		info := command("INFO", "databases", "keyspace")
		replies := c.pipeline(info, command("SET", key, "held", "NX", "PX", dayMillis))
		c.expect(replies[1].IsOK(), "got %s for a free lock, want OK", replies[1])
		conn := c.conn
		time.Sleep(thinkTime)
		if c.do("DEL", key).Int() == 1 {
			continue
		}
		c.expect(!c.run.keepsAllKeys(), "a lock is gone, want it held")

		// Sampling may pick any key, and a server that has loaded a key does not know its age.
		after := c.do("INFO", "databases", "keyspace")
		if c.run.has("adaptive") && c.conn == conn {
			expectTurnover(c, replies[0], after)
		}
	}
}

// expectTurnover checks that an adaptive policy had a reason to evict a new key between two replies to INFO: many other
// keys have come or gone. In a nearly empty cache, a few may suffice.
func expectTurnover(c *client, before, after testkit.Reply) {
	counts := func(reply testkit.Reply) (keys, evicted int) {
		info := testkit.ParseInfo(reply.Text)
		keys, _ = strconv.Atoi(info.Parts("db0")["expires"]) // an empty database has no line
		evicted, _ = strconv.Atoi(info.Parts("database_0")["evicted_keys"])
		return keys, evicted
	}
	keys, evicted := counts(before)
	keysAfter, evictedAfter := counts(after)
	turnover := evictedAfter - evicted + max(keysAfter-keys, 0)
	c.expect(keys < 1000 || turnover > keys/20, "a lock is evicted after %d of %d keys, want it held", turnover, keys)
}

// limitRate counts requests in fixed windows. No two requests may get the same number in one window.
func limitRate(c *client) {
	const windowMillis = 30
	key := c.key(brief)
	replies := c.transaction(command("INCR", key), command("PEXPIRE", key, windowMillis, "NX"),
		command("PEXPIRETIME", key), command("PTTL", key))
	count, deadline, ttl := replies[0].Int(), replies[2].Int(), replies[3].Int()
	c.expect(ttl <= windowMillis, "a window has %d ms left, want at most %d", ttl, windowMillis)
	now := deadline - ttl
	c.expect(c.sent <= now && now <= c.answered, "a request ran at %d, want %d to %d", now, c.sent, c.answered)
	_, isRepeated := c.run.admissions.LoadOrStore([2]int64{deadline, count}, true)
	c.expect(!isRepeated || !c.run.keepsAllKeys(), "got number %d twice in window %d, want once", count, deadline)
	c.endRound()
}

// beat renews a shared key, which must never have more time left than any client gives it.
func beat(c *client) {
	const ttl = 1000
	pair := [][]string{command("SET", c.key(brief), "alive", "PX", ttl), command("PTTL", c.key(brief))}
	for _, reply := range c.pipeline(slices.Repeat(pair, burst)...) {
		c.expect(reply.Int() <= ttl, "PTTL is %s, want at most %d", reply.Text, ttl)
	}
	c.endRound()
}

// countHits adds to a time series at the server's time. The series would refuse a time before its last sample.
func countHits(c *client) {
	hit := command("TS.INCRBY", c.key("hits"), 1, "RETENTION", 1000)
	for _, reply := range c.pipeline(slices.Repeat([][]string{hit}, burst)...) {
		now := reply.Int()
		c.expect(c.sent <= now && now <= c.answered, "a hit has the time %d, want %d to %d", now, c.sent, c.answered)
	}
	c.endRound()
}

// slideSession renews a session with each use. The session must last until its deadline, and no longer.
func slideSession(c *client) {
	key, data := c.key(brief, c.token()), testkit.Document(int(c.random.Uint64n(1000)))
	ttl := int64(dayMillis)
	c.do("SET", key, data, "PX", ttl)
	for {
		earliest, latest := c.sent+ttl, c.answered+ttl
		c.endRound()
		c.retry("EXISTS", key) // so that a closed connection does not end the session
		ttl = oneOf[int64](c.random, 5, 15, 100, 2000, dayMillis)
		got := c.do("GETEX", key, "PX", ttl)
		if got.Nil {
			mayBeGone := c.answered >= earliest || !c.run.keepsAllKeys()
			c.expect(mayBeGone, "a session is gone at %d, want it until %d", c.answered, earliest)
			return
		}
		c.expect(c.sent <= latest, "a session exists at %d, want it gone after %d", c.sent, latest)
		c.expect(got.Text == data, "a session holds %q, want %q", got.Text, data)
	}
}

const offers = 8

// readOffersSlowly gives some keys one deadline, which passes while an open script reads them. It must see all or none.
func readOffersSlowly(c *client) {
	var commands [][]string
	for i := range offers {
		commands = append(commands, command("SET", c.key(brief, i), "valid", "PX", offers/2))
	}
	c.transaction(commands...)
	script := "local n = 0 for i = 0, ARGV[1] - 1 do n = n + redis.call('EXISTS', KEYS[1] .. i)" +
		spin(1) + "end return n"
	seen := c.do("EVAL", script, 1, c.key(brief), offers).Int()
	c.expect(seen == 0 || seen == offers, "a script sees %d offers, want none or all %d", seen, offers)
	time.Sleep(2 * thinkTime) // leaves the server to the other applications
	c.endRound()
}

// browseOffers makes the server delete offers as soon as they expire.
func browseOffers(c *client) {
	c.do("GET", c.key(brief, c.random.Uint64n(offers)))
	c.endRound()
}
