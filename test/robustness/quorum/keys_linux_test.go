package quorum

import (
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// uniqueKeys is the workload of package ledger. Readers look for the newest keys, and subscribers hear of them.
type uniqueKeys struct {
	// allAnswered says that a write without a reply must not have run.
	allAnswered bool

	histories journal[*ledger.History] // one for each connection
	shown     journal[string]          // keys that a reply or an event has shown
	lastSent  atomic.Pointer[string]
	lastAcked atomic.Pointer[string]
	current   sync.Map // from the numbers of a client and of its connection to the *ledger.History
}

const maxPipeline = 8

func (u *uniqueKeys) start(r *round) {
	r.spawn(3, r.public, u.write)
	r.spawn(3, r.public, u.readAcked)
	r.spawn(3, r.all, u.readSent)
	r.subscribe(2, "__keyevent@0__:set", func(key string) {
		if strings.HasPrefix(key, r.prefix+"unique:") {
			u.shown.add(key)
		}
	})
}

func (u *uniqueKeys) historyOf(c *client) *ledger.History {
	connection := [2]int{c.id, c.connections}
	if h, found := u.current.Load(connection); found {
		return h.(*ledger.History)
	}
	h := &ledger.History{Name: c.round.prefix + "unique:" + c.token()}
	u.current.Store(connection, h)
	u.histories.add(h)
	return h
}

func (u *uniqueKeys) write(c *client) {
	h := u.historyOf(c)
	first := len(h.Writes)
	requests := make([]request, 1+c.pick(maxPipeline))
	for i := range requests {
		for _, key := range h.Keys(h.Add(ledger.Write{Multi: c.pick(8) == 0})) {
			requests[i] = append(requests[i], []string{"SET", key, ledger.ValueOf(key)})
		}
		if len(requests[i]) > 1 {
			requests[i] = c.atomically(requests[i]...)
		}
	}
	u.lastSent.Store(new(h.Key(first, 0)))
	for i, o := range c.call(requests...) {
		w := &h.Writes[first+i]
		w.State, w.Sent, w.Answered = o.state, o.sent, o.answered
		if o.state == ledger.Acked {
			u.lastAcked.Store(new(h.Key(first+i, 0)))
		}
	}
}

// readAcked never writes, so it goes on asking a leader that can no longer commit.
func (u *uniqueKeys) readAcked(c *client) {
	key := u.lastAcked.Load()
	if key == nil {
		return
	}
	if o := c.do("GET", *key); o.state == ledger.Acked && o.Text != ledger.ValueOf(*key) {
		c.round.blame(stale, "%s is %s at %v", *key, o.Reply, o.sent)
	}
}

func (u *uniqueKeys) readSent(c *client) {
	key := u.lastSent.Load()
	if key == nil {
		return
	}
	if o := c.do("GET", *key); o.state == ledger.Acked && !o.Nil {
		u.shown.add(*key)
	}
}

func (u *uniqueKeys) keys() (keys []string) {
	for _, h := range u.histories.entries {
		for i := range h.Writes {
			keys = append(keys, h.Keys(i)...)
		}
	}
	return keys
}

func (u *uniqueKeys) queries() [][]string { return command(append([]string{"MGET"}, u.keys()...)...) }

func (u *uniqueKeys) judge(r *round, final []testkit.Reply) {
	values := map[string]string{}
	for i, key := range u.keys() {
		values[key] = final[0].Elems[i].Text
	}
	get := func(key string) (string, bool) { return values[key], values[key] != "" }
	var v ledger.Verdict
	for _, h := range u.histories.entries {
		for i := range h.Writes {
			if w := &h.Writes[i]; w.State == ledger.Unknown && u.allAnswered {
				w.State = ledger.Refused
			}
		}
		v.Judge(h, get)
	}
	v.JudgeSeen(u.shown.entries, get)
	for kind, count := range map[anomaly]int{lost: v.Lost, seen: v.Seen, ghost: v.Ghost, hole: v.Hole, torn: v.Torn} {
		r.blameMany(kind, count, "%s", &v)
	}
}

// unchecked is the rest of a workload that leaves nothing to check in the final data.
type unchecked struct{}

func (unchecked) queries() [][]string           { return nil }
func (unchecked) judge(*round, []testkit.Reply) {}

// numbered sends pipelines in which each reply has to carry the number of its request.
type numbered struct{ unchecked }

func (numbered) start(r *round) {
	r.spawn(2, r.public, func(c *client) {
		requests := make([]request, 1+c.pick(maxPipeline))
		for i := range requests {
			requests[i] = command("ECHO", c.token())
		}
		for i, o := range c.call(requests...) {
			if want := requests[i][0][1]; o.state == ledger.Acked && o.Text != want {
				r.blame(wrong, "request %s has got the reply %s", want, o.Reply)
			}
		}
	})
}

// largeValues makes the log grow, so that the members take snapshots and drop segments. Some values span entries.
type largeValues struct{ unchecked }

func (largeValues) start(r *round) {
	r.spawn(1, r.public, func(c *client) {
		size := 16 << 10
		if c.pick(200) == 0 {
			size = 1500 << 10
		}
		token := c.token()
		c.do("SET", "large", strings.Repeat(token, size/len(token)))
	})
}
