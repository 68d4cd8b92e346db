package catalog_test

import (
	"math/bits"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
)

// TestKeySpecs: a key's flags make sense together and with those of its
// command.
func TestKeySpecs(t *testing.T) {
	const (
		kinds   = command.KeyRO | command.KeyRW | command.KeyOW | command.KeyRM
		changes = command.KeyUpdate | command.KeyInsert | command.KeyDelete
	)
	eachRow(t, func(t *testing.T, s *command.Spec) {
		for i := range s.Keys {
			k := &s.Keys[i]
			switch kind := k.Flags & kinds; {
			case k.Flags&command.KeyNotKey != 0:
				if kind != 0 {
					t.Errorf("key spec %d: not_key is combined with RO, RW, OW or RM", i)
				}
			case bits.OnesCount16(uint16(kind)) != 1:
				t.Errorf("key spec %d: flags = %b, want exactly one of RO, RW, OW and RM", i, k.Flags)
			case kind == command.KeyRO && k.Flags&changes != 0:
				t.Errorf("key spec %d: RO is combined with a flag that changes the key", i)
			case s.Is(command.ReadOnly) && kind != command.KeyRO && s.Name != "pfcount":
				t.Errorf("key spec %d: written by a command that only reads", i)
			}
		}
		movable := false
		for i := range s.Keys {
			k := &s.Keys[i]
			movable = movable || k.Search != command.SearchIndex || k.Find != command.FindRange
		}
		if movable != s.Is(command.MovableKeys) {
			t.Errorf("MovableKeys = %v, want %v as the key specs imply", s.Is(command.MovableKeys), movable)
		}
	})
}

// TestSimpleKeys checks that the shortcut for keys in one range finds the same keys as the key specs do.
func TestSimpleKeys(t *testing.T) {
	eachRow(t, func(t *testing.T, row *command.Spec) {
		// Only a table prepares the shortcut.
		rows := []*command.Spec{{Name: "probe", Arity: row.Arity, Keys: row.Keys, GetKeys: row.GetKeys}}
		handlers := map[string]command.Handler{"probe": func(*command.Ctx) error { return nil }}
		table, err := command.NewTable(rows, handlers)
		if err != nil {
			t.Fatal(err)
		}
		s, argv := table.Find([]byte("probe")), [][]byte{[]byte(row.Name)}
		for _, arg := range strings.Fields("a b c d e f g h i") {
			argv = append(argv, []byte(arg))
			keys, simple := s.AppendSimpleKeys(nil, argv)
			if !simple || !s.ArityOK(len(argv)) {
				continue
			}
			var got, want []string
			for _, k := range keys {
				got = append(got, string(k.B))
			}
			positions, _ := s.AppendKeys(argv, nil)
			for _, p := range positions {
				want = append(want, string(argv[p.Index]))
			}
			if !slices.Equal(got, want) {
				t.Errorf("%q has the keys %q, want %q", argv, got, want)
			}
		}
	})
}

// optionalKeys lists the commands whose last key spec is optional.
var optionalKeys = map[string]bool{"pfmerge": true, "sunsubscribe": true}

// TestKeysInArity checks that the shortest valid call includes every key position, except for optional keys.
func TestKeysInArity(t *testing.T) {
	eachRow(t, func(t *testing.T, s *command.Spec) {
		for i := range s.Keys {
			k := &s.Keys[i]
			if k.Search != command.SearchIndex {
				continue
			}
			last := k.Pos
			switch {
			case k.Find == command.FindKeyNum:
				last += k.NumIdx
			case k.Last > 0:
				last += k.Last
			}
			optional := optionalKeys[s.Name] && i == len(s.Keys)-1
			if (last >= shortest(s)) != optional {
				t.Errorf("key spec %d reaches argument %d of %d, want out of range: %t", i, last, shortest(s), optional)
			}
			if k.Find == command.FindRange && s.Arity > 0 && k.Last < 0 {
				t.Errorf("key spec %d runs to the end of a line of fixed length", i)
			}
		}
	})
}

func shortest(s *command.Spec) int { return max(s.Arity, -s.Arity) }

