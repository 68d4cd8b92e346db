package swarm

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/testkit"
)

// shape is a kind of value. A lot of one shape has about half a megabyte.
type shape struct {
	name   string
	module string // that it needs
	keys   int    // in a lot
	// write is the command that stores a value, with a key after its first word. The part each follows so many times.
	// In both, %d stands for a number that counts up, and %s for size bytes of content.
	write, each string
	times, size int
	entries     int      // how often write is repeated, if more than once
	edits       []string // small changes, in the same form. They also work on a missing key.
	// trim is set if all lots share a few keys, which grow long. It takes one lot out.
	trim string
}

var shapes = []shape{
	{name: "counter", keys: 5000, write: "INCRBY %d", edits: []string{"INCR"}},
	{name: "record", keys: 1500, write: "SET %s", size: 300, edits: []string{"APPEND +", "SETRANGE 9 x"}},
	{name: "page", keys: 25, write: "SET %s", size: 20_000, edits: []string{"APPEND +", "SETRANGE 9 x", "STRLEN"}},
	{name: "profile", keys: 500, write: "HSET", each: "f%d %s", times: 20, size: 40, edits: hashEdits},
	{name: "table", keys: 15, write: "HSET", each: "f%d %s", times: 500, size: 60, edits: hashEdits},
	{
		name: "board", keys: 20, write: "ZADD", each: "%d %s", times: 500, size: 40,
		edits: []string{"ZINCRBY 1 player", "ZREMRANGEBYRANK 0 0", "ZPOPMAX"},
	},
	{name: "feed", keys: 100, write: "RPUSH", each: "%s", times: 50, size: 100, edits: listEdits},
	{
		name: "queue", keys: 1, write: "RPUSH", each: "%s", times: 1000, size: 500, edits: listEdits,
		trim: "LTRIM 1000 -1",
	},
	{
		name: "stream", keys: 10, write: "XADD *", each: "f%d %s", times: 2, size: 250, entries: 100,
		edits: []string{"XADD * f v", "XTRIM MAXLEN 90"},
	},
	{
		name: "json", module: "json", keys: 250, write: `JSON.SET $ {"n":%d,"text":"%s"}`, size: 2000,
		edits: []string{`JSON.MERGE $ {"seen":true}`},
	},
	{name: "doc", keys: 500, write: "HSET n %d tag t%d text %s", size: 800, edits: []string{"HSET n 1"}},
}

var (
	hashEdits = []string{"HSET seen 1", "HDEL f1", "HEXPIRE 86400 FIELDS 1 f2", "HGET f3"}
	listEdits = []string{"LPOP", "RPUSH job"}
)

const (
	hoardedDocs      = "{hoard}doc:"
	createHoardIndex = "FT.CREATE hoard PREFIX 1 " + hoardedDocs + " SCHEMA n NUMERIC tag TAG"
)

// lot is the keys that one round has written.
type lot struct {
	*shape
	number int
}

// hoarder keeps a server full. Its seed chooses a few shapes, and how much of its data is noise, or has a deadline.
type hoarder struct {
	*client
	shapes             []*shape
	noisy, withTimeout uint64 // of four lots
	prose              string
	lots               []lot
	written            int
}

// hoard writes until it is refused, and then deletes just enough for the other applications to go on. The servers
// themselves are its invariant: see startAllAgain.
func hoard(c *client) {
	h := newHoarder(c)
	for ; ; c.endRound() {
		fits := h.send(h.newLot()...)
		if !fits || !c.run.keepsAllKeys() && h.seesEviction() {
			c.run.isFull.Store(true)
		}
		if !fits {
			c.idle()
			h.makeRoom()
		}
		if !c.run.isFull.Load() {
			continue
		}
		for range 10 { // leaves the server to the other applications
			c.idle()
		}
		if oneOf(c.random, true, false) {
			h.editMany()
		}
	}
}

func newHoarder(c *client) *hoarder {
	h := &hoarder{client: c, noisy: c.random.Uint64n(5), withTimeout: c.random.Uint64n(5)}
	var names []string
	for count := 1 + int(c.random.Uint64n(6)); len(h.shapes) < count; {
		if s := &shapes[c.random.Uint64n(uint64(len(shapes)))]; s.module == "" || testkit.HasModule(s.module) {
			h.shapes, names = append(h.shapes, s), append(names, s.name)
		}
	}
	var prose strings.Builder
	for i := range 5000 {
		prose.WriteString(testkit.Document(i))
	}
	h.prose = strings.ReplaceAll(prose.String(), `"`, `'`) // to fit into a JSON string
	c.run.t.Logf("the hoard has %v; of four lots, %d are noise and %d expire", names, h.noisy, h.withTimeout)
	return h
}

