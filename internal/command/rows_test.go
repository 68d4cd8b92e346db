package command

import (
	"reflect"
	"slices"
	"testing"
)

func TestCompleteDerivesTheArity(t *testing.T) {
	for _, c := range []struct {
		row  Spec
		want int
	}{
		{Spec{Name: "c"}, 1},
		{Spec{Name: "c", Syntax: "key:key NX"}, 3},
		{Spec{Name: "c", Syntax: "key:key [a b]"}, -2},
		{Spec{Name: "c", Syntax: "(key:key value) ..."}, -3},
		{Spec{Name: "c", Syntax: "(BY a | AT b)"}, 3},
		{Spec{Name: "c", Syntax: "MAX=n:int IF=mode:(NX | XX)"}, 5},
		{Spec{Name: "c|sub", Syntax: "key:key [path]"}, -3},
		{Spec{Name: "c", Syntax: "key:key", Arity: -2}, -2},
	} {
		Complete("module", []*Spec{&c.row})
		if c.row.Arity != c.want {
			t.Errorf("%s %s has the arity %d, want %d", c.row.Name, c.row.Syntax, c.row.Arity, c.want)
		}
	}
}

// The flags and categories are those that Valkey's COMMAND INFO gives for these commands.
func TestCompleteDerivesCategories(t *testing.T) {
	for _, c := range []struct {
		row  Spec
		want Category
	}{
		{Spec{Name: "get", Flags: ReadOnly | Fast, Categories: CatString}, CatRead | CatString | CatFast},
		{Spec{Name: "blpop", Flags: Write | Blocking, Categories: CatList}, CatWrite | CatList | CatSlow | CatBlocking},
		{Spec{Name: "save", Flags: Admin}, CatAdmin | CatSlow | CatDangerous},
		{Spec{Name: "publish", Flags: PubSub | Fast}, CatPubSub | CatFast},
		{Spec{Name: "eval_ro", Flags: ReadOnly, Categories: CatScripting}, CatSlow | CatScripting},
	} {
		Complete("generic", []*Spec{&c.row})
		if c.row.Categories != c.want {
			t.Errorf("%s has the categories %b, want %b", c.row.Name, c.row.Categories, c.want)
		}
	}
}

func TestSubcommandsAreCompletedAndNamed(t *testing.T) {
	sub := &Spec{Name: "a|sub", Flags: Write, Syntax: "value"}
	rows := []*Spec{{Name: "a", Arity: -2, Sub: []*Spec{sub}}, {Name: "b"}}
	Complete("module", rows)

	if sub.Group != "module" || sub.Categories != CatWrite|CatSlow || sub.Arity != 3 {
		t.Errorf("subcommand = %+v, want group module, @write @slow and arity 3", sub)
	}
	if got := Names(rows); !slices.Equal(got, []string{"a", "a|sub", "b"}) {
		t.Errorf("Names = %q, want [a a|sub b]", got)
	}
}

func TestOnFirstKey(t *testing.T) {
	rows := OnFirstKey(&Spec{Flags: ReadOnly}, &Spec{Flags: Write})
	for i, flags := range []KeyFlag{KeyRO | KeyAccess, KeyRW | KeyUpdate} {
		want := []KeySpec{{Flags: flags, Search: SearchIndex, Pos: 1, Find: FindRange, Last: 0, Step: 1}}
		if !reflect.DeepEqual(rows[i].Keys, want) {
			t.Errorf("keys of row %d = %+v, want %+v", i, rows[i].Keys, want)
		}
	}
}
