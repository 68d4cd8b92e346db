package container

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestCopies changes all data at once while somebody still needs the old values, which do not fit a second time.
func TestCopies(t *testing.T) {
	needCgroups(t)
	cells := []cell{
		{"reader", readerOnPrimary}, {"reader-of-replica", readerOnReplica}, {"backlog", pinnedByBacklog},
		{"undeclared", undeclaredKeys},
	}
	for name, c := range changes() {
		cells = append(cells, cell{name, c.duringSave}, cell{name + "-on-replica", c.duringSaveOfReplica})
	}
	playAll(t, size{128 * mb, 50}, noEviction, cells)
}

// change is data of about changedBytes that does not compress, and small requests that touch all of it.
type change struct {
	parts    int
	create   func(n int) []string
	requests [][]string
}

const changedBytes = 56 * mb

func times(count int, line func(n int) []string) (lines [][]string) {
	for n := range count {
		lines = append(lines, line(n))
	}
	return lines
}

func changes() map[string]change {
	const pages, large, nodes = 2800, 280, 8000
	text := func(parts int) string { return noise(changedBytes / parts) }
	set := func(parts int) func(int) []string {
		return func(n int) []string { return []string{"SET", keyOf(n), text(parts)} }
	}
	edit := func(n int) []string { return []string{"SETRANGE", keyOf(n), "9", "x"} }
	names := slices.Concat(times(pages, func(n int) []string { return []string{keyOf(n)} })...)
	const script = "for _, key in ipairs(KEYS) do server.call('SETRANGE', key, 9, 'x') end"
	rank := func(n int) []string { return []string{"ZADD", "board", fmt.Sprint(n), text(pages)} }
	const trim = "return server.call('ZREMRANGEBYRANK', KEYS[1], 0, -2)"
	ids := slices.Concat(times(2*nodes, func(n int) []string { return []string{fmt.Sprint(n+1, "-1")} })...)
	return map[string]change{
		"transaction": {pages, set(pages), transaction(times(pages, edit)...)},
		"script":      {pages, set(pages), [][]string{append([]string{"EVAL", script, fmt.Sprint(pages)}, names...)}},
		"deletion":    {pages, set(pages), [][]string{append([]string{"DEL"}, names...)}},
		"pipeline":    {large, set(large), times(large, edit)},
		"bitmap":      bitmap,
		"list": {
			nodes, func(int) []string { return []string{"RPUSH", "list", text(nodes)} },
			transaction(times(nodes, func(n int) []string { return []string{"LSET", "list", fmt.Sprint(n), "x"} })...),
		},
		"range":           {pages * 7 / 8, rank, [][]string{{"ZREMRANGEBYRANK", "board", "0", "-2"}}},
		"range-in-script": {pages * 7 / 8, rank, [][]string{{"EVAL", trim, "1", "board"}}},
		"search": {
			2 * nodes, func(int) []string { return []string{"RPUSH", "list", text(2 * nodes), "x"} },
			[][]string{{"LREM", "list", "0", "x"}},
		},
		"filter": {1, filter, [][]string{slices.Concat([]string{"BF.MADD", "filter"}, ids)}},
		"stream": {
			4 * nodes,
			func(n int) []string {
				return []string{"XADD", "stream", fmt.Sprint(n/2+1, "-", n%2+1), "f", text(4 * nodes)}
			},
			[][]string{slices.Concat([]string{"XDEL", "stream"}, ids)},
		},
		"uneven-paths": uneven(
			func(name, text string) []string { return []string{"PHSET", "k", name, "FIELDS", "1", "f", text} },
			func(name string) []string { return []string{"PHSET", "k", name, "FIELDS", "1", "g", "v"} }),
		"uneven-vectors": uneven(
			func(name, text string) []string { return append(addVector(name, name), "SETATTR", text) },
			func(name string) []string { return addVector("next to "+name, name+".5") }),
		"hash": {
			pages, func(n int) []string { return []string{"HSET", "hash", keyOf(n), text(pages)} },
			[][]string{append([]string{"HEXPIREAT", "hash", "4000000000", "FIELDS", fmt.Sprint(pages)}, names...)},
		},
	}
}

// uneven returns one value that has nearly all its bytes in a few of its parts, and a transaction that edits these.
func uneven(add func(name, text string) []string, edit func(name string) []string) change {
	const large, parts = 224, 20_000
	create := func(n int) []string {
		if n < large {
			return add(strconv.Itoa(n), hex.EncodeToString([]byte(noise(changedBytes/large/2))))
		}
		return add(strconv.Itoa(n), "1")
	}
	return change{parts, create, transaction(times(large, func(n int) []string { return edit(strconv.Itoa(n)) })...)}
}

func addVector(name, x string) []string {
	return []string{"VADD", "k", "VALUES", "2", x, "100", name, "NOQUANT", "M", "4", "EF", "8"}
}

