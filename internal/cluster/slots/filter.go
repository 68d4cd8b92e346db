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

// filter picks the commands for some slots out of the feed. It drops MULTI and EXEC, because the
// target shows all or nothing anyway.
type filter struct {
	strict bool // see StreamOptions.Strict
	table  *command.Table
	slots  *hashslot.SlotSet
	db     int // selected in the feed
	sentDB int // selected at the target, or unknownDB

	parser resp.Parser
	rest   []byte // the beginning of a command
	argv   [][]byte
	keys   command.KeyFinder
}

const unknownDB = -1

// pass takes the next bytes of the feed, which may end anywhere, and appends the wanted commands to out.
func (f *filter) pass(out, in []byte) (_ []byte, err error) {
	inRest := len(f.rest) > 0 // then in is all of f.rest, which need not be copied again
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

// appendIfWanted looks at the command in f.argv, whose bytes are text.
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
