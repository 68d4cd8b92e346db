package slots

import (
	"fmt"
	"math"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
)

// filter extracts the commands for a set of slots from the feed. It drops MULTI and EXEC, because the target hides the
// imported keys until the migration is complete.
type filter struct {
	strict bool // a write without keys is an error
	table  *command.Table
	slots  *hashslot.SlotSet
	db     int // database selected in the feed
	sentDB int // database selected at the target, or unknownDB

	parser resp.Parser
	rest   []byte // incomplete command left over from the previous input
	argv   [][]byte
	keys   command.KeyFinder
}

const unknownDB = -1

// appendFiltered parses in, the next bytes of the feed, and appends the commands for f.slots to out. in may end in
// mid-command.
func (f *filter) appendFiltered(out, in []byte) (_ []byte, err error) {
	inRest := len(f.rest) > 0 // while true, in aliases all of f.rest and need not be copied again
	if inRest {
		f.rest = append(f.rest, in...)
		in = f.rest
	}
	for len(in) > 0 {
		var n int
		f.argv, n, err = f.parser.Next(in, f.argv[:0], resp.Limits{MaxBulk: math.MaxInt})
		if n == 0 || err != nil {
			break
		}
		out, err = f.appendIfWanted(out, in[:n])
		if err != nil {
			break
		}
		in = in[n:]
		inRest = false
	}
	if !inRest {
		f.rest = append([]byte(nil), in...)
	}
	return out, err
}

// appendIfWanted appends text, the RESP encoding of f.argv, to out if the command's keys are in f.slots.
func (f *filter) appendIfWanted(out, text []byte) ([]byte, error) {
	spec, err := command.Resolve(f.table.LookupReplayed(f.argv[0]), f.argv)
	if err != nil {
		return out, fmt.Errorf("the command %.64q is not valid", f.argv[0])
	}
	if spec.Name == "select" {
		db, _ := num.ParseInt(f.argv[1])
		f.db = int(db)
	}

	keys := f.keys.Find(spec, f.argv)
	wanted := 0
	for _, k := range keys {
		if f.slots.Has(k.Slot()) {
			wanted++
		}
	}
	switch {
	case f.strict && len(keys) == 0 && spec.Is(command.Write):
		return out, fmt.Errorf("%s has run on the source", strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " ")))
	case wanted == 0:
		return out, nil
	case wanted < len(keys):
		return out, fmt.Errorf("%s also has keys in other slots", spec.Name)
	case f.sentDB != f.db:
		out = feed.AppendSelect(out, f.db)
		f.sentDB = f.db
	}
	return append(out, text...), nil
}
