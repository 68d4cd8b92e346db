package command

import "strings"

// Complete fills in the fields that command specs, including those of subcommands, may omit:
//
//   - the group;
//   - the ACL categories that follow from the flags;
//   - the arity, which follows from Syntax (see notation.go).
//
// It must be called before the rows go into a table.
func Complete(group Group, rows []*Spec) {
	for _, s := range rows {
		s.Group = group
		s.Categories |= impliedCategories(s)
		if s.Arity == 0 {
			s.Arity = impliedArity(s)
		}
		Complete(group, s.Sub)
	}
}

// impliedArity returns the arity that s has because of its syntax.
func impliedArity(s *Spec) int {
	nameWords := 1 + strings.Count(s.Name, "|")
	least := nameWords + minWords(Arg{Type: ArgBlock, Sub: s.Arguments()})
	if strings.Contains(s.Syntax, "[") || strings.Contains(s.Syntax, "...") {
		return -least
	}
	return least
}

// KeyAt returns the key specifications of a command whose only key is argument number pos.
func KeyAt(pos int, flags KeyFlag) []KeySpec {
	return []KeySpec{{Flags: flags, Search: SearchIndex, Pos: pos, Find: FindRange, Step: 1}}
}

// OnFirstKey gives each row one key, as its first argument, and returns the rows. Readers need read access to the
// key, and writers need write access.
func OnFirstKey(rows ...*Spec) []*Spec {
	for _, s := range rows {
		flags := KeyRO | KeyAccess
		if s.Is(Write) {
			flags = KeyRW | KeyUpdate
		}
		s.Keys = KeyAt(1, flags)
	}
	return rows
}

// Names returns the names of rows and of their subcommands.
func Names(rows []*Spec) []string {
	var names []string
	for _, s := range rows {
		names = append(names, s.Name)
		names = append(names, Names(s.Sub)...)
	}
	return names
}

// impliedCategories returns the categories that s has because of its flags.
func impliedCategories(s *Spec) Category {
	cats := CatSlow
	if s.Is(Fast) {
		cats = CatFast
	}
	// EVAL_RO and its like are not in @read. The commands that the script calls are checked one by one.
	if s.Is(ReadOnly) && s.Categories&CatScripting == 0 {
		cats |= CatRead
	}
	for _, rule := range categoriesByFlag {
		if s.Is(rule.flag) {
			cats |= rule.cats
		}
	}
	return cats
}

var categoriesByFlag = []struct {
	flag Flag
	cats Category
}{
	{Write, CatWrite},
	{Admin, CatAdmin | CatDangerous},
	{PubSub, CatPubSub},
	{Blocking, CatBlocking},
}
