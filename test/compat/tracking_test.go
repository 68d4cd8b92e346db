package compat

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/testkit"
)

// idOf stands, with a connection's name behind it, for that connection's id.
const idOf = "<id>"

// withIDs puts ids in place of what stands for them.
func (k *talk) withIDs(call []string) []string {
	call = slices.Clone(call)
	for i, word := range call {
		if name, ok := strings.CutPrefix(word, idOf); ok {
			call[i] = k.ids[name[0]-'a']
		}
	}
	return call
}

// trackingCalls are what connections say in TestTracking.
var trackingCalls = []string{
	"CLIENT TRACKING on", "CLIENT TRACKING on", "CLIENT TRACKING on NOLOOP",
	"CLIENT TRACKING on OPTIN", "CLIENT TRACKING on OPTOUT",
	"CLIENT TRACKING on BCAST", "CLIENT TRACKING on BCAST PREFIX k",
	"CLIENT TRACKING on BCAST PREFIX k1 PREFIX l", "CLIENT TRACKING on BCAST PREFIX k2 NOLOOP",
	"CLIENT TRACKING on REDIRECT <id>a", "CLIENT TRACKING on REDIRECT <id>b",
	"CLIENT TRACKING on NOLOOP REDIRECT <id>b", "CLIENT TRACKING on BCAST REDIRECT <id>c",
	"CLIENT TRACKING on PREFIX k", "CLIENT TRACKING on OPTIN OPTOUT",
	"CLIENT TRACKING on BCAST OPTIN", "CLIENT TRACKING off", "CLIENT TRACKING off",
	"CLIENT TRACKINGINFO", "CLIENT CACHING yes", "CLIENT CACHING no", "HELLO 2", "HELLO 3", "HELLO 3",
	"SUBSCRIBE __redis__:invalidate", "UNSUBSCRIBE", "RESET", "QUIT", "CLIENT KILL ID <id>b",
	"GET k1", "GET k1", "GET k2", "MGET k1 k2 l1", "LRANGE l1 0 -1", "EXISTS k1 l1",
	"STRLEN k2", "SORT_RO l1 BY w*", "OBJECT ENCODING k1", "TYPE l1", "GET l1",
	"SET k1 a", "SET k1 b", "SET k2 c", "MSET k2 1 k1 2", "SETNX k1 3", "DEL k1",
	"DEL k1 k2 l1", "UNLINK l1 k2", "APPEND k2 x", "INCR k2", "SETRANGE k1 1 z",
	"RPUSH l1 a b", "LPOP l1", "LPUSH l1 c", "LSET l1 0 q", "LTRIM l1 1 0", "LREM l1 0 nope",
	"RENAME k1 k2", "COPY k2 k1 REPLACE", "MOVE k1 1", "SELECT 1", "SELECT 0",
	"EXPIRE k1 100", "PERSIST k1", "EXPIRE k2 -1", "GETDEL k1", "GETEX k2 EX 100",
	"GETSET k1 x", "SORT l1 ALPHA STORE k2", "LMOVE l1 l2 LEFT RIGHT", "TOUCH k1",
	"HSET h f v", "HGET h f", "HDEL h f", "SADD s a", "SPOP s", "ZADD z 1 a", "ZRANGE z 0 -1",
	"ZREM z a", "XADD x 1-1 f v", "XRANGE x - +", "PFADD p a", "PFCOUNT p", "SETBIT k1 1 1",
	"BITFIELD k2 GET u8 0", "WATCH k1", "FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "PING", "CLIENT LIST",
	`EVAL "return redis.call('set',KEYS[1],1)" 1 k2`, `EVAL "return redis.call('get',KEYS[1])" 1 k1`,
	`EVAL "redis.call('get','k1') redis.call('del','k1','l1') return redis.call('incr','k2')" 0`,
}

// trackers generates conversations like remarks does.
var trackers = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) remark {
	r := remark{client: rapid.IntRange(0, chatters-1).Draw(t, "client")}
	n := 1
	if oneIn(t, 4) {
		n = rapid.IntRange(2, 5).Draw(t, "calls")
	}
	for range n {
		call, err := testkit.SplitArgs(rapid.SampledFrom(trackingCalls).Draw(t, "call"))
		if err != nil {
			t.Fatal(err)
		}
		r.calls = append(r.calls, call)
	}
	if oneIn(t, 5) {
		r.calls = slices.Concat([][]string{{"MULTI"}}, r.calls, [][]string{{"EXEC"}})
	}
	return r
}), 1, 50)

// TestTracking compares what connections hear that track keys: every byte, and
// between which replies.
func TestTracking(t *testing.T) {
	t.Parallel()
	p := startPair(t, testkit.StartSigrun)
	rapid.Check(t, func(rt *rapid.T) {
		conversation := trackers.Draw(rt, "conversation")
		proto := rapid.SampledFrom([]string{"2", "3", "3"}).Draw(rt, "proto")
		if diff := p.chatInWholeTurns(conversation, proto); diff != "" {
			rt.Fatalf("RESP%s: %s", proto, diff)
		}
	})
}

// chatInWholeTurns is chat for conversations that depend on where a turn of the event loop ends, because both servers
// broadcast invalidations there. Sigrun ends a turn early after a command that has taken two milliseconds, and before
// one whose shard stays locked for one. On a busy machine that can happen to any. Such a conversation is held again.
func (p *pair) chatInWholeTurns(conversation []remark, proto string) (diff string) {
	earlyEnds := func() int {
		c := p.ours.server.Dial(p.ours.t)
		defer c.Close()
		return c.InfoInt("sigrun_yields") + c.InfoInt("sigrun_parkings")
	}
	for range 20 {
		before := earlyEnds()
		diff = p.chat(conversation, proto)
		if diff == "" || earlyEnds() == before {
			break
		}
	}
	return diff
}