// filter creates a Bloom filter of about changedBytes, and writes to each of its pages.
func filter(int) []string {
	const script = `server.call('BF.RESERVE', KEYS[1], 0.01, ARGV[1])
		for item = 1, 20000 do server.call('BF.ADD', KEYS[1], item) end`
	return []string{"EVAL", script, "1", "filter", fmt.Sprint(changedBytes * 7 / 9)}
}

var bitmap = change{
	changedBytes / mb,
	func(int) []string { return []string{"APPEND", "bitmap", noise(mb)} },
	[][]string{{"BITFIELD", "bitmap", "INCRBY", "u8", "0", "1"}},
}

// fill stores the data, and small keys over which a snapshot takes two seconds.
func (c change) fill(s *server) {
	mustWrite(s.ordinary, s.tr, c.parts, func(n int) [][]string { return [][]string{c.create(n)} })
	mustWrite(s.ordinary, s.tr, 2000, func(n int) [][]string { return [][]string{{"SET", strconv.Itoa(n), "1"}} })
}

func (s *server) beginSlowSave() save {
	s.Run("CONFIG SET rdb-key-save-delay 1000")
	return s.begin(bgSave)
}

func (c change) send(s *server) {
	for _, reply := range s.ordinary.Pipeline(c.requests...) {
		if reply.IsError() || slices.ContainsFunc(reply.Elems, testkit.Reply.IsError) {
			s.tr.Fatalf("got %.200s, want no error", reply)
		}
	}
}

func (v save) expectSuccess() {
	v.s.AwaitSaves()
	if status := v.s.Field(v.status); status != "ok" {
		v.s.tr.Fatalf("%s is %q, want ok", v.status, status)
	}
	v.expectFile()
}

func (c change) duringSave(tr *trial) {
	s := tr.start()
	c.fill(s)
	v := s.beginSlowSave()
	c.send(s)
	v.expectSuccess()
}

// undeclaredKeys edits values that no wait could foresee. The script is refused unless the snapshot is ahead of it.
func undeclaredKeys(tr *trial) {
	const count, size = 1500, 50_000
	s := tr.start()
	s.Run("CONFIG SET maxmemory 88mb")
	set := func(n int) []string { return []string{"SET", fmt.Sprint("k", n), noise(size)} }
	change{parts: count, create: set}.fill(s)
	v := s.beginSlowSave()
	const script = "for n = 0, ARGV[1] - 1 do server.call('SETRANGE', 'k' .. n, 9, 'x') end"
	reply := s.ordinary.Do("EVAL", script, "0", fmt.Sprint(count))
	if reply.IsError() && reply.Cause() != "OOM" {
		tr.Errorf("got %s, want OOM or no error", reply)
	}
	v.expectSuccess()
}

// startPair returns a primary without a container, which refuses nothing for the sake of its replica.
func (c change) startPair(tr *trial) (primary, replica *server) {
	primary, replica = tr.startOutside(), tr.start()
	replica.ReplicaOf(primary.Port)
	replica.AwaitOffsetOf(primary.Node)
	c.fill(primary)
	primary.expectCopy(replica)
	return primary, replica
}

func (c change) duringSaveOfReplica(tr *trial) {
	primary, replica := c.startPair(tr)
	v := replica.beginSlowSave()
	c.send(primary)
	v.expectSuccess()
	primary.expectCopy(replica)
}

// stallReader has a client ask for the bitmap, and not read it.
func (s *server) stallReader() *testkit.Client {
	reader := s.tr.dial(s.plain())
	reader.Send("GET", "bitmap")
	s.Await("the GET", func() bool { return s.Info("commandstats")["cmdstat_get"] != "" })
	return reader
}

func readerOnPrimary(tr *trial) {
	s := tr.start()
	bitmap.fill(s)
	reader := s.stallReader()
	if reply := s.ordinary.Do(bitmap.requests[0]...); reply.Cause() != "OOM" {
		tr.Errorf("the edit got %s while a second bitmap does not fit, want OOM", reply)
	}
	reader.Close()
	s.AwaitReply("SETBIT bitmap 7 1", ":")
}

func readerOnReplica(tr *trial) {
	primary, replica := bitmap.startPair(tr)
	replica.stallReader()
	bitmap.send(primary)
	primary.expectCopy(replica)
}

// pinnedByBacklog edits a string that has come in one piece, so that the replica's feed refers to its block.
func pinnedByBacklog(tr *trial) {
	primary, replica := tr.startOutside(), tr.start(withAOF...)
	replica.ReplicaOf(primary.Port)
	replica.AwaitOffsetOf(primary.Node)
	set := []string{"SET", "bitmap", strings.Repeat(noise(mb), changedBytes/mb+5)}
	change{requests: [][]string{set}}.send(primary)
	replica.AwaitOffsetOf(primary.Node)
	bitmap.send(primary)
	primary.expectCopy(replica)
}