func (h *hoarder) keysOf(l lot) (keys []string) {
	if l.trim != "" {
		l.number %= 4
	}
	for i := range l.keys {
		keys = append(keys, h.key(l.name, ":", l.number, ":", i))
	}
	return keys
}

// onKey returns a command of a shape.
func onKey(line, key string) []string { return slices.Insert(strings.Fields(line), 1, key) }

// newLot returns the commands that store one more lot.
func (h *hoarder) newLot() (commands [][]string) {
	h.written++
	l := lot{oneOf(h.random, h.shapes...), h.written}
	h.lots = append(h.lots, l)
	isNoise, expires := h.random.Uint64n(4) < h.noisy, h.random.Uint64n(4) < h.withTimeout
	for _, key := range h.keysOf(l) {
		for range max(l.entries, 1) {
			words := onKey(l.write+strings.Repeat(" "+l.each, l.times), key)
			h.fillIn(words, l.size, isNoise)
			commands = append(commands, words)
		}
		if expires {
			commands = append(commands, command("PEXPIRE", key, dayMillis))
		}
	}
	return commands
}

func (h *hoarder) fillIn(words []string, size int, isNoise bool) {
	n := 0
	for i, word := range words {
		if strings.Contains(word, "%d") {
			n++
			word = strings.Replace(word, "%d", fmt.Sprint(n), 1)
		}
		if before, after, found := strings.Cut(word, "%s"); found {
			content := h.content(size, isNoise)
			if isNoise && after != "" { // within JSON
				content = base64.StdEncoding.EncodeToString([]byte(content))[:size]
			}
			word = before + content + after
		}
		words[i] = word
	}
}

func (h *hoarder) content(size int, isNoise bool) string {
	if isNoise {
		return testkit.Noise(int(h.random.Uint64n(1e9)), size)
	}
	return h.prose[h.random.Uint64n(uint64(len(h.prose)-size)):][:size]
}

// send tries commands once, and reports whether none has been refused for lack of memory.
func (h *hoarder) send(commands ...[]string) (fits bool) {
	h.retry("EXISTS", h.key()) // to find the primary
	replies, _ := h.attempt(commands...)
	fits = true
	for i, reply := range replies {
		if reply.IsError() {
			h.expect(h.isRefusal(reply) || reply.Cause() == "EXECABORT", "got %s for %.80q, want no error",
				reply, commands[i][:min(len(commands[i]), 3)])
			fits = fits && reply.Cause() != "OOM"
		}
	}
	return fits
}

func (h *hoarder) seesEviction() bool {
	return testkit.ParseInfo(h.retry("INFO", "stats").Text)["evicted_keys"] != "0"
}

// makeRoom deletes lots until a write fits.
func (h *hoarder) makeRoom() {
	for fits := false; !fits; {
		h.expect(len(h.lots) > 0, "a write is refused though the hoard is gone, want room")
		i := int(h.random.Uint64n(uint64(len(h.lots))))
		l := h.lots[i]
		h.lots = slices.Delete(h.lots, i, i+1)
		keys := h.keysOf(l)
		if l.trim != "" {
			h.send(onKey(l.trim, keys[0]))
		} else {
			h.send(append(command("DEL"), keys...))
		}
		fits = h.send(command("SET", h.key("probe"), 1))
	}
}

// editMany makes the same small change to many values, which may be more than fit when they are expanded.
func (h *hoarder) editMany() {
	const maxKeys = 4000
	const script = "for _, key in ipairs(KEYS) do redis.call(ARGV[1], key, unpack(ARGV, 2)) end"
	s, count := oneOf(h.random, h.shapes...), oneOf(h.random, 20, 200, maxKeys)
	var keys []string
	for _, l := range h.lots {
		if l.shape == s && len(keys) < count {
			keys = append(keys, h.keysOf(l)...)
		}
	}
	keys = keys[:min(len(keys), count)]
	edit := oneOf(h.random, s.edits...)
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, onKey(edit, key))
	}
	switch oneOf(h.random, "pipeline", "transaction", "script") {
	case "transaction":
		commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	case "script":
		commands = [][]string{slices.Concat(command("EVAL", script, len(keys)), keys, strings.Fields(edit))}
	}
	h.send(commands...)
}
