package config

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Description is what CONFIG INFO says of a setting, under one of its names.
type Description struct {
	Name   string
	Type   string // bool, numeric, string, enum or special
	Flags  []string
	Alias  string   // the setting's other name, or ""
	Values []string // an enum's choices; read-only
	Range  []string // a number's minimum and maximum, in decimal
}

// flagNames are the flags that CONFIG INFO shows, in its order.
var flagNames = []struct {
	flag Flags
	name string
}{
	{Immutable, "immutable"}, {Sensitive, "sensitive"}, {Debug, "debug"}, {MultiArg, "multi-arg"}, {Hidden, "hidden"},
	{Protected, "protected"}, {DenyLoading, "deny-loading"}, {isAlias, "alias"}, {Volatile, "volatile"},
}

// isAlias marks the description of a setting under its older name. No row has it.
const isAlias = Renamed << 1

// Describe returns the description of the setting with this name, in any case, and whether there is one.
func Describe(name string) (d Description, ok bool) {
	id, ok := Lookup(name)
	if !ok {
		return d, false
	}
	r := &table[id]
	d = Description{Name: r.name, Alias: r.alias}
	flags := r.flags
	if !strings.EqualFold(name, r.name) {
		d.Name, d.Alias = r.alias, r.name
		flags |= isAlias
	}
	for _, f := range flagNames {
		if flags&f.flag != 0 {
			d.Flags = append(d.Flags, f.name)
		}
	}
	d.setKind(withoutSynonyms(r.kind))
	return d, true
}

func (d *Description) setKind(k kind) {
	switch k := k.(type) {
	case boolKind, boolOrKind:
		d.Type = "bool"
	case stringKind:
		d.Type = "string"
	case enumKind:
		d.Type, d.Values = "enum", k.names
	case numberKind:
		d.Type, d.Range = "numeric", []string{k.decimal(k.lo), k.decimal(k.hi)}
	case memoryKind:
		d.setKind(k.numberKind)
	default:
		d.Type = "special"
	}
}

func (k numberKind) decimal(n int64) string {
	if k.unsigned {
		return strconv.FormatUint(uint64(n), 10)
	}
	return strconv.FormatInt(n, 10)
}

// Domain says in words what a setting takes. typ is "boolean", "choice", "choices" (several at once), "integer",
// "octal", "size" (bytes, perhaps with a unit), "size or percentage", "string" or "words". values has the choices or
// the range, and is empty for the last two.
func (id ID) Domain() (typ, values string) {
	switch k := withoutSynonyms(table[id].kind).(type) {
	case boolKind:
		return "boolean", "yes, no"
	case boolOrKind:
		return "choice", "yes, no, " + k.word
	case enumKind:
		if k.flags {
			return "choices", strings.Join(k.names, ", ")
		}
		return "choice", strings.Join(k.names, ", ")
	case numberKind:
		return formNames[k.form], k.bounds()
	case memoryKind:
		return formNames[percentForm], k.bounds()
	}
	if table[id].has(MultiArg) {
		return "words", ""
	}
	return "string", ""
}

var formNames = [...]string{
	plainForm: "integer", sizeForm: "size", percentForm: "size or percentage", minusForm: "size", octalForm: "octal",
}

// bounds describes the allowed range in words. It omits an upper bound that is just the 64-bit limit.
func (k numberKind) bounds() string {
	if k.form == percentForm {
		k.lo = 0 // the negative numbers stand for percentages
	}
	switch {
	case k.form == octalForm:
		return fmt.Sprintf("%o to %o", k.lo, k.hi)
	case uint64(k.hi) >= math.MaxInt64:
		return k.decimal(k.lo) + " or more"
	}
	return k.decimal(k.lo) + " to " + k.decimal(k.hi)
}
