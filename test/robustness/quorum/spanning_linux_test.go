package quorum

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

// orderedMessages publishes numbered messages. A subscriber on any shard may miss some, but must get those of each
// connection at most once, and in order.
type orderedMessages struct{ unchecked }

func (orderedMessages) start(r *round) {
	channel := r.prefix + "ordered"
	r.subscribeEach(3, channel, func() func(string) {
		last := map[string]int{}
		return func(message string) {
			publisher, token, _ := strings.Cut(message, " ")
			number, _ := strconv.Atoi(token)
			if number <= last[publisher] {
				r.blame(wrong, "the message %s has come after number %d", message, last[publisher])
			}
			last[publisher] = number
		}
	})
	r.spawn(2, r.public, func(c *client) {
		requests := make([]request, 1+c.pick(3))
		for i := range requests {
			requests[i] = command("PUBLISH", channel, fmt.Sprintf("%d/%d %d", c.id, c.connections, c.next()))
			if c.id%2 == 0 { // these messages are among the effects on a moving slot
				requests[i] = c.atomically([]string{"INCR", r.prefix + "published"}, requests[i][0])
			}
		}
		c.call(requests...)
	})
}

// searches looks for documents that are spread over all slots, while their versions change.
type searches struct {
	unchecked
	index string // also the prefix of the documents, which has no hash tag
}

const documents = 200

func (w *searches) document(i int) string { return w.index + strconv.Itoa(i) }

func (w *searches) start(r *round) {
	w.index = strings.Trim(r.prefix, "{}") + "documents:"
	r.g.await("an index", func() bool {
		reply, _ := ask(r.public[0], waitLimit,
			"FT.CREATE", w.index, "PREFIX", "1", w.index, "SCHEMA", "version", "NUMERIC")
		return reply.IsOK() || strings.Contains(reply.Text, "already exists") // a reply may have been lost
	})
	var writes [][]string
	for i := range documents {
		writes = append(writes, []string{"HSET", w.document(i), "version", "0"})
	}
	r.g.mustEach(writes)
	r.spawn(3, r.public, w.findAll)
	r.spawn(1, r.public, w.findNewVersion)
}

// mustEach is must for commands that different shards take.
func (g *group) mustEach(commands [][]string) {
	g.t.Helper()
	turn := 0
	g.await("replies from all shards", func() bool {
		turn++
		c, err := testkit.TryDial(g.members[turn%len(g.members)].Public.Addr, waitLimit/4)
		if err != nil {
			return false
		}
		defer c.Close()
		replies, _ := c.TryPipeline(commands...) // the commands without a reply remain
		for i, reply := range slices.Backward(replies) {
			if !reply.IsError() {
				commands = slices.Delete(commands, i, i+1)
			}
		}
		return len(commands) == 0
	})
}

// search returns the names that a query finds, or false.
func (w *searches) search(c *client, query string) (names []string, ok bool) {
	o := c.do("FT.SEARCH", w.index, query, "NOCONTENT", "LIMIT", "0", strconv.Itoa(2*documents))
	if o.state != ledger.Acked {
		return nil, false
	}
	c.round.searches.Add(1)
	names = o.Texts()[1:]
	if total := o.Elems[0].Int(); total != int64(len(names)) {
		c.round.blame(wrong, "a search counts %d documents, and returns %d", total, len(names))
	}
	return names, true
}

func (w *searches) findAll(c *client) {
	names, ok := w.search(c, "*")
	if different := len(counted(names)); ok && (len(names) != documents || different != documents) {
		c.round.blame(wrong, "a search at %v finds %d documents, %d different", c.round.now(), len(names), different)
	}
}

// findNewVersion looks for a document that it has just changed. That has to be found, unless a write without a reply
// has overtaken the change.
func (w *searches) findNewVersion(c *client) {
	name, version := w.document(c.pick(documents)), c.token()
	if c.do("HSET", name, "version", version).state != ledger.Acked {
		return
	}
	names, ok := w.search(c, fmt.Sprintf("@version:[%s %s]", version, version))
	if ok && !slices.Equal(names, []string{name}) && c.do("HGET", name, "version").Text == version {
		c.round.blame(stale, "a search for the new version of %s finds %v", name, names)
	}
}
