package quorum

import (
	"slices"
	"sync/atomic"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// addition is a request that adds a unique token to a list or a stream.
type addition struct {
	token string
	outcome
}

func counted(tokens []string) map[string]int {
	counts := map[string]int{}
	for _, token := range tokens {
		counts[token]++
	}
	return counts
}

// judgeAdditions checks that the tokens that were found are there once, and may be. It returns those that were
// acknowledged and are missing.
func judgeAdditions(r *round, where string, additions []addition, found []string) (missing []string) {
	counts := counted(found)
	for _, a := range additions {
		switch count := counts[a.token]; {
		case count > 1:
			r.blame(wrong, "%s has had %s %d times", where, a.token, count)
		case count == 1 && a.state == ledger.Refused:
			r.blame(ghost, "%s has had %s, which was refused", where, a.token)
		case count == 0 && a.state == ledger.Acked:
			missing = append(missing, a.token)
		}
		delete(counts, a.token)
	}
	r.blameMany(ghost, len(counts), "%s has had %v, which nobody added", where, counts)
	return missing
}

// appends adds each token to two lists and publishes it, in one transaction or script.
type appends struct {
	first, second string
	additions     journal[addition]
	heard         journal[string]
}

func (w *appends) start(r *round) {
	w.first, w.second = r.prefix+"first", r.prefix+"second"
	channel := r.prefix + "appended"
	r.subscribe(2, channel, w.heard.add)
	r.spawn(2, r.public, func(c *client) {
		token := c.token()
		both := c.atomically(
			[]string{"RPUSH", w.first, token}, []string{"PUBLISH", channel, token}, []string{"RPUSH", w.second, token})
		w.additions.add(addition{token, c.call(both)[0]})
	})
}

func (w *appends) queries() [][]string {
	return [][]string{{"LRANGE", w.first, "0", "-1"}, {"LRANGE", w.second, "0", "-1"}}
}

func (w *appends) judge(r *round, final []testkit.Reply) {
	list := final[0].Texts()
	if !slices.Equal(list, final[1].Texts()) {
		r.blame(torn, "%s and %s differ", w.first, w.second)
	}
	missing := judgeAdditions(r, w.first, w.additions.entries, list)
	r.blameMany(lost, len(missing), "%s lacks %v", w.first, missing)
	for _, a := range w.additions.entries {
		if a.state != ledger.Acked {
			continue
		}
		if length := int(a.Elems[0].Int()); length > len(list) || list[length-1] != a.token {
			r.blame(stale, "%s is not element %d of %s", a.token, length, w.first)
		}
	}
	counts := counted(list)
	for _, token := range w.heard.entries {
		if counts[token] == 0 {
			r.blame(seen, "%s was published, and is not in %s", token, w.first)
		}
	}
}

// queue passes tokens through a list to clients that block.
type queue struct {
	key        string
	additions  journal[addition]
	delivered  journal[string]
	unanswered atomic.Int64 // each such pop may have taken a token
}

func (w *queue) start(r *round) {
	w.key = r.prefix + "queue"
	r.spawn(1, r.public, func(c *client) {
		token := c.token()
		w.additions.add(addition{token, c.do("RPUSH", w.key, token)})
	})
	r.spawn(2, r.public, func(c *client) {
		switch o := c.do("BLPOP", w.key, "0.2"); {
		case o.state == ledger.Unknown:
			w.unanswered.Add(1)
		case o.state == ledger.Acked && !o.Nil:
			w.delivered.add(o.Elems[1].Text)
		}
	})
}

func (w *queue) queries() [][]string { return command("LRANGE", w.key, "0", "-1") }

func (w *queue) judge(r *round, final []testkit.Reply) {
	missing := judgeAdditions(r, w.key, w.additions.entries, slices.Concat(w.delivered.entries, final[0].Texts()))
	excused := int(w.unanswered.Load())
	r.blameMany(lost, len(missing)-excused, "%s lacks %v after %d unanswered pops", w.key, missing, excused)
}

// streamGroup passes tokens through a stream to a consumer group, which acknowledges some of them.
type streamGroup struct {
	key        string
	additions  journal[addition]
	deliveries journal[delivery]
}

type delivery struct {
	id, token string
	ack       ledger.State // the outcome of XACK; Refused also if none was sent
}

func (w *streamGroup) start(r *round) {
	w.key = r.prefix + "stream"
	r.g.must(transaction([]string{"DEL", w.key}, []string{"XGROUP", "CREATE", w.key, "g", "0", "MKSTREAM"})...)
	r.spawn(1, r.public, func(c *client) {
		token := c.token()
		w.additions.add(addition{token, c.do("XADD", w.key, "*", "token", token)})
	})
	r.spawn(2, r.public, w.consume)
}

// entryOf returns the ID and the token of a stream's entry.
func entryOf(entry testkit.Reply) (id, token string) {
	return entry.Elems[0].Text, entry.Elems[1].Elems[1].Text
}

func (w *streamGroup) consume(c *client) {
	o := c.do("XREADGROUP", "GROUP", "g", "consumer", "COUNT", "1", "BLOCK", "200", "STREAMS", w.key, ">")
	if o.state != ledger.Acked || o.Nil {
		return
	}
	d := delivery{ack: ledger.Refused}
	d.id, d.token = entryOf(o.Elems[0].Elems[1].Elems[0])
	if c.pick(2) == 0 {
		d.ack = c.do("XACK", w.key, "g", d.id).state
	}
	w.deliveries.add(d)
}

func (w *streamGroup) queries() [][]string {
	return [][]string{{"XRANGE", w.key, "-", "+"}, {"XPENDING", w.key, "g", "-", "+", "1000000"}}
}

func (w *streamGroup) judge(r *round, final []testkit.Reply) {
	var tokens []string
	tokenAt, pending := map[string]string{}, map[string]bool{}
	for _, entry := range final[0].Elems {
		id, token := entryOf(entry)
		tokens, tokenAt[id] = append(tokens, token), token
	}
	for _, entry := range final[1].Elems {
		pending[entry.Elems[0].Text] = true
	}
	missing := judgeAdditions(r, w.key, w.additions.entries, tokens)
	r.blameMany(lost, len(missing), "%s lacks %v", w.key, missing)
	delivered := map[string]bool{}
	for _, d := range w.deliveries.entries {
		switch {
		case tokenAt[d.id] != d.token:
			r.blame(seen, "%s has delivered %v, and lacks it", w.key, d)
		case delivered[d.id]:
			r.blame(wrong, "%s has delivered %s twice", w.key, d.id)
		case d.ack != ledger.Unknown && pending[d.id] == (d.ack == ledger.Acked):
			r.blame(lost, "%s has forgotten the delivery or the XACK of %s", w.key, d.id)
		}
		delivered[d.id] = true
	}
}