// TestArguments: the tree of arguments is well formed.
func TestArguments(t *testing.T) {
	eachRow(t, func(t *testing.T, s *command.Spec) {
		if len(s.Sub) > 0 && len(s.Arguments()) > 0 && s.Name != "hotkeys" {
			t.Error("has subcommands and arguments")
		}
		var walk func(list []command.Arg)
		walk = func(list []command.Arg) {
			for i := range list {
				a := &list[i]
				checkArg(t, s, a)
				walk(a.Sub)
			}
		}
		walk(s.Arguments())
	})
}

func checkArg(t *testing.T, s *command.Spec, a *command.Arg) {
	t.Helper()
	nested := a.Type == command.ArgOneOf || a.Type == command.ArgBlock
	if nested != (len(a.Sub) > 0) {
		t.Errorf("%s: %s with %d parts, want parts exactly for oneof and block", a.Name, a.Type, len(a.Sub))
	}
	if a.Type == command.ArgKey && a.KeySpec == 0 || a.KeySpec > len(s.Keys) {
		t.Errorf("%s: KeySpec = %d, want 1 to %d", a.Name, a.KeySpec, len(s.Keys))
	}
	if a.Flags&command.MultipleToken != 0 && (a.Flags&command.Multiple == 0 || a.Token == "") {
		t.Errorf("%s: MultipleToken is set without Multiple or without a token", a.Name)
	}
	if a.Name == "" || strings.ToLower(a.Name) != a.Name {
		t.Errorf("argument name = %q, want a non-empty name in lower case", a.Name)
	}
}

// oddArity maps the commands whose arity disagrees with their documented arguments, as it does upstream, to the
// reasons.
var oddArity = map[string]string{
	"client|kill":               "each filter is optional, but one there must be",
	"cluster|migrateslots":      "the handler counts",
	"cluster|syncslots":         "its arguments aren't told",
	"debug":                     "its arguments aren't told",
	"geosearch":                 "only a polygon does without the point, so the point is optional",
	"geosearchstore":            "as geosearch",
	"hotkeys|start":             "the handler says what is missing",
	"psync":                     "more arguments are for failover, and not told",
	"quit":                      "takes whatever it is given",
	"replconf":                  "its arguments aren't told",
	"sentinel|simulate-failure": "the mode is optional, but must be there",
	"cms.initbydim":             "the handler refuses CELL_SIZE by its name",
	"cms.initbyprob":            "as cms.initbydim",
	"ts.mrange":                 "the handler says what is missing",
	"ts.mrevrange":              "as ts.mrange",
}

// TestArity: the arity is the least number of words that the arguments need,
// and negative if there can be more.
func TestArity(t *testing.T) {
	eachRow(t, func(t *testing.T, s *command.Spec) {
		if len(s.Sub) > 0 {
			if s.Arity != -2 && s.Name != "command" && s.Name != "hotkeys" {
				t.Errorf("arity = %d, want -2 for a command with subcommands", s.Arity)
			}
			return
		}
		least, open := words(s.Arguments())
		least += 1 + strings.Count(s.Name, "|")
		same := least == shortest(s) && open == (s.Arity < 0)
		if _, odd := oddArity[s.Name]; odd == same {
			t.Errorf("arity %d, syntax of %d words (variadic: %v); want agreement: %t", s.Arity, least, open, !odd)
		}
	})
}

// words returns the minimum number of words in args, and whether more are allowed.
func words(args []command.Arg) (least int, open bool) {
	for i := range args {
		a := &args[i]
		n, o := argWords(a)
		if a.Flags&command.Optional != 0 {
			n, o = 0, true
		}
		least += n
		open = open || o || a.Flags&command.Multiple != 0
	}
	return least, open
}

func argWords(a *command.Arg) (least int, open bool) {
	switch a.Type {
	case command.ArgPureToken:
		return 1, false
	case command.ArgOneOf:
		least, open = words(a.Sub[:1])
		for i := 1; i < len(a.Sub); i++ {
			n, o := words(a.Sub[i : i+1])
			open = open || o || n != least
			least = min(least, n)
		}
	case command.ArgBlock:
		least, open = words(a.Sub)
	default:
		least = 1
	}
	if a.Token != "" {
		least++
	}
	return least, open
}
