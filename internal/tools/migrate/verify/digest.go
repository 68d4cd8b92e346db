package verify

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"strconv"

	"sigrun/internal/net/resp"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/tools/migrate/remote"
)

// Values are read in pages, so that a large one holds up neither its server nor our memory.
const (
	pageElements = 256
	pageBytes    = 256 << 10
)

// digest sums up a value, whatever its encoding. DUMP payloads would not do: they differ
// between versions, and even between two servers of one version.
type digest [16]byte

// A reader computes the digest of one key as the XOR of the hashes of its facts, such as
// "element 3 is x". It queues its commands, so that many readers share a pipeline.
type reader struct {
	key   string
	queue *queue
	sum   digest
	// details is the digest of facts that may differ although the copy is as good as it can be.
	details digest
	opaque  bool            // the details could not be read
	seen    map[digest]bool // only for values that are scanned, because a scan may repeat elements
}

func (r *reader) hash(fact []string) digest {
	r.queue.scratch = resp.AppendCommand(r.queue.scratch[:0], fact...)
	hash := sha256.Sum256(r.queue.scratch)
	return digest(hash[:])
}

func (r *reader) addDetail(fact ...string) {
	d := r.hash(fact)
	subtle.XORBytes(r.details[:], r.details[:], d[:])
}

func (r *reader) add(fact ...string) {
	d := r.hash(fact)
	if r.seen[d] {
		return
	}
	if r.seen != nil {
		r.seen[d] = true
	}
	subtle.XORBytes(r.sum[:], r.sum[:], d[:])
}

// Comparable reports whether values of a type, as TYPE names it, can be compared.
func Comparable(kind string) bool { return starts[kind] != nil }

// starts has, for each type, the function that begins to read a value.
var starts = map[string]func(*reader){
	"none":      func(*reader) {},
	"string":    func(r *reader) { r.text(0) },
	"list":      func(r *reader) { r.list(0) },
	"zset":      func(r *reader) { r.sortedSet(0) },
	"set":       func(r *reader) { r.scan("SSCAN", "0", r.members) },
	"hash":      func(r *reader) { r.scan("HSCAN", "0", r.fields) },
	"stream":    (*reader).stream,
	"ReJSON-RL": (*reader).document,
	SeriesType:  (*reader).series,
	"vectorset": (*reader).vectorSet,
	"MBbloom--": func(r *reader) { r.filter("BF.SCANDUMP", "0", sha256.New()) },
	"MBbloomCF": func(r *reader) { r.filter("CF.SCANDUMP", "0", sha256.New()) },
	"bloomfltr": dumped("BF.CARD"),
	"CMSk-TYPE": dumped("CMS.INFO"),
	"TopK-TYPE": dumped("TOPK.INFO"),
	"TDIS-TYPE": dumped("TDIGEST.MIN", "TDIGEST.MAX"),
	"trietype0": dumped("FT.SUGLEN"),
}

// exactDetails are the types whose details differ only if their values do.
var exactDetails = map[string]bool{"bloomfltr": true, "CMSk-TYPE": true, "trietype0": true}

func (r *reader) text(from int) {
	r.queue.ask(remote.Command{"GETRANGE", r.key, strconv.Itoa(from), strconv.Itoa(from + pageBytes - 1)}, func(page remote.Reply) {
		if registers := hllRegisters(page.Text); from == 0 && registers != nil {
			r.add("registers", string(registers))
			return
		}
		r.add(strconv.Itoa(from), page.Text)
		if len(page.Text) == pageBytes {
			r.text(from + pageBytes)
		}
	})
}

func (r *reader) list(from int) {
	r.queue.ask(remote.Command{"LRANGE", r.key, strconv.Itoa(from), strconv.Itoa(from + pageElements - 1)}, func(page remote.Reply) {
		r.add(append(page.Texts(), strconv.Itoa(from))...)
		if len(page.Elems) == pageElements {
			r.list(from + pageElements)
		}
	})
}

func (r *reader) sortedSet(from int) {
	r.queue.ask(remote.Command{"ZRANGE", r.key, strconv.Itoa(from), strconv.Itoa(from + pageElements - 1), "WITHSCORES"}, func(page remote.Reply) {
		texts := page.Texts()
		for i := 1; i < len(texts); i += 2 {
			texts[i] = canonicalScore(texts[i])
		}
		r.add(append(texts, strconv.Itoa(from))...)
		if len(texts) == 2*pageElements {
			r.sortedSet(from + pageElements)
		}
	})
}

// canonicalScore undoes the differences in how versions print the same number.
func canonicalScore(text string) string {
	score, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return text
	case score == 0: // only some encodings keep the sign
		return "0"
	}
	return strconv.FormatFloat(score, 'b', -1, 64)
}

