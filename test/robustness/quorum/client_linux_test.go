package quorum

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// ask runs one command on a connection of its own.
func ask(addr string, timeout time.Duration, args ...string) (testkit.Reply, error) {
	c, err := testkit.TryDial(addr, timeout)
	if err != nil {
		return testkit.Reply{}, err
	}
	defer c.Close()
	return c.TryDo(args...)
}

// request is commands that take effect as one. The reply to the last one tells the outcome.
type request [][]string

func command(args ...string) request { return request{args} }

func transaction(commands ...[]string) request {
	return slices.Concat(command("MULTI"), commands, command("EXEC"))
}

// runAll takes commands as their lengths and words, and replies like EXEC.
const runAll = `local replies, i = {}, 1
while i <= #ARGV do
	local last = i + ARGV[i]
	replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, last))
	i = last + 1
end
return replies`

// script is like transaction. The second word of each command counts as a key.
func script(commands ...[]string) request {
	words := []string{"EVAL", runAll, strconv.Itoa(len(commands))}
	for _, args := range commands {
		words = append(words, args[1])
	}
	for _, args := range commands {
		words = append(words, strconv.Itoa(len(args)))
		words = append(words, args...)
	}
	return request{words}
}

// outcome is what a client knows about a request.
type outcome struct {
	testkit.Reply
	state          ledger.State
	sent, answered time.Duration // since the round began
}

// client is one of a round's clients. It connects to any of its addresses, and again when it loses the connection.
type client struct {
	round  *round
	id     int
	addrs  []string
	chance *rng.Source

	conn        *testkit.Client // nil between two connections
	connections int             // so far
	movedTo     string          // where a cluster has sent it for its next call, or ""
	unique      int64
}

func (c *client) pick(n int) int { return int(c.chance.Uint64n(uint64(n))) }

// next returns a positive number that no client of the round has had.
func (c *client) next() int64 {
	c.unique++
	return int64(c.id+1)*10_000_000 + c.unique
}

func (c *client) token() string { return strconv.FormatInt(c.next(), 10) }

// atomically is a transaction or a script, by chance.
func (c *client) atomically(commands ...[]string) request {
	if c.pick(2) == 0 {
		return script(commands...)
	}
	return transaction(commands...)
}

// connect reports whether the client has a connection.
func (c *client) connect() bool {
	if c.movedTo != "" {
		c.disconnect()
	}
	if c.conn == nil {
		addr := cmp.Or(c.movedTo, c.addrs[c.pick(len(c.addrs))])
		c.movedTo = ""
		// Some clients give up before the group replaces a silent leader, and some after.
		timeout := c.round.timeout/8 + time.Duration(c.chance.Uint64n(uint64(c.round.timeout)))
		c.conn, _ = testkit.TryDial(addr, timeout)
		c.connections++
		c.shakeHands(addr)
	}
	return c.conn != nil
}

// shakeHands gives up a new connection that nobody serves, as client libraries do. Otherwise an outage would leave so
// many calls with an unknown outcome that they could explain a loss. A few connections go without it.
func (c *client) shakeHands(addr string) {
	if c.conn == nil || c.pick(20) == 0 {
		return
	}
	greeting := "PING"
	if c.round.isCluster() && !slices.Contains(c.round.public, addr) { // or a follower would send it to the leader
		greeting = "READONLY"
	}
	if _, err := c.conn.TryPipeline([]string{greeting}); err != nil {
		c.disconnect()
	}
}

func (c *client) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// call sends requests as a pipeline.
func (c *client) call(requests ...request) []outcome {
	sent := c.round.now()
	replies, err := c.conn.TryPipeline(slices.Concat(requests...)...)
	answered := c.round.now()
	if err != nil {
		c.disconnect()
	}
	outcomes := make([]outcome, len(requests))
	end := 0
	for i, r := range requests {
		outcomes[i] = outcome{sent: sent, answered: answered}
		end += len(r)
		if end <= len(replies) {
			outcomes[i].Reply, outcomes[i].state = replies[end-1], c.stateOf(replies[end-len(r):end])
		}
		c.round.outcomes[outcomes[i].state].Add(1)
	}
	return outcomes
}

func (c *client) do(args ...string) outcome { return c.call(command(args...))[0] }

// stateOf tells the outcome of a request from its replies.
func (c *client) stateOf(replies []testkit.Reply) ledger.State {
	first := slices.IndexFunc(replies, testkit.Reply.IsError)
	if first < 0 {
		return ledger.Acked
	}
	if !slices.Contains(c.round.refusals, replies[first].Cause()) {
		c.round.blame(wrong, "the replies %v", replies)
	}
	c.follow(replies[first])
	return ledger.Refused
}

// follow makes the next call go to another server, if a cluster's refusal calls for that.
func (c *client) follow(refusal testkit.Reply) {
	switch refusal.Cause() {
	case "MOVED":
		words := strings.Fields(refusal.Text)
		c.movedTo = c.round.redirections[words[len(words)-1]]
		if c.movedTo == "" {
			c.round.blame(wrong, "%v names no member", refusal)
		}
	case "CLUSTERDOWN":
		c.movedTo = oneOf(c.chance, c.addrs)
	}
}
