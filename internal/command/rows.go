package command

import "cmp"

// Complete fills in what rows, and those of their subcommands, may leave out: the group, the categories that follow
// from the flags, and the arguments and the arity that follow from Syntax.
func Complete(group Group, rows []*Spec) {
	for _, s := range rows {
		s.Group = group
		s.Categories |= implied(s)
		if s.Args == nil {
			args, arity := parseSyntax(s.Syntax)
			s.Args = args
			s.Arity = cmp.Or(s.Arity, arity)
		}
		Complete(group, s.Sub)
	}
}

// OnFirstKey gives each row one key, as its first argument, and returns the rows. Readers need read access to the
// key, and writers need write access.
func OnFirstKey(rows ...*Spec) []*Spec {
	for _, s := range rows {
		flags := KeyRO | KeyAccess
		if s.Is(Write) {
			flags = KeyRW | KeyUpdate
		}
		s.Keys = []KeySpec{{Flags: flags, Search: SearchIndex, Pos: 1, Find: FindRange, Step: 1}}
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

// implied are the categories that s has because of its flags. A script that
// promises not to write isn't a read: what it reads, its own rows say.
func implied(s *Spec) Category {
	cats := CatSlow
	if s.Is(Fast) {
		cats = CatFast
	}
	if s.Is(ReadOnly) && s.Categories&CatScripting == 0 {
		cats |= CatRead
	}
	for _, rule := range impliedByFlag {
		if s.Is(rule.flag) {
			cats |= rule.cats
		}
	}
	return cats
}

var impliedByFlag = []struct {
	flag Flag
	cats Category
}{
	{Write, CatWrite},
	{Admin, CatAdmin | CatDangerous},
	{PubSub, CatPubSub},
	{Blocking, CatBlocking},
}
