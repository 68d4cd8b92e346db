package acl

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/testkit"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		rules string
		db    int
		line  string
		why   Reason
		arg   int
	}{
		{"+@all ~*", 0, "get a", Granted, 0},
		{"~*", 0, "get a", DeniedCommand, 0},
		{"+get ~a*", 0, "get ab", Granted, 0},
		{"+get ~a*", 0, "get b", DeniedKey, 1},
		{"+mget ~a*", 0, "mget a b a", DeniedKey, 2},
		{"+@all %R~a", 0, "get a", Granted, 0},
		{"+@all %R~a", 0, "set a 1", DeniedKey, 1},
		{"+@all %R~a", 0, "set a 1 get", DeniedKey, 1},
		{"+@all %W~a", 0, "set a 1", Granted, 0},
		{"+@all %W~a", 0, "set a 1 get", DeniedKey, 1},
		{"+@all %W~a", 0, "get a", DeniedKey, 1},
		{"+@all %R~a %W~b", 0, "copy a b", Granted, 0},
		{"+@all %R~a %R~b", 0, "copy a b", DeniedKey, 2},
		{"+@all %W~a %W~b", 0, "bitop not a b", DeniedKey, 3},
		{"+@all %R~a %W~b", 0, "copy b a", DeniedKey, 1},
		{"+@all %R~a %W~b", 0, "bitfield a get u8 0", Granted, 0},
		{"+@all %R~a %W~b", 0, "bitfield a incrby u8 0 1", DeniedKey, 1},
		{"+config|get", 0, "config get x", Granted, 0},
		{"+config|get", 0, "config set maxmemory 1", DeniedCommand, 0},
		{"+config -config|set", 0, "config set maxmemory 1", DeniedCommand, 0},
		{"+select|1", 0, "select 1", Granted, 0},
		{"+select|1", 0, "select 2", DeniedCommand, 0},
		{"", 0, "auth x", Granted, 0},
		{"", 0, "hello", Granted, 0},
		{"", 0, "reset", Granted, 0},
		{"", 0, "quit", Granted, 0},
		{"", 0, "ping", DeniedCommand, 0},
		{"+@all ~* db=0,2", 0, "get a", Granted, 0},
		{"+@all ~* db=0,2", 1, "get a", DeniedDB, 0},
		{"+@all ~* db=0,2", 1, "ping", Granted, 0},
		{"+@all ~* db=0,2", 1, "select 2", Granted, 0},
		{"+@all ~* db=0,2", 0, "select 1", DeniedDB, 1},
		{"+@all ~* db=0,2", 0, "move a 1", DeniedDB, 2},
		{"+@all ~* db=0,2", 0, "copy a b db 2", Granted, 0},
		{"+@all ~* db=0,2", 0, "copy a b db 1", DeniedDB, 4},
		{"+@all ~* db=0,2", 0, "swapdb 0 1", DeniedDB, 2},
		{"+@all ~* db=0,2", 0, "flushall", DeniedDB, 0},
		{"+@all ~* resetdbs", 0, "get a", DeniedDB, 0},
		{"+@all &a*", 0, "publish ab x", Granted, 0},
		{"+@all &a*", 0, "publish b x", DeniedChannel, 1},
		{"+@all &a*", 0, "subscribe a b", DeniedChannel, 2},
		{"+@all &a*", 0, "psubscribe a*", Granted, 0},
		{"+@all &a*", 0, "psubscribe ab*", DeniedChannel, 1},
		{"+@all", 0, "unsubscribe b", Granted, 0},
		{"+@all ~a (+get ~b)", 0, "get b", Granted, 0},
		{"+@all ~a (+get ~b)", 0, "set b 1", DeniedKey, 1},
		{"+@all ~a (+mget ~b)", 0, "mget a b", DeniedKey, 2}, // one selector has to allow all of it
		{"+@all ~a (+mget ~b)", 0, "mget b a", DeniedKey, 2},
	} {
		us, table := newTestUsers(t)
		u := makeUser(t, us, "u", strings.Fields(c.rules)...)
		if got := us.Check(u, request(t, table, c.db, c.line)); got != (Denial{c.why, c.arg}) {
			t.Errorf("%s: %s in database %d: %s by argument %d, want %s by %d",
				c.rules, c.line, c.db, got.Reason, got.Arg, c.why, c.arg)
		}
	}
}

