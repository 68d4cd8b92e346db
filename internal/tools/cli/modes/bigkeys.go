package modes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/remote"
)

// keyType says how to measure the keys of a type, and sums them up.
type keyType struct {
	name, command, unit  string // command is "" if the size is unknown
	keys, total, largest int64
	largestKey           string // quoted
}

// sizeScan finds the largest key of each type.
type sizeScan struct {
	keyScan
	types     []*keyType // in the order of the summary
	unknown   keyType    // template for types that are not listed
	options   []string   // extra arguments after the key, such as SAMPLES n
	nameBytes int64
}

func newSizeScan(sc *scope) *sizeScan {
	return &sizeScan{keyScan: keyScan{scope: sc}, unknown: keyType{unit: "?"}, types: []*keyType{
		{name: "list", command: "LLEN", unit: "items"},
		{name: "hash", command: "HLEN", unit: "fields"},
		{name: "stream", command: "XLEN", unit: "entries"},
		{name: "string", command: "STRLEN", unit: "bytes"},
		{name: "set", command: "SCARD", unit: "members"},
		{name: "zset", command: "ZCARD", unit: "members"},
	}}
}

// newerTypes are measured too, but appear in the summary only if the server has such keys.
var newerTypes = map[string]keyType{
	"array":    {command: "ARCOUNT", unit: "entries"},
	"pathhash": {command: "PHPATHCOUNT", unit: "paths"},
}

// BigKeys finds the keys with the most elements.
func BigKeys(s *session.Session, o Options) error {
	return inScope(s, func(sc *scope) error { return newSizeScan(sc).report(o) })
}

// MemKeys finds the keys that take the most memory.
func MemKeys(s *session.Session, o Options) error {
	return inScope(s, func(sc *scope) error { return newMemoryScan(sc, o).report(o) })
}

func newMemoryScan(sc *scope, o Options) *sizeScan {
	v := newSizeScan(sc)
	for _, t := range append(v.types, &v.unknown) {
		t.command, t.unit = "MEMORY USAGE", "bytes"
	}
	if o.MemKeysSamples != 0 {
		v.options = []string{"SAMPLES", strconv.FormatInt(o.MemKeysSamples, 10)}
	}
	return v
}

func (v *sizeScan) report(o Options) error {
	if err := v.run(o, "biggest", v.measureKeys); err != nil {
		return err
	}
	v.s.Printf("Total key length in bytes is %d (avg len %.2f)\n\n", v.nameBytes, ratio(v.nameBytes, v.sampled))
	for _, t := range v.types {
		if t.largest > 0 {
			v.s.Printf("Biggest %6s found '%s' has %d %s\n", t.name, t.largestKey, t.largest, t.unit)
		}
	}
	v.s.Printf("\n")
	for _, t := range v.types {
		v.s.Printf("%d %ss with %d %s (%05.2f%% of keys, avg size %.2f)\n",
			t.keys, t.name, t.total, t.unit, ratio(100*t.keys, v.sampled), ratio(t.total, t.keys))
	}
	return nil
}

// typeNamed returns the entry for a type, and adds one for a newer type or a module's.
func (v *sizeScan) typeNamed(name string) *keyType {
	for _, t := range v.types {
		if t.name == name {
			return t
		}
	}
	t := v.unknown
	if newer, ok := newerTypes[name]; ok && t.command == "" {
		t = newer
	}
	t.name = name
	v.types = append(v.types, &t)
	return &t
}

// measureKeys asks for the types of keys, and then for their sizes.
func (v *sizeScan) measureKeys(keys []string) error {
	names, err := askEach(v.s, len(keys), func(i int) []string { return []string{"TYPE", keys[i]} })
	if err != nil {
		return err
	}
	var measurable []string
	var types []*keyType
	for i, name := range names {
		if name.Err != nil {
			return fmt.Errorf("TYPE returned an error: %w", name.Err)
		}
		if name.Text == "none" { // deleted since the SCAN
			continue
		}
		if t := v.typeNamed(name.Text); t.command == "" {
			v.add(t, keys[i], 0)
		} else {
			measurable = append(measurable, keys[i])
			types = append(types, t)
		}
	}

	sizes, err := askEach(v.s, len(measurable), func(i int) []string {
		return slices.Concat(strings.Fields(types[i].command), []string{measurable[i]}, v.options)
	})
	for i, size := range sizes {
		if size.Err != nil && !remote.HasCode(size.Err, "WRONGTYPE") {
			return fmt.Errorf("%s returned an error: %w", types[i].command, size.Err)
		}
		if size.Kind != resp.Int {
			v.s.Logf("Warning:  %s on '%s' failed (may have changed type)", types[i].command, measurable[i])
		}
		v.add(types[i], measurable[i], size.Int())
	}
	return err
}

func (v *sizeScan) add(t *keyType, key string, size int64) {
	t.keys++
	t.total += size
	v.nameBytes += int64(len(key))
	if size > t.largest {
		t.largest = size
		t.largestKey = format.Quote(key)
		v.s.Printf("%sBiggest %-6s found so far '%s' with %d %s\n", v.progress, t.name, t.largestKey, size, t.unit)
	}
	v.countKey()
}
