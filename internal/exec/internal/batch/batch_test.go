package batch

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/testkit"
)

func newDecoder(t *testing.T) Decoder {
	handlers := map[string]command.Handler{}
	for name := range strings.FieldsSeq("set flushall multi exec discard select ping") {
		handlers[name] = func(*command.Ctx) error { return nil }
	}
	table, err := command.NewTable(catalog.Specs(), handlers)
	testkit.NoError(t, err)
	return Decoder{Table: table, Databases: 2}
}

func encode(commands string) (b []byte) {
	for line := range strings.SplitSeq(commands, ";") {
		b = testkit.AppendCommand(b, strings.Fields(line)...)
	}
	return b
}

// units describes the units of a stream that arrives step bytes at a time.
func units(d Decoder, stream []byte, step, limit int) (text string, err error) {
	for from, to := 0, 0; ; {
		b, err := d.Next(stream[from:to], limit)
		for rest := b.Commands; len(rest) > 0; rest = rest[UnitLen(rest):] {
			n := UnitLen(rest)
			text += fmt.Sprintf("%s*%d db%d %v;", rest[0].Argv[0], n, rest[n-1].DB, b.AllPartitions)
		}
		switch {
		case len(b.Commands) > 0:
			from += b.Commands[len(b.Commands)-1].End
		case err != nil || to == len(stream):
			return text, err
		default:
			to = min(to+step, len(stream))
		}
	}
}

func TestUnitsHoweverTheyArrive(t *testing.T) {
	stream := append(encode("set a 1; MULTI; select 1; set b 2; EXEC; flushall"), '\n')
	stream = append(stream, encode("multi; set a 1; flushall; exec; replconf getack *; select 0; multi; select 1")...)
	const want = "set*1 db0 false;MULTI*4 db1 false;flushall*1 db1 true;multi*4 db1 true;replconf*1 db1 " +
		"false;select*1 db0 false;"
	d := newDecoder(t)
	for step := 1; step <= len(stream); step++ {
		for _, limit := range []int{1, 2, 100} {
			if got, err := units(d, stream, step, limit); got != want || err != nil {
				t.Fatalf("steps of %d, limit %d: got %s, %v; want %s", step, limit, got, err, want)
			}
		}
	}
}

func TestErrorFollowsTheGoodUnits(t *testing.T) {
	d := newDecoder(t)
	bad := [][]byte{[]byte("set a 1\r\n"), []byte("*1\r\n:1\r\n"), []byte("*0\r\n")}
	for _, commands := range []string{
		"nope", "set a", "select 2", "select x", "exec", "multi; multi; exec", "multi; discard", "multi; set a 1; nope",
	} {
		bad = append(bad, encode(commands))
	}
	for _, b := range bad {
		for _, step := range []int{1, 1000} {
			if got, err := units(d, append(encode("ping"), b...), step, 100); got != "ping*1 db0 false;" || err == nil {
				t.Errorf("%q in steps of %d: got %s, %v; want the PING and then an error", b, step, got, err)
			}
		}
	}
}

// The test overwrites the bytes that the decoder has scanned, so scanning them again would fail.
func TestOpenTransactionIsScannedOnce(t *testing.T) {
	d, input := newDecoder(t), encode("multi")
	for range 5 {
		_, err := d.Next(input, 100)
		testkit.NoError(t, err)
		clear(input)
		input = append(input, encode("set a 1")...)
	}
}
