package verify

import (
	"crypto/sha256"
	"crypto/subtle"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/datatype/hll"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
)

// Values are read in pages, so that a large one holds up neither its server nor our memory.
const (
	pageElements = 256
	pageBytes    = 256 << 10
)

// digest is a hash of a value, whatever its encoding. DUMP payloads would not do: they differ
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

// addDetail folds a fact into the details.
func (r *reader) addDetail(fact ...string) {
	d := r.hash(fact)
	subtle.XORBytes(r.details[:], r.details[:], d[:])
}

// add folds a fact into the digest. XOR makes the digest independent of the order of the facts.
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

// readersByType maps each reply of TYPE to the function that queues the first commands for such a value.
var readersByType = map[string]func(*reader){
	"none":             func(*reader) {},
	"string":           func(r *reader) { r.text(0) },
	"list":             func(r *reader) { r.list(0) },
	"zset":             func(r *reader) { r.sortedSet(0) },
	"set":              func(r *reader) { r.scan(remote.Command{"SSCAN", r.key}, "0", r.members) },
	"hash":             func(r *reader) { r.scan(remote.Command{"HSCAN", r.key}, "0", r.fields) },
	"stream":           (*reader).stream,
	"array":            (*reader).array,
	"pathhash":         func(r *reader) { r.scan(remote.Command{"PHPATHSCAN", r.key}, "0", r.paths) },
	"ReJSON-RL":        (*reader).document,
	dataset.SeriesType: (*reader).series,
	"vectorset":        (*reader).vectorSet,
	"MBbloom--":        func(r *reader) { r.filter("BF.SCANDUMP", "0", sha256.New()) },
	"MBbloomCF":        func(r *reader) { r.filter("CF.SCANDUMP", "0", sha256.New()) },
	"bloomfltr":        fromDump("BF.CARD"),
	"CMSk-TYPE":        fromDump("CMS.INFO"),
	"TopK-TYPE":        fromDump("TOPK.INFO"),
	"TDIS-TYPE":        fromDump("TDIGEST.MIN", "TDIGEST.MAX"),
	"trietype0":        fromDump("FT.SUGLEN"),
}

// exactDetails are the types whose details differ only if their values do.
var exactDetails = map[string]bool{"bloomfltr": true, "CMSk-TYPE": true, "trietype0": true}

