package command

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"sigrun/internal/net/resp"
)

// Table finds commands by name. It never changes after it was built.
type Table struct {
	slots   []slot // open-addressing hash table; the length is a power of two
	names   map[string]*Spec
	renamed []*Spec // commands that Rename has renamed or disabled
	all     []*Spec // commands and subcommands, indexed by Spec.ID
	top     []*Spec // top-level commands, sorted by name
	modules []*ModuleInfo
}

type slot struct {
	head uint64 // first eight bytes of the name, in lower case
	rest string // remaining bytes of the name
	size int
	spec *Spec
}

// NewTable builds a table from copies of the rows that have a handler. handlers is keyed by full name, such as "get" or
// "config|set". A command without a handler is kept if one of its subcommands has one. NewTable fails if a handler has
// no row.
func NewTable(rows []*Spec, handlers map[string]Handler) (*Table, error) {
	t := &Table{names: map[string]*Spec{}}
	used := map[string]bool{}
	for _, row := range rows {
		s := t.adopt(row, nil, handlers, used)
		if s != nil {
			t.top = append(t.top, s)
			t.names[s.Name] = s
		}
	}
	for name := range handlers {
		if !used[name] {
			return nil, fmt.Errorf("command: the handler of %q has no row", name)
		}
	}
	sort.Slice(t.top, func(i, j int) bool { return t.top[i].Name < t.top[j].Name })
	for _, s := range t.top {
		t.number(s)
		if s.Module != nil && !slices.Contains(t.modules, s.Module) {
			t.modules = append(t.modules, s.Module)
		}
	}
	t.index()
	return t, nil
}

// adopt copies row and its subcommands, and attaches their handlers. It returns nil if none of them has a handler.
func (t *Table) adopt(row, parent *Spec, handlers map[string]Handler, used map[string]bool) *Spec {
	s := *row
	s.parent = parent
	s.Sub = nil
	if h := handlers[s.Name]; h != nil {
		s.Run = h
		if s.Any(Module | Budgeted) {
			s.Run = budgeted(h)
		}
		used[s.Name] = true
	}
	for _, r := range row.Sub {
		if sub := t.adopt(r, &s, handlers, used); sub != nil {
			s.Sub = append(s.Sub, sub)
		}
	}
	if s.Run == nil && len(s.Sub) == 0 {
		return nil
	}
	s.simple = simpleOf(s.Keys)
	s.brief = briefOf(&s)
	if s.Parts == nil {
		s.Parts = partsOf(&s)
	}
	return &s
}

// briefWords is the largest argument count for which Spec.Brief can be true. Even a fast command is slow with a million
// arguments.
const briefWords = 16

// briefOf returns the largest argument count for which a call of s counts as fast, or 0 if none does. A command with a
// count argument, such as LPOP, is fast only in its shortest form.
func briefOf(s *Spec) int {
	switch {
	case !s.Any(Fast | ConstantTime):
		return 0
	case hasCount(s.Arguments()):
		return max(s.Arity, -s.Arity)
	}
	return briefWords
}

func hasCount(args []Arg) bool {
	return slices.ContainsFunc(args, func(a Arg) bool { return a.Name == "count" || hasCount(a.Sub) })
}

func (t *Table) number(s *Spec) {
	s.id = len(t.all)
	t.all = append(t.all, s)
	for _, sub := range s.Sub {
		t.number(sub)
	}
}

func (t *Table) index() {
	n := 16
	for n < 4*len(t.names) {
		n *= 2
	}
	t.slots = make([]slot, n)
	for name, s := range t.names {
		head, rest := split([]byte(name))
		i := t.start(head)
		for t.slots[i].spec != nil {
			i = (i + 1) & (n - 1)
		}
		t.slots[i] = slot{head, string(rest), len(name), s}
	}
}

// Rename renames the command old to name, or disables it if name is empty. Call it only before the server starts. It
// reports whether old existed and whether name was unused.
func (t *Table) Rename(old, name string) (found, free bool) {
	s := t.names[old]
	if s == nil {
		return false, true
	}
	if name != "" && t.names[name] != nil {
		return true, false
	}
	delete(t.names, old)
	t.renamed = append(t.renamed, s)
	if name != "" {
		t.names[name] = s
	} else {
		t.top = slices.DeleteFunc(t.top, func(o *Spec) bool { return o == s })
	}
	t.index()
	return true, true
}

