package acl

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
)

// TestDescribe checks the description of rules against a real server's.
func TestDescribe(t *testing.T) {
	us, _ := newTestUsers(t)
	for _, c := range []struct{ rules, want string }{
		{"", "off resetchannels -@all"},
		{"on nopass ~* &* +@all", "on nopass ~* &* +@all"},
		{"allkeys allchannels allcommands", "off ~* &* +@all"},
		{"~a %R~b %W~c %RW~d %wr~e", "off ~a %R~b %W~c ~d ~e resetchannels -@all"},
		{"%R~a %W~a", "off ~a resetchannels -@all"},
		{"~a ~a allkeys resetkeys ~b", "off ~b resetchannels -@all"},
		{"&a &b &a", "off resetchannels &a &b -@all"},
		{"db=9,3,3 +get", "off resetchannels db=3,9 -@all +get"},
		{"resetdbs", "off resetchannels resetdbs -@all"},
		{"db=1 alldbs", "off resetchannels -@all"},
		{"+get -get", "off resetchannels -@all -get"},
		{"+GET +Config|Get", "off resetchannels -@all +get +config|get"},
		{"+config|get +config", "off resetchannels -@all +config"},
		{"+config -config|get", "off resetchannels -@all +config -config|get"},
		{"+get|x +get|y +get", "off resetchannels -@all +get"},
		{"+@read -@READ +@read", "off resetchannels -@all +@read"},
		{"+@all -@dangerous +keys", "off resetchannels +@all -@dangerous +keys"},
		{"+get nocommands", "off resetchannels -@all"},
		{"(~a +get) (+set)", "off resetchannels -@all (~a resetchannels -@all +get) (resetchannels -@all +set)"},
		{"(~a clearselectors) x", ""},
		{"(~a +get) clearselectors", "off resetchannels -@all"},
		{`("~a)" +get|"x\\y"z)`, `off resetchannels -@all ("~a)" resetchannels -@all +get|x\yz)`},
		{`("~'" "+get|x)" +set|x))`, `off resetchannels -@all ("~'" resetchannels -@all "+get|x)" "+set|x)")`},
		{`(~a "+get)`, "off resetchannels -@all (resetchannels -@all)"},
		{"~a) +get|x)", "off ~a) resetchannels -@all +get|x)"},
		{"(~a +get )", "off resetchannels -@all (~a resetchannels -@all +get)"},
		{"on >x reset", "off resetchannels -@all"},
		{"on nopass resetpass", "on resetchannels -@all"},
		{"on sanitize-payload skip-sanitize-payload", "on resetchannels -@all"},
	} {
		edit, err := us.Edit("u", strings.Fields(c.rules))
		if err != nil {
			if c.want != "" {
				t.Errorf("%s: %v", c.rules, err)
			}
			continue
		}
		if got := us.Commit(edit).Describe(); got != c.want {
			t.Errorf("%s makes %q, want %q", c.rules, got, c.want)
		}
		us.Delete("u")
	}
}

func TestMistakes(t *testing.T) {
	us, _ := newTestUsers(t)
	for _, c := range []struct {
		rules []string
		want  error
	}{
		{[]string{"junk"}, errRule}, {[]string{"~a b"}, errRule}, {[]string{"&a\x00"}, errRule},
		{[]string{"%RR~a"}, errRule}, {[]string{"%Q~a"}, errRule}, {[]string{"db="}, errRule},
		{[]string{"db=1,"}, errRule}, {[]string{"db=x"}, errRule}, {[]string{"db=-1"}, errDBRange},
		{[]string{"db=2147483648"}, errDBRange},
		{[]string{"+nope"}, errUnknown}, {[]string{"-nope"}, errUnknown}, {[]string{"+@nope"}, errUnknown},
		{[]string{"+"}, errUnknown},
		{[]string{"+config|nope"}, errUnknown}, {[]string{"-get|x"}, errUnknown}, {[]string{"+get|"}, errRule},
		{[]string{"+get|a b"}, errRule}, {[]string{"+get|a\nuser b on"}, errRule},
		{[]string{"+config|get|x"}, errFirstArg}, {[]string{"#abc"}, errHash},
		{[]string{"#" + strings.Repeat("A", 64)}, errHash},
		{[]string{"<none"}, errNoPass}, {[]string{"allkeys", "~a"}, errAllKeys},
		{[]string{"allkeys", "%R~a"}, errAllKeys},
		{[]string{"allchannels", "&a"}, errAllChans}, {[]string{"(on)"}, errRule}, {[]string{"((+get))"}, errRule},
		{[]string{"(+get"}, errUnmatched},
		{[]string{")"}, errRule},
	} {
		_, err := us.Edit("u", c.rules)
		var wrong *RuleError
		if !errors.As(err, &wrong) || wrong.Err != c.want {
			t.Errorf("%q: %v, want %v", c.rules, err, c.want)
		}
	}
}

