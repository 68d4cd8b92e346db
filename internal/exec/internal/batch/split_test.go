package batch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// decodeAll describes the commands of a stream that arrives step bytes at a time, and counts its batches.
func decodeAll(t *testing.T, stream []byte, step, goroutines int) (lines []string, batches int) {
	const limit = 16
	d := newDecoder(t)
	s := Splitter[int]{Goroutines: goroutines, Describe: func(c *Command) int { return c.End }}
	for from, to := 0, 0; ; {
		b, err := d.Next(stream[from:to], limit)
		switch {
		case err != nil:
			return append(lines, err.Error()), batches
		case len(b.Commands) == 0 && to == len(stream):
			return lines, batches
		case len(b.Commands) == 0:
			to = min(to+step, len(stream))
			continue
		}
		var ends []int
		if len(b.Commands) >= limit {
			b, ends = s.Extend(&d, b, stream[from:to])
		}
		if slices.ContainsFunc(b.Commands, func(c Command) bool { return c.Kind == GetAck }) != b.AckWanted {
			t.Errorf("AckWanted is %v at byte %d", b.AckWanted, from)
		}
		for start, unit := range Units(b.Commands) {
			for i, c := range unit {
				if ends != nil && ends[start+i] != c.End {
					t.Fatalf("the command that ends at %d has the description of %d", c.End, ends[start+i])
				}
				lines = append(lines, fmt.Sprintf("%s db%d to %d %v", c.Argv, c.DB, from+c.End, b.AllPartitions))
			}
		}
		from += b.Commands[len(b.Commands)-1].End
		batches++
	}
}

// The reference is the Decoder alone.
func TestPiecesGiveTheSameCommands(t *testing.T) {
	inValue := func(commands string) []byte {
		return testkit.AppendCommand(nil, "set", "k", "\r\n"+strings.TrimSuffix(string(encode(commands)), "\r\n"))
	}
	common := [][]byte{
		encode("set a 1"), encode("multi; set a 1; set b 2; exec"), inValue("set x y; set y z"),
		inValue("exec; select 1"), inValue("multi"), testkit.AppendCommand(nil, "set", "k", "\r\n*9999\r\n$"),
	}
	rare := [][]byte{
		encode("select 0"), encode("select 1"), encode("multi; select 1; exec"), encode("replconf getack *"),
		encode("flushall"), encode("multi;" + strings.Repeat("set a 1;", 1500) + "exec"), []byte("\n"),
	}
	endings := [][]byte{encode("ping"), encode("exec"), encode("nope"), encode("multi; multi")}
	for seed := range testkit.Cases(24, 500) {
		chance := rng.New(uint64(seed))
		pick := func(from [][]byte) []byte { return from[chance.Uint64()%uint64(len(from))] }
		var stream []byte
		for i := range 8000 {
			stream = append(stream, pick(common[:1+seed%len(common)])...)
			if chance.Uint64()%1000 == 0 {
				stream = append(stream, pick(rare)...)
			}
			if i == 6000 {
				stream = append(stream, pick(endings)...)
			}
		}
		step := len(stream)/(1+seed%5) + 1
		want, _ := decodeAll(t, stream, step, 1)
		if got, _ := decodeAll(t, stream, step, 2+seed%7); !slices.Equal(got, want) {
			t.Fatalf("seed %d: the pieces give %d commands, unlike the decoder's %d", seed, len(got), len(want))
		}
	}
}

func TestPiecesJoinWhereverTheyAreCut(t *testing.T) {
	for _, unit := range []string{"set a 1", "multi; set a 1; select 1; set b 2; exec"} {
		for extra := range 10 {
			stream := slices.Repeat(encode(unit), 3000/len(strings.Split(unit, ";"))+extra)
			if _, batches := decodeAll(t, stream, len(stream), 4); batches != 1 {
				t.Errorf("%s: %d batches, want 1", unit, batches)
			}
		}
	}
}
