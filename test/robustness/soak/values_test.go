package soak

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// kind is a sort of value. A key keeps its kind.
type kind int

const (
	hash kind = iota
	set
	sortedSet
	list
	document
	text // a string that compresses
	noise
	longNoise
)

func kindOf(key int) kind {
	switch percent := key % 101; {
	case key%5003 == 5002:
		return longNoise
	case percent < 10:
		return kind(percent / 2)
	case percent < 25:
		return text
	}
	return noise
}

// value is the model of a key. Its content is a sequence of parts, which follow from these numbers.
type value struct {
	key      int
	version  uint32
	added    uint8 // parts since the version was written
	exists   bool
	deadline int64 // Unix milliseconds; 0 for none
}

func (v value) name() string { return "key:" + strconv.Itoa(v.key) }

// shape returns the number of parts, their size without the label, and the source of their bytes.
func (v value) shape() (count, size int, chance *rng.Source) {
	chance = rng.New(uint64(v.key)<<32 | uint64(v.version))
	between := func(least, most int) int { return least + int(chance.Uint64n(uint64(most-least+1))) }
	switch k := kindOf(v.key); {
	case k == longNoise:
		count, size = between(8, 48), 64<<10
	case k >= text:
		count, size = between(1, 4), between(100, 1200)
	case chance.Uint64n(20) == 0: // too many for the compact encodings
		count, size = between(130, 600), 16
	default:
		count, size = between(4, 40), between(16, 80)
	}
	return count + int(v.added), size, chance
}

// parts begin with their key, version and index, so that a wrong one tells where it belongs.
func (v value) parts() []string {
	count, size, chance := v.shape()
	parts := make([]string, count)
	for i := range parts {
		var body []byte
		for len(body) < size {
			random := chance.Uint64()
			switch kindOf(v.key) {
			case noise, longNoise:
				body = binary.LittleEndian.AppendUint64(body, random)
			case text:
				body = fmt.Appendf(body, "order %d has been paid and is on its way; ", random%1000)
			default:
				body = hex.AppendEncode(body, binary.LittleEndian.AppendUint64(nil, random))
			}
		}
		parts[i] = fmt.Sprintf("%d/%d/%d:%s", v.key, v.version, i, body[:size])
	}
	return parts
}

func jsonArray(parts []string) string { return `["` + strings.Join(parts, `","`) + `"]` }

// write returns the commands that replace the key.
func (v value) write() (commands [][]string) {
	switch k := kindOf(v.key); {
	case k >= text:
		commands = [][]string{{"SET", v.name(), strings.Join(v.parts(), "")}}
	case k == document:
		commands = [][]string{{"DEL", v.name()}, {"JSON.SET", v.name(), "$", jsonArray(v.parts())}}
	default:
		commands = [][]string{{"DEL", v.name()}, v.add(0)}
	}
	if v.deadline != 0 {
		commands = append(commands, []string{"PEXPIREAT", v.name(), fmt.Sprint(v.deadline)})
	}
	return commands
}

// add returns the command that adds the parts from first on.
func (v value) add(first int) []string {
	k, parts := kindOf(v.key), v.parts()[first:]
	switch k {
	case hash, sortedSet:
		command := []string{map[kind]string{hash: "HSET", sortedSet: "ZADD"}[k], v.name()}
		for i, part := range parts {
			command = append(command, strconv.Itoa(first+i), part)
		}
		return command
	case set:
		return append([]string{"SADD", v.name()}, parts...)
	case list:
		return append([]string{"RPUSH", v.name()}, parts...)
	case document:
		command := []string{"JSON.ARRAPPEND", v.name(), "$"}
		for _, part := range parts {
			command = append(command, `"`+part+`"`)
		}
		return command
	}
	return []string{"APPEND", v.name(), strings.Join(parts, "")}
}

// read returns the command that reads the whole value.
func (v value) read() []string {
	switch kindOf(v.key) {
	case hash:
		return []string{"HGETALL", v.name()}
	case set:
		return []string{"SMEMBERS", v.name()}
	case sortedSet:
		return []string{"ZRANGE", v.name(), "0", "-1", "WITHSCORES"}
	case list:
		return []string{"LRANGE", v.name(), "0", "-1"}
	case document:
		return []string{"JSON.GET", v.name()}
	}
	return []string{"GET", v.name()}
}

// allows reports whether read may get this reply between two times, in Unix milliseconds.
func (v value) allows(reply testkit.Reply, sent, answered int64) bool {
	expires := v.deadline != 0
	if reply.Nil || reply.Kind == testkit.Array && len(reply.Elems) == 0 {
		return !v.exists || expires && answered >= v.deadline
	}
	const staleness = 100 // how far the server's expiry clock may lag
	return v.exists && (!expires || sent <= v.deadline+staleness) && v.equals(reply)
}

func (v value) equals(reply testkit.Reply) bool {
	k, want := kindOf(v.key), v.parts()
	var got []string
	for _, element := range reply.Elems {
		got = append(got, element.Text)
	}
	switch k {
	case hash, sortedSet:
		numbered := make([]string, len(want))
		for pair := range slices.Chunk(got, 2) {
			if k == sortedSet {
				slices.Reverse(pair)
			}
			if i, err := strconv.Atoi(pair[0]); err == nil && 0 <= i && i < len(want) {
				numbered[i] = pair[len(pair)-1]
			}
		}
		return len(got) == 2*len(want) && slices.Equal(numbered, want)
	case set:
		slices.Sort(got)
		slices.Sort(want)
		return slices.Equal(got, want)
	case list:
		return slices.Equal(got, want)
	case document:
		return reply.Text == jsonArray(want)
	}
	return reply.Text == strings.Join(want, "")
}
