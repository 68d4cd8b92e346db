package config

import (
	"strconv"
	"strings"
)

// Description is what CONFIG INFO says of a setting, under one of its names.
type Description struct {
	Name   string
	Type   string // bool, numeric, string, enum or special
	Flags  []string
	Alias  string   // the setting's other name, or ""
	Values []string // of an enum; the caller must not change them
	Range  []string // of a number: the least and the greatest, in decimal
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
const isAlias = Local << 1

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
	case boolKind:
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