// SORT reads keys that its arguments do not name, so a single selector must permit both the command and reading all
// keys.
func TestReadsAllKeys(t *testing.T) {
	for _, c := range []struct {
		rules string
		want  bool
	}{
		{"+@all ~*", true}, {"+@all allkeys", true}, {"+@all %R~*", false}, {"+sort_ro %R~*", true},
		{"+@all ~a*", false}, {"+@all %W~*", false},
		{"+sort_ro ~a* (+get ~*)", false}, {"+get ~* (+sort_ro ~a*)", false}, {"+@all ~a* (+sort_ro ~*)", true},
		{"+@all %W~* %R~*", true},
	} {
		us, table := newTestUsers(t)
		u := makeUser(t, us, "u", strings.Fields(c.rules)...)
		line := "sort_ro a by w*"
		if strings.HasPrefix(c.rules, "+@all %") {
			line = "sort a by w* store b"
		}
		if got := us.ReadsAllKeys(u, request(t, table, 0, line)); got != c.want {
			t.Errorf("%s: ReadsAllKeys(%s) = %v, want %v", c.rules, line, got, c.want)
		}
	}
	us, table := newTestUsers(t)
	if !us.ReadsAllKeys(us.Default(), request(t, table, 0, "sort a by w*")) {
		t.Error("the default user may not read all keys")
	}
}

func TestPermitsKey(t *testing.T) {
	us, _ := newTestUsers(t)
	u := makeUser(t, us, "u", "%R~a*", "(%W~b*)")
	for _, c := range []struct {
		key   string
		flags command.KeyFlag
		want  bool
	}{
		{"a1", command.KeyAccess, true}, {"a1", command.KeyUpdate, false}, {"b1", command.KeyDelete, true},
		{"b1", command.KeyAccess, false},
		{"a1", command.KeyAccess | command.KeyUpdate, false}, {"c", command.KeyAccess, false},
	} {
		permits := func(s *selector) bool { return s.permitsKey([]byte(c.key), accessOf(c.flags)) }
		if got := slices.ContainsFunc(u.selectors, permits); got != c.want {
			t.Errorf("permitsKey(%s, flags %b) = %v, want %v", c.key, c.flags, got, c.want)
		}
	}
}

// Clients match on the texts of denials, so they must be exact.
func TestDenialTexts(t *testing.T) {
	us, table := newTestUsers(t)
	u := makeUser(t, us, "u", "+get", "+select", "+publish", "~a", "db=0")
	for _, c := range []struct{ line, object, message, explained string }{
		{
			"config get x", "config|get", "User u has no permissions to run the 'config|get' command",
			"User u has no permissions to run the 'config|get' command",
		},
		{"get b", "b", "No permissions to access a key", "User u has no permissions to access the 'b' key"},
		{
			"publish c x", "c", "No permissions to access a channel",
			"User u has no permissions to access the 'c' channel",
		},
		{"select 3", "3", "No permissions to access database", "User u has no permissions to access database 3"},
	} {
		r := request(t, table, 0, c.line)
		d := us.Check(u, r)
		if got := d.Object(r.Spec, r.Argv); got != c.object {
			t.Errorf("%s: Object = %q, want %q", c.line, got, c.object)
		}
		if got := d.Message(u, r.Spec); got != c.message {
			t.Errorf("%s: Message = %q, want %q", c.line, got, c.message)
		}
		if got := d.Explain(u, r.Spec, r.Argv); got != c.explained {
			t.Errorf("%s: Explain = %q, want %q", c.line, got, c.explained)
		}
		if !strings.HasPrefix(d.Changed(), "ACLs rules changed") {
			t.Errorf("%s: Changed = %q, want the prefix ACLs rules changed", c.line, d.Changed())
		}
	}
}

// checked pairs command lines with increasingly complex rules.
var checked = []struct{ name, rules, line string }{
	{"default", "+@all ~* &*", "get user:1"},
	{"command", "+get ~* &*", "get user:1"},
	{"key", "+@all -@dangerous ~user:*", "get user:1"},
	{"keys", "+@all -@dangerous ~a:* ~b:* %R~c:* %R~user:*", "mget user:1 user:2 user:3 user:4"},
	{"database", "+@all ~user:* db=0", "get user:1"},
	{"selectors", "+@all ~a:* (+set ~b:*) (+get ~user:*)", "get user:1"},
	{"denied", "+@all ~a:*", "get user:1"},
}

// Check does not allocate for any user.
func TestCheckTakesNoMemory(t *testing.T) {
	us, table := newTestUsers(t)
	for _, c := range checked {
		u := makeUser(t, us, c.name, append([]string{"reset"}, strings.Fields(c.rules)...)...)
		r := request(t, table, 0, c.line)
		testkit.Allocs(t, 0, func() { us.Check(u, r) })
	}
}

func BenchmarkCheck(b *testing.B) {
	us, table := newTestUsers(b)
	for _, c := range checked {
		u := makeUser(b, us, "u", append([]string{"reset"}, strings.Fields(c.rules)...)...)
		r := request(b, table, 0, c.line)
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				us.Check(u, r)
			}
		})
	}
}
