package swarm

import (
	"os"
	"slices"

	"sigrun/internal/testkit"
)

// cacheLocally caches some values and some misses. Whenever one of those keys changes, the reader must get an
// invalidation or lose its connection.
func cacheLocally(c *client) {
	reader := c.second()
	defer reader.disconnect()
	var keys []string
	prefix := c.token()
	for i := range 40 {
		keys = append(keys, c.key(prefix, ":", i))
	}
	for _, key := range keys[:5] {
		c.retry("SET", key, "old")
	}
	reader.pipeline(command("CLIENT", "TRACKING", "ON"), append(command("MGET"), keys...))

	for _, key := range keys {
		c.retry("SET", key, "new")
		invalidates := func(push testkit.Reply) bool {
			return push.Elems[1].Nil || slices.Contains(push.Elems[1].Texts(), key)
		}
		for !slices.ContainsFunc(reader.conn.Pushes, invalidates) {
			push, err := reader.conn.ReceiveAny()
			c.expect(!os.IsTimeout(err), "got no invalidation of %s, want one within %v", key, callTimeout)
			if err != nil {
				return
			}
			reader.conn.Pushes = append(reader.conn.Pushes, push)
		}
		c.retry("DEL", key)
		c.endRound()
	}
}

// chat publishes posts of several lines, and checks that no other message arrives between the lines of a post.
func chat(c *client) {
	listener := c.second()
	defer listener.disconnect()
	room := c.key("room")
	listener.do("EXISTS", room) // to find the primary
	subscribed := listener.conn
	_ = subscribed.TrySend(command("SSUBSCRIBE", room)) // the next call fails too

	want := "" // the next line of an unfinished post
	for ; listener.conn == subscribed; c.idle() {
		post(c, room)
		listener.do("EXISTS", room) // to collect the messages
		for _, push := range subscribed.Pushes {
			if push.Elems[0].Text != "smessage" {
				continue
			}
			line := push.Elems[2].Text
			c.expect(want == "" || line == want, "got the message %q, want %q", line, want)
			want = line[1:]
			if want == "" {
				c.rounds.Add(1)
			}
		}
		subscribed.Pushes = nil
	}
}

// post publishes all suffixes of a token, in a transaction or in a script.
func post(c *client, room string) {
	const script = "for i = 1, #ARGV[1] do redis.call('SPUBLISH', KEYS[1], string.sub(ARGV[1], i)) end"
	text := c.token()
	c.do("EXISTS", room) // a replica would take the messages too
	if oneOf(c.random, true, false) {
		c.do("EVAL", script, 1, room, text)
		return
	}
	var commands [][]string
	for i := range text {
		commands = append(commands, command("SPUBLISH", room, text[i:]))
	}
	c.transaction(commands...)
}