// FuzzRules creates a user from rules, one per line. Its ACL LIST description must recreate an equal user, both through
// ACL SETUSER and as a line of an ACL file.
func FuzzRules(f *testing.F) {
	for _, seed := range []string{
		"on\nnopass\n~*\n&*\n+@all", "+@all\n-@write\n+set\n-config|get", "+get|x\n+get|y\n-@read\n+get|z",
		"~a\n%R~b\n%W~b\n&c\ndb=1,2",
		"(+get ~a)\n( +set\n~b )\n(\"+get\" db=1)", "+config|get\n-config\n+@admin", "%R~\xff\n&\xfe\n>pass word",
		"+@all\n-get\n+get", "(~a\x00b)\n(&\x00)", "db=\ndb=,\ndb= 1,+2", "(+get", "reset\n(~'a b' +get)",
	} {
		f.Add(seed)
	}
	us, _ := newTestUsers(f)
	f.Fuzz(func(t *testing.T, text string) {
		edit, err := us.Edit("one", strings.Split(text, "\n"))
		if err != nil {
			return
		}
		one := us.Commit(edit)
		defer us.Delete("one")
		told := one.Describe()
		again, err := us.Edit("two", strings.Split(told, " "))
		if err != nil {
			t.Fatalf("%q is described as %q, which Edit rejects: %v", text, told, err)
		}
		two := us.Commit(again)
		defer us.Delete("two")
		sameUser(t, one, two)
		file, err := us.Parse([]byte("user three "+told+"\n"), "f")
		if err != nil {
			t.Fatalf("%q is described as %q, which Parse rejects: %v", text, told, err)
		}
		us.Replace(file)
		sameUser(t, one, us.Get("three"))
	})
}

// sameUser fails unless both users have the same description and command permissions.
func sameUser(t *testing.T, one, two *User) {
	t.Helper()
	if a, b := one.Describe(), two.Describe(); a != b {
		t.Fatalf("recreated user = %q, want %q", b, a)
	}
	for i, a := range one.selectors {
		b := two.selectors[i]
		if !slices.Equal(a.commands, b.commands) {
			t.Fatalf("selector %d of %q permits other commands when it is made again", i, one.Describe())
		}
		for n, args := range a.firstArgs {
			if !sameWords(args, b.firstArgs[n]) {
				t.Fatalf("selector %d of %q: first arguments = %q, want %q", i, one.Describe(), b.firstArgs[n], args)
			}
		}
		if len(a.firstArgs) != len(b.firstArgs) {
			t.Fatalf("selector %d of %q: firstArgs = %v, want %v", i, one.Describe(), b.firstArgs, a.firstArgs)
		}
	}
}

func sameWords(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// A category rule allows or denies exactly the commands in that category, and their subcommands.
func TestCategories(t *testing.T) {
	us, table := newTestUsers(t)
	for _, cat := range command.CategoryNames {
		with := makeUser(t, us, "with", "reset", "+@"+cat.Name)
		without := makeUser(t, us, "without", "reset", "+@all", "-@"+cat.Name)
		for id := range table.Len() {
			spec := table.ByID(id)
			n := us.commands.ofTable[id]
			in := spec.Categories&cat.Category != 0
			inherits := spec.Parent() != nil && spec.Parent().Name != "hotkeys" // HOTKEYS is also a plain command
			parent := inherits && spec.Parent().Categories&cat.Category != 0
			if got := with.selectors[0].permits(n); got != (in || parent) {
				t.Errorf("+@%s permits %s: %v, want %v", cat.Name, spec.Name, got, !got)
			}
			if got := without.selectors[0].permits(n); got == (in || parent) {
				t.Errorf("-@%s permits %s: %v, want %v", cat.Name, spec.Name, got, !got)
			}
		}
	}
	if _, known := us.Commands().InCategory("nope"); known {
		t.Error("InCategory accepted an unknown category")
	}
}
