package quorumtool

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/folder"
)

func (t tool) check(f *folder.Folder, _ []string) error {
	t.row("directory", "%s", f.Path)
	t.row("group", "%s", cmp.Or(f.Identity().Group, "unknown"))
	t.row("identity", "%016x", f.Identity().Member)
	t.row("term", "%d", f.State().Term)
	if f.HasData() {
		t.showLog(f)
		t.showShared(f)
	} else {
		t.row("snapshot", "none, so this directory has no usable data")
	}
	for _, path := range folder.Within(t.fs, f.Path) {
		t.row("set aside", "%s", path)
	}
	if f.Damage != nil {
		t.row("damage", "%v", f.Damage)
		t.out.Say("The lines above describe what can still be read.")
		return errDamaged
	}
	t.row("damage", "none")
	return nil
}

func (t tool) row(label, format string, args ...any) {
	value := fmt.Sprintf(format, args...)
	t.out.Result(strings.ReplaceAll(label, " ", "_"), value, "%-10s %s", label, value)
}

func (t tool) showLog(f *folder.Folder) {
	for _, m := range f.Meta.Members {
		t.row("member", "%s, %s", m.Addr, describeMember(m, quorum.ID(f.Identity().Member)))
	}
	t.row("layout", "%s", f.Meta.Layout)
	s := f.Snapshot()
	cut := folder.Place{Index: s.Index, Term: s.Term, Offset: s.Offset}
	t.row("snapshot", "%s, %d bytes", describePlace(cut), s.Size)
	t.row("committed", "%s", describePlace(f.Committed))
	t.row("last", "%s", describePlace(f.Last))
}

func describeMember(m quorum.Member, self quorum.ID) string {
	words := []string{"learner"}
	switch {
	case m.ID == 0:
		return "vacant"
	case m.Voter:
		words[0] = "voter"
	}
	if m.ID == self {
		words = append(words, "this one")
	}
	return strings.Join(words, ", ")
}

func describePlace(p folder.Place) string {
	return fmt.Sprintf("entry %d of term %d, offset %d", p.Index, p.Term, p.Offset)
}

// showShared shows no password, because the output may well end up in a ticket.
func (t tool) showShared(f *folder.Folder) {
	for _, name := range f.SharedSettings() {
		value := "(hidden)"
		if id, known := config.Lookup(name); known && id.Flags()&config.Sensitive == 0 {
			value = strconv.Quote(string(f.Meta.Shared.Settings[name]))
		}
		t.row("setting", "%s %s", name, value)
	}
	for _, name := range f.SharedUsers() {
		t.row("user", "%q", name)
	}
}