func (r *reader) scan(command, cursor string, visit func([]string)) {
	r.queue.ask(remote.Command{command, r.key, cursor, "COUNT", strconv.Itoa(pageElements)}, func(page remote.Reply) {
		if r.seen == nil {
			r.seen = map[digest]bool{}
		}
		visit(page.At(1).Texts())
		if next := page.At(0).Text; next != "0" {
			r.scan(command, next, visit)
		}
	})
}

func (r *reader) members(members []string) {
	for _, member := range members {
		r.add(member)
	}
}

func (r *reader) fields(pairs []string) {
	var names []string
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		r.add(pairs[:2]...)
		names = append(names, pairs[0])
	}
	if len(names) == 0 || r.queue.conn.Lacks(fieldExpiry) {
		return
	}
	r.queue.ask(append(remote.Command{fieldExpiry, r.key, "FIELDS", strconv.Itoa(len(names))}, names...), func(times remote.Reply) {
		for i, name := range names {
			if at := times.At(i); at.Int() > 0 {
				r.add("expires", name, at.Text)
			}
		}
	})
}

// stream leaves out what replicas do not copy exactly: idle times, delivery counts, the
// counters behind a group's lag, and consumers without pending entries.
func (r *reader) stream() {
	r.byID("-", func(start, count string) remote.Command {
		return remote.Command{"XRANGE", r.key, start, "+", "COUNT", count}
	}, func(id string, fields remote.Reply) { r.add(append([]string{"entry", id}, fields.Texts()...)...) })
	r.queue.ask(remote.Command{"XINFO", "STREAM", r.key}, func(info remote.Reply) {
		r.add("last", info.Field("last-generated-id").Text)
		if HasProducers(info) {
			r.addDetail("producers")
		}
	})
	r.queue.ask(remote.Command{"XINFO", "GROUPS", r.key}, func(groups remote.Reply) {
		for _, group := range groups.Elems {
			name := group.Field("name").Text
			r.add("group", name, group.Field("last-delivered-id").Text)
			r.byID("-", func(start, count string) remote.Command {
				return remote.Command{"XPENDING", r.key, name, start, "+", count}
			}, func(id string, consumer remote.Reply) { r.add("pending", name, id, consumer.Text) })
		}
	})
}

// byID pages through rows that start with a stream ID. The pages overlap by one row, because
// Redis 5 and 6.0 have no exclusive ranges.
func (r *reader) byID(start string, command func(start, count string) remote.Command, visit func(id string, value remote.Reply)) {
	r.queue.ask(command(start, strconv.Itoa(pageElements+1)), func(page remote.Reply) {
		for i, row := range page.Elems {
			if id := row.At(0).Text; i < pageElements {
				visit(id, row.At(1))
			} else {
				r.byID(id, command, visit)
			}
		}
	})
}

// The commands that a server may lack.
const (
	fieldExpiry = "HPEXPIRETIME" // its fields then never expire
	vectorRange = "VRANGE"       // the handler gets the error
)

// queue collects the next pipeline for one server.
type queue struct {
	conn     *remote.Conn
	commands []remote.Command
	handlers []handler
	scratch  []byte
	values   *rdbstat.Values // nil until a payload is loaded
}

type handler struct {
	handle      func(remote.Reply)
	takesErrors bool
}

func (q *queue) ask(command remote.Command, handle func(remote.Reply)) {
	q.commands, q.handlers = append(q.commands, command), append(q.handlers, handler{handle: handle})
}

// try is ask for a handler that also gets an error reply.
func (q *queue) try(command remote.Command, handle func(remote.Reply)) {
	q.ask(command, handle)
	q.handlers[len(q.handlers)-1].takesErrors = true
}

// keyChanged are parts of the errors for a key that a client has just deleted or replaced.
var keyChanged = []string{"WRONGTYPE", "NOGROUP", "no such key", "key does not exist"}

// run sends pipelines until the handlers ask for no more.
func (q *queue) run(ctx context.Context) error {
	for len(q.commands) > 0 {
		commands, handlers := q.commands, q.handlers
		q.commands, q.handlers = nil, nil
		replies, err := q.conn.Pipeline(ctx, commands...)
		if err != nil {
			return err
		}
		for i, r := range replies {
			switch {
			case r.Err == nil || handlers[i].takesErrors || commands[i][0] == vectorRange && remote.Unknown(r.Err):
				handlers[i].handle(r)
			case remote.Refused(r.Err, keyChanged...):
			case commands[i][0] == fieldExpiry && remote.Unknown(r.Err):
			default:
				return r.Err
			}
		}
	}
	return nil
}

func (q *queue) close() {
	if q.values != nil {
		_ = q.values.Close() // it only frees memory
	}
}
