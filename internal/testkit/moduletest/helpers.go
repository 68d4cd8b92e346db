package moduletest

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// Converse sends commands that semicolons or line ends separate. A command may be followed by " => " and the beginning
// of its reply, as [testkit.Show] prints it. The other commands must succeed.
func Converse(t testing.TB, c *testkit.Client, commands string) {
	t.Helper()
	isSeparator := func(r rune) bool { return r == ';' || r == '\n' }
	for line := range strings.FieldsFuncSeq(commands, isSeparator) {
		command, want, _ := strings.Cut(line, " => ")
		reply := c.Do(strings.Fields(command)...)
		got := testkit.Show(reply)
		if !strings.HasPrefix(got, want) || want == "" && reply.IsError() {
			t.Fatalf("%.200s: got %.200s, want prefix %q (if empty, no error)", command, got, want)
		}
	}
}

// AwaitInfo waits until INFO contains text.
func AwaitInfo(t testing.TB, c *testkit.Client, text string) {
	t.Helper()
	testkit.Eventually(t, text, func() bool { return strings.Contains(c.Do("INFO").Text, text) })
}

// Replicate makes replica a replica of primary, and waits for the end of the full sync.
func Replicate(t testing.TB, primary, replica *testkit.Server) {
	t.Helper()
	replica.Do("REPLICAOF", primary.Host, strconv.Itoa(primary.Port))
	AwaitInfo(t, replica.Dial(t), "master_link_status:up")
}

// AwaitLastWrite waits until the replica has all that the primary has written. It fails the test if that takes a second
// full sync, which would hide a command that the replica could not apply.
func AwaitLastWrite(t testing.TB, primary, replica *testkit.Server) {
	t.Helper()
	c := primary.Dial(t)
	c.MustDo("SET", "end", "1")
	testkit.Eventually(t, "the last write to arrive", func() bool {
		if syncs := c.Info("sync_full"); syncs != "1" {
			t.Fatalf("sync_full = %s, want 1", syncs)
		}
		return replica.Do("GET", "end").Text == "1"
	})
}

// Field returns the value of a name in a map, or in the flat array that RESP2 has for one. A missing name gives the
// zero Reply.
func Field(r testkit.Reply, name string) testkit.Reply {
	value, _ := r.Get(name)
	return value
}

// Counting repeats a format with the numbers from 0 to n-1.
func Counting(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// JSONArray returns a JSON array that holds element n times. n must be positive.
func JSONArray(element string, n int) string {
	return "[" + strings.Repeat(element+",", n-1) + element + "]"
}

// JSONString returns a JSON string of size letters.
func JSONString(size int) string { return `"` + strings.Repeat("x", size) + `"` }

// Protobuf encodes a message of Protocol Buffers from pairs of a field's number and its value. That is an int, a
// float32, a float64, or a string, which may be another message.
func Protobuf(fields ...any) string {
	const varint, fixed64, bytes, fixed32 = 0, 1, 2, 5
	var b []byte
	for i := 0; i < len(fields); i += 2 {
		tagged := func(wireType int) []byte { return binary.AppendUvarint(b, uint64(fields[i].(int)<<3|wireType)) }
		switch v := fields[i+1].(type) {
		case int:
			b = binary.AppendUvarint(tagged(varint), uint64(v))
		case float32:
			b = binary.LittleEndian.AppendUint32(tagged(fixed32), math.Float32bits(v))
		case float64:
			b = binary.LittleEndian.AppendUint64(tagged(fixed64), math.Float64bits(v))
		default:
			b = append(binary.AppendUvarint(tagged(bytes), uint64(len(v.(string)))), v.(string)...)
		}
	}
	return string(b)
}