// text reads a string from a byte offset on.
func (r *reader) text(from int) {
	r.queue.ask(r.rangeCommand("GETRANGE", from, pageBytes), func(page client.Reply) {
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

// hllRegisters decodes a HyperLogLog, or returns nil for any other string. Equal HyperLogLogs can differ as strings: in
// the cached count, and in when each server turns to the dense encoding.
func hllRegisters(text string) []byte {
	if !strings.HasPrefix(text, "HYLL") || !hll.Valid([]byte(text)) {
		return nil
	}
	var registers hll.Set
	if registers.Merge([]byte(text)) != nil {
		return nil
	}
	return registers[:]
}

// rangeCommand returns the command that reads count bytes or elements from an index on.
func (r *reader) rangeCommand(name string, from, count int) remote.Command {
	return remote.Command{name, r.key, strconv.Itoa(from), strconv.Itoa(from + count - 1)}
}

// list reads a list from an index on. Each page is one fact, together with its position.
func (r *reader) list(from int) {
	r.queue.ask(r.rangeCommand("LRANGE", from, pageElements), func(page client.Reply) {
		r.add(append(page.Texts(), strconv.Itoa(from))...)
		if len(page.Elems) == pageElements {
			r.list(from + pageElements)
		}
	})
}

// sortedSet reads a sorted set from a rank on.
func (r *reader) sortedSet(from int) {
	command := append(r.rangeCommand("ZRANGE", from, pageElements), "WITHSCORES")
	r.queue.ask(command, func(page client.Reply) {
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

// array reads the elements of an array, and its cursor.
func (r *reader) array() {
	r.queue.ask(remote.Command{"ARNEXT", r.key}, func(next client.Reply) { r.add("next", next.Text) })
	r.arrayElements(0)
}

// arrayElements reads the elements of an array from an index on.
func (r *reader) arrayElements(from uint64) {
	const maxIndex = math.MaxUint64 - 1
	start, end := strconv.FormatUint(from, 10), strconv.FormatUint(maxIndex, 10)
	command := remote.Command{"ARSCAN", r.key, start, end, "LIMIT", strconv.Itoa(pageElements)}
	r.queue.ask(command, func(page client.Reply) {
		for _, pair := range page.Elems {
			r.add(pair.Texts()...)
		}
		last, err := strconv.ParseUint(page.At(pageElements-1).At(0).Text, 10, 64)
		if isFull := err == nil; isFull && last < maxIndex {
			r.arrayElements(last + 1)
		}
	})
}

// paths reads the fields of a page of PHPATHSCAN.
func (r *reader) paths(paths []string) {
	for _, path := range paths {
		r.scan(remote.Command{"PHSCAN", r.key, path}, "0", func(pairs []string) {
			for pair := range slices.Chunk(pairs, 2) {
				r.add(append([]string{path}, pair...)...)
			}
		})
	}
}

// scan reads the pages of a command like HSCAN from a cursor on. head has the words before the cursor.
func (r *reader) scan(head remote.Command, cursor string, visit func([]string)) {
	command := slices.Concat(head, remote.Command{cursor, "COUNT", strconv.Itoa(pageElements)})
	r.queue.ask(command, func(page client.Reply) {
		if r.seen == nil {
			r.seen = map[digest]bool{}
		}
		visit(page.At(1).Texts())
		if next := page.At(0).Text; next != "0" {
			r.scan(head, next, visit)
		}
	})
}

func (r *reader) members(members []string) {
	for _, member := range members {
		r.add(member)
	}
}

// fields adds a page of HSCAN, and asks when those fields expire.
func (r *reader) fields(pairs []string) {
	var names []string
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		r.add(pairs[:2]...)
		names = append(names, pairs[0])
	}
	if len(names) == 0 || r.queue.conn.Lacks(fieldExpiry) {
		return
	}
	command := append(remote.Command{fieldExpiry, r.key, "FIELDS", strconv.Itoa(len(names))}, names...)
	r.queue.ask(command, func(times client.Reply) {
		for i, name := range names {
			if at := times.At(i); at.Int() > 0 {
				r.add("expires", name, at.Text)
			}
		}
	})
}

// stream leaves out what replicas do not copy exactly: idle times, delivery counts, the
// counters behind a group's lag, and consumers without pending entries. No command lists
// the records of producers, and each server lets them expire by itself. So their retention
// and their total stand for them.
func (r *reader) stream() {
	entries := func(start, count string) remote.Command {
		return remote.Command{"XRANGE", r.key, start, "+", "COUNT", count}
	}
	r.pageByID("-", entries, func(id string, entry client.Reply) {
		r.add(append([]string{"entry", id}, entry.At(1).Texts()...)...)
	})

	r.queue.ask(remote.Command{"XINFO", "STREAM", r.key}, func(info client.Reply) {
		r.add("last", info.Field("last-generated-id").Text)
		if HasProducers(info) {
			for _, name := range []string{"idmp-duration", "idmp-maxsize", "iids-added"} {
				r.addDetail(name, info.Field(name).Text)
			}
		}
	})
	r.queue.ask(remote.Command{"XINFO", "GROUPS", r.key}, func(groups client.Reply) {
		for _, group := range groups.Elems {
			r.consumerGroup(group)
		}
	})
}

// consumerGroup adds an element of XINFO GROUPS, and reads who owns the group's pending entries.
func (r *reader) consumerGroup(info client.Reply) {
	name := info.Field("name").Text
	r.add("group", name, info.Field("last-delivered-id").Text)

	pending := func(start, count string) remote.Command {
		return remote.Command{"XPENDING", r.key, name, start, "+", count}
	}
	r.pageByID("-", pending, func(id string, entry client.Reply) {
		owner, idle := entry.At(1).Text, entry.At(2).Int()
		isReleased := owner == "" && idle == -1 // a consumer may have an empty name too
		r.add("pending", name, id, owner, strconv.FormatBool(isReleased))
	})
}

// pageCommand returns the command that reads count rows from a stream ID on.
type pageCommand func(start, count string) remote.Command

// pageByID pages through rows that start with a stream ID. The pages overlap by one row, because Redis 5 and 6.0 have
// no exclusive ranges.
func (r *reader) pageByID(start string, command pageCommand, visit func(id string, row client.Reply)) {
	r.queue.ask(command(start, strconv.Itoa(pageElements+1)), func(page client.Reply) {
		for i, row := range page.Elems {
			id := row.At(0).Text
			if i < pageElements {
				visit(id, row)
			} else {
				r.pageByID(id, command, visit)
			}
		}
	})
}
