package swarm

import (
	"fmt"
	"strings"

	"sigrun/internal/testkit"
)

// With the feature "teams", two databases have their own memory. One team is careless, and the other is careful. The
// usual applications in database 0 are the neighbours of both.
const (
	carelessDB, carefulDB = 1, 2
	teamLimits            = "1 3mb 2 3mb"
	ampleTeamLimits       = "1 220mb 2 220mb"
)

var carelessLogin = login{"careless", "careless-secret"}

var teams = feature{name: "teams", settings: []string{
	"cluster-databases 3", "database-maxmemory " + teamLimits, "user-maxclients careless 20",
	"user-max-commands-per-second careless 5000", "user-max-bytes-per-second careless 20mb",
}}

// teamPolicies returns database-maxmemory-policy. In a container all servers must end with the same keys.
func (p *plan) teamPolicies() string {
	policy := oneOf(p.random("teams"), "allkeys-adaptive", "allkeys-lfu", "volatile-ttl", "volatile-lru", "noeviction")
	if p.has("container") {
		policy = "noeviction"
	}
	return fmt.Sprint(carelessDB, " ", policy, " ", carefulDB, " volatile-lru")
}

// beCareless has all the accidents that would harm the others on a plain server. It may be refused, but only by its
// own limit.
func beCareless(c *client) {
	c.db, c.login = carelessDB, &carelessLogin
	const loop = "for i = 1, 2000 do redis.call('SET', KEYS[1] .. i, string.rep(ARGV[1], 4)) end"
	for next := 0; ; c.endRound() {
		var commands [][]string
		set := func(options ...any) {
			next++
			text := strings.Repeat(testkit.Noise(next, 2000), oneOf(c.random, 1, 4))
			commands = append(commands, append(command("SET", c.key(next%20_000), text), command(options...)...))
		}
		switch c.random.Uint64n(100) {
		case 0:
			commands = append(commands, command("SET", c.key("huge"), strings.Repeat("x", 4<<20), "PX", dayMillis))
		case 1:
			commands = append(commands, command("SETRANGE", c.key("huge"), 100<<20, "x"))
		case 2:
			commands = append(commands, command("EVAL", loop, 1, c.key(), testkit.Noise(next, 2000)))
		case 3:
			commands = append(commands, command("MULTI"))
			set()
			for i := range 2000 {
				commands = append(commands, command("COPY", c.key(next%20_000), c.key(i), "REPLACE"))
			}
			commands = append(commands, command("SETBIT", c.key("huge"), 800<<20, 1), command("DEL", c.key("huge")))
			commands = append(commands, command("EXEC"))
		case 4, 5, 6:
			unlink := command("UNLINK")
			for range 1000 {
				unlink = append(unlink, c.key(c.random.Uint64n(uint64(min(max(next, 2000), 20_000)))))
			}
			commands = append(commands, unlink)
		default:
			for range 20 {
				set("PX", dayMillis)
			}
			set()
		}
		c.retry("EXISTS", c.key()) // to find the primary
		replies, _ := c.attempt(commands...)
		for i, reply := range replies {
			isOwnLimit := strings.Contains(reply.Text, "'database-maxmemory' of database 1")
			c.expect(!reply.IsError() || isOwnLimit || c.isRefusal(reply) || reply.Cause() == "EXECABORT",
				"got %s for %s, want no error but its own limit", reply, commands[i][0])
		}
	}
}

// beCareful keeps sessions that any policy would evict first, in a tenth of its memory. It is never refused for lack of
// memory, and loses no key.
func beCareful(c *client) {
	const count = 300
	c.db = carefulDB
	for stored := 0; ; c.endRound() {
		if stored < count {
			c.retry("SET", c.key(stored), testkit.Noise(stored, 1000), "PX", dayMillis/2)
			stored++
		}
		i := int(c.random.Uint64n(uint64(stored)))
		got := c.retry("SET", c.key(i), testkit.Noise(i, 1000), "KEEPTTL", "GET")
		c.expect(got.Text == testkit.Noise(i, 1000), "session %d is %.40s, want it kept", i, got)
		all := command("EXISTS")
		for i := range stored {
			all = append(all, c.key(i))
		}
		if replies, err := c.call(all); err == nil {
			c.expect(replies[0].Int() == int64(stored), "%s of %d sessions are left, want all", replies[0], stored)
		}
	}
}
