package replication

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
)

const databases, keysPerDB = 3, 4

// WriteID numbers the writes of a whole run, from 1.
type WriteID int64

// dataset is the model of a keyspace. It is small enough to be its own digest.
type dataset struct {
	Values [databases][keysPerDB]uint32 // a hash of the key's writes in their order; 0 if missing
	Last   WriteID
}

func (d *dataset) keys() (n int64) {
	for _, db := range d.Values {
		for _, v := range db {
			n += int64(min(v, 1))
		}
	}
	return n
}

// state is a dataset at a place in a stream.
type state struct {
	id     string // "" without a history
	offset int64
	db     int // -1 if the next write has to select one
	data   dataset
}

// execute runs a command of the stream. The last word of a write is its WriteID.
func (s *state) execute(words []string) {
	arg := atoi(words[len(words)-1])
	switch words[0] {
	case "SELECT":
		s.db = int(arg)
	case "APPEND":
		v := &s.data.Values[max(s.db, 0)][atoi(words[1])]
		*v, s.data.Last = (*v*31+uint32(arg))|1<<31, WriteID(arg)
	case "FLUSHALL":
		s.data = dataset{Last: WriteID(arg)}
	}
}

// snapshot is the model of an RDB file.
func (s *state) snapshot() []byte {
	data, _ := binary.Append(nil, binary.LittleEndian, &s.data)
	return encode("RDB", s.id, itoa(s.offset), itoa(s.db), string(data))
}

// parseSnapshot returns the snapshot at the start of b, and its size. That is 0 if there is none.
func parseSnapshot(b []byte) (s state, size int) {
	words, size := parseCommand(b)
	if size == 0 {
		return state{db: -1}, 0
	}
	s = state{id: words[1], offset: atoi(words[2]), db: int(atoi(words[3]))}
	if _, err := binary.Decode([]byte(words[4]), binary.LittleEndian, &s.data); err != nil {
		panic(err)
	}
	return s, size
}

func encode(words ...string) []byte { return resp.AppendCommand(nil, words...) }

func itoa[T ~int | ~int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// atoi returns 0 for what is no number.
func atoi(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// parseHeader reads a line such as "*3". It panics on any other, because nothing in the
// world damages bytes: the protocol has put them in the wrong place.
func parseHeader(b []byte, kind byte) (n int, rest []byte, whole bool) {
	line, rest, whole := bytes.Cut(b, []byte("\r\n"))
	if !whole {
		return 0, nil, false
	}
	digits, ok := strings.CutPrefix(string(line), string(kind))
	n, err := strconv.Atoi(digits)
	if !ok || err != nil {
		panic("not RESP: " + strconv.Quote(string(b)))
	}
	return n, rest, true
}

// parseCommand returns the first command of b and its size, which is 0 if it is incomplete.
func parseCommand(b []byte) (words []string, size int) {
	count, rest, whole := parseHeader(b, '*')
	if !whole {
		return nil, 0
	}
	words = make([]string, count)
	for i := range words {
		n, body, whole := parseHeader(rest, '$')
		if !whole || len(body) < n+2 {
			return nil, 0
		}
		words[i], rest = string(body[:n]), body[n+2:]
	}
	return words, len(b) - len(rest)
}

// parseUnit is parseCommand for a single command or a whole transaction.
func parseUnit(b []byte) (commands [][]string, size int) {
	for {
		words, n := parseCommand(b[size:])
		if n == 0 {
			return nil, 0
		}
		commands, size = append(commands, words), size+n
		if commands[0][0] != "MULTI" || words[0] == "EXEC" {
			return commands, size
		}
	}
}
