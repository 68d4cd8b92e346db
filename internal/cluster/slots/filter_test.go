package slots

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func encode(commands string) (wire []byte) {
	for line := range strings.SplitSeq(commands, ";") {
		wire = resp.AppendCommand(wire, strings.Fields(line)...)
	}
	return wire
}

func TestFilter(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1, Slotted: true})
	testkit.NoError(t, err)
	defer ks.Close()
	handlers := map[string]command.Handler{}
	for _, name := range strings.Fields("set del select multi exec ping") {
		handlers[name] = func(*command.Ctx) error { return nil }
	}
	table, err := command.NewTable(catalog.Specs(), handlers)
	testkit.NoError(t, err)
	var slots hashslot.SlotSet
	slots.Add(hashslot.Slot([]byte("b")))

	in := encode("SET b 1; PING; MULTI; SELECT 1; SET a b; SELECT 2; DEL b {b}c; EXEC; SELECT 1; SELECT 2; SET b 2")
	want := encode("SELECT 0; SET b 1; SELECT 2; DEL b {b}c; SET b 2")
	for size := 1; size <= len(in); size++ {
		f := filter{table: table, slots: &slots, sentDB: unknownDB}
		var got []byte
		for chunk := range slices.Chunk(slices.Clone(in), size) {
			out, err := f.appendFiltered(nil, chunk)
			testkit.NoError(t, err)
			clear(chunk) // the feed reuses its buffers
			got = append(got, out...)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("in chunks of %d bytes: got %q, want %q", size, got, want)
		}
		if _, err := f.appendFiltered(nil, encode("DEL a b")); err == nil {
			t.Fatal("the filter accepted a command with keys both inside and outside its slots")
		}
	}
}