func (t *Table) start(head uint64) int {
	return int(head * 0x9e3779b97f4a7c15 >> 40 & uint64(len(t.slots)-1))
}

// split returns the first eight bytes of name, in lower case and padded with zeros, and the remaining bytes unchanged.
func split(name []byte) (head uint64, rest []byte) {
	if len(name) >= 8 {
		return lower(binary.LittleEndian.Uint64(name)), name[8:]
	}
	for i, c := range name { // copying to an array and loading a uint64 would stall the CPU
		head |= uint64(c) << (8 * i % 64)
	}
	return lower(head), nil
}

// lower converts eight ASCII bytes to lower case at once. The first sum sets a byte's high bit if the byte is >= 'A',
// and the second if it is > 'Z'.
func lower(w uint64) uint64 {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	low := w &^ highs
	upper := (low + (0x80-'A')*ones) &^ (low + (0x7f-'Z')*ones) &^ w & highs
	return w | upper>>2
}

// Lookup returns the command with the given name, ignoring case, or nil.
func (t *Table) Lookup(name []byte) *Spec {
	head, rest := split(name)
	for i := t.start(head); ; i = (i + 1) & (len(t.slots) - 1) {
		s := &t.slots[i]
		if s.spec == nil {
			return nil
		}
		if s.head == head && s.size == len(name) && foldsTo(rest, s.rest) {
			return s.spec
		}
	}
}

// LookupReplayed finds a command that comes from a primary or an AOF. Unlike Lookup, it also accepts the original names
// of renamed and disabled commands.
func (t *Table) LookupReplayed(name []byte) *Spec {
	if s := t.Lookup(name); s != nil {
		return s
	}
	for _, s := range t.renamed {
		if foldsTo(name, s.Name) {
			return s
		}
	}
	return nil
}

// foldsTo reports whether b in lower case is s.
func foldsTo(b []byte, s string) bool {
	if len(b) != len(s) {
		return false
	}
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != s[i] {
			return false
		}
	}
	return true
}

// Is reports whether word equals w, ignoring case. w must be in lower case.
func Is(word []byte, w string) bool { return foldsTo(word, w) }

// LookupSub returns the subcommand of s with the given name, ignoring case, or nil.
func (s *Spec) LookupSub(name []byte) *Spec {
	for _, sub := range s.Sub {
		if sub.hasSubName(name) {
			return sub
		}
	}
	return nil
}

// hasSubName reports whether name is s.SubName, ignoring case. It runs for each request, so it avoids a search.
func (s *Spec) hasSubName(name []byte) bool {
	bar := len(s.Name) - len(name) - 1
	return bar >= 0 && s.Name[bar] == '|' && foldsTo(name, s.Name[bar+1:])
}

// Find returns the command or subcommand with a full name such as "config|get", ignoring case, or nil.
func (t *Table) Find(name []byte) *Spec {
	for i, c := range name {
		if c == '|' {
			if s := t.Lookup(name[:i]); s != nil {
				return s.LookupSub(name[i+1:])
			}
			return nil
		}
	}
	return t.Lookup(name)
}

// Commands returns the top-level commands, sorted by name. The caller must not change the slice.
func (t *Table) Commands() []*Spec { return t.top }

// Len is the number of commands and subcommands; ids are below it.
func (t *Table) Len() int { return len(t.all) }

// ByID is the command or subcommand with that id.
func (t *Table) ByID(id int) *Spec { return t.all[id] }

// ModuleInfo names a set of built-in commands that other servers get from a module.
// Clients look for the name and the version before they use the commands.
type ModuleInfo struct {
	Name    string
	Version int // major*10000 + minor*100 + patch
}

// Modules returns the modules that have a command in t. The caller must not change the slice.
func (t *Table) Modules() []*ModuleInfo { return t.modules }

// WriteModules writes the reply of MODULE LIST, which is also a part of HELLO's.
func (t *Table) WriteModules(w *resp.Writer) {
	w.Array(len(t.modules))
	for _, m := range t.modules {
		w.Map(4)
		w.BulkString("name")
		w.BulkString(m.Name)
		w.BulkString("ver")
		w.Int(int64(m.Version))
		w.BulkString("path")
		w.BulkString("")
		w.BulkString("args")
		w.Array(0)
	}
}
