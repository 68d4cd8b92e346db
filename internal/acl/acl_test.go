package acl

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/testkit"
)

// newTestUsers returns the users and the command table of a server with 16 databases and all commands of the catalog.
func newTestUsers(t testing.TB) (*Users, *command.Table) {
	t.Helper()
	handlers := map[string]command.Handler{}
	var add func(rows []*command.Spec)
	add = func(rows []*command.Spec) {
		for _, row := range rows {
			if row.Is(command.OnlySentinel) {
				continue
			}
			if len(row.Sub) == 0 {
				handlers[row.Name] = func(*command.Ctx) error { return nil }
			}
			add(row.Sub)
		}
	}
	add(catalog.Specs())
	table, err := command.NewTable(catalog.Specs(), handlers)
	testkit.NoError(t, err)
	us := New(Options{Rows: catalog.Specs(), Databases: 16})
	us.Commands().Bind(table)
	return us, table
}

// makeUser applies rules to the named user, creating it if needed.
func makeUser(t testing.TB, us *Users, name string, rules ...string) *User {
	t.Helper()
	edit, err := us.Edit(name, rules)
	testkit.NoError(t, err)
	return us.Commit(edit)
}

// request is a line of words as a Request.
func request(t testing.TB, table *command.Table, db int, line string) *Request {
	t.Helper()
	r := &Request{DB: db}
	for w := range strings.FieldsSeq(line) {
		r.Argv = append(r.Argv, []byte(w))
	}
	r.Spec = table.Lookup(r.Argv[0])
	if r.Spec != nil && len(r.Spec.Sub) > 0 && len(r.Argv) > 1 {
		r.Spec = r.Spec.LookupSub(r.Argv[1])
	}
	if r.Spec == nil || !r.Spec.ArityOK(len(r.Argv)) {
		t.Fatalf("%q has an unknown command or the wrong arity", line)
	}
	return r
}

func TestDefault(t *testing.T) {
	us, table := newTestUsers(t)
	u := us.Default()
	if !u.Unrestricted() || !u.Open() || u != us.Get(DefaultName) || !slices.Equal(us.Names(), []string{DefaultName}) {
		t.Errorf("default user = %q, want the only user, unrestricted and with nopass", u.Describe())
	}
	if got := us.Lines(); !slices.Equal(got, []string{"user default on nopass ~* &* +@all"}) {
		t.Errorf("Lines = %q, want only user default on nopass ~* &* +@all", got)
	}
	if us.Delete(DefaultName) != nil || us.Delete("nobody") != nil {
		t.Error("Delete returned a user for the default or an unknown name, want nil")
	}
	for id := range table.Len() {
		if d := us.Check(u, &Request{Spec: table.ByID(id)}); d.Reason != Granted {
			t.Errorf("%s is denied: %s", table.ByID(id).Name, d.Reason)
		}
	}
}

func TestPasswords(t *testing.T) {
	us, _ := newTestUsers(t)
	login := func(name, password string) bool { return us.Authenticate([]byte(name), []byte(password)) != nil }
	u := makeUser(t, us, "alice", "on", ">one", ">two", ">one")
	if n := len(u.Passwords()); n != 2 {
		t.Errorf("got %d passwords, want 2", n)
	}
	if !login("alice", "one") || !login("alice", "two") || login("alice", "") || login("alice", "three") ||
		login("bob", "one") {
		t.Error("wrong login results, want success only for alice with one or two")
	}
	makeUser(t, us, "alice", "<one", "!"+hashPassword([]byte("two")))
	if login("alice", "one") || login("alice", "two") || u.NoPass() {
		t.Error("a removed password is still accepted")
	}
	makeUser(t, us, "alice", "nopass")
	if !login("alice", "anything") || !u.Open() {
		t.Error("a nopass user needs a password")
	}
	makeUser(t, us, "alice", "off")
	if login("alice", "anything") || u.Open() {
		t.Error("a disabled user can log in")
	}
	us.SetDefaultPassword("x")
	if login(DefaultName, "") || !login(DefaultName, "x") {
		t.Error("the password of the default user is not the one set")
	}
	us.SetDefaultPassword("")
	if !login(DefaultName, "whatever") {
		t.Error("the default user needs a password though there is none")
	}
}

// An invalid rule changes nothing, and neither do the rules before it.
func TestEditIsAllOrNothing(t *testing.T) {
	us, _ := newTestUsers(t)
	u := makeUser(t, us, "alice", "on", ">one", "~a*", "&c", "+get", "+config|get", "+select|1", "db=1,2", "(+set ~b)")
	before := u.Describe()
	for _, rule := range []string{"junk", "+nope", "(+set ~c", "(+set junk)", "#abc", "<none", "db=x", "%Q~a"} {
		_, err := us.Edit("alice", []string{
			"off", "nopass", "~z*", "&z", "+@all", "-config", "+select|2", "db=3", "clearselectors", "(+mset ~d)", rule,
		})
		var wrong *RuleError
		if !errors.As(err, &wrong) || wrong.Rule != rule {
			t.Errorf("%s: got %v, want a RuleError for that rule", rule, err)
		}
		if got := u.Describe(); got != before {
			t.Errorf("%s changed the user into %q", rule, got)
		}
	}
	if _, err := us.Edit("bob", []string{"on", "junk"}); err == nil || us.Get("bob") != nil {
		t.Error("Edit with an invalid rule succeeded or created the user")
	}
}

// Sessions hold *User pointers, so an edit must keep the pointer, and a deleted and recreated user must get a new one.
func TestUsersStayTheSame(t *testing.T) {
	us, _ := newTestUsers(t)
	u := makeUser(t, us, "alice", "on")
	if makeUser(t, us, "alice", "+@all") != u {
		t.Error("an edit returned a different *User, want the same")
	}
	if us.Delete("alice") != u || us.Get("alice") != nil {
		t.Error("the user is still there")
	}
	if makeUser(t, us, "alice") == u {
		t.Error("a recreated user has the deleted user's pointer, want a new one")
	}
}

func TestOpenChannels(t *testing.T) {
	open := true
	us := New(Options{Rows: catalog.Specs(), Databases: 1, OpenChannels: func() bool { return open }})
	if !makeUser(t, us, "a").PermitsChannel([]byte("c"), false) {
		t.Error("channels are closed to a new user")
	}
	open = false
	if makeUser(t, us, "b").PermitsChannel([]byte("c"), false) {
		t.Error("channels are open to a new user")
	}
	if got := makeUser(t, us, "a", "reset").Describe(); got != "off resetchannels -@all" {
		t.Errorf("user after reset = %q, want off resetchannels -@all", got)
	}
}
