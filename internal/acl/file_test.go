package acl

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/testkit"
)

func TestParse(t *testing.T) {
	us, _ := newTestUsers(t)
	old := makeUser(t, us, "old", "on")
	kept := makeUser(t, us, "kept", "on")
	r, err := us.Parse([]byte(
		"\n user kept on nopass +get (+set ~a)\t\r\n\nuser new off\nuser default on >x ~* +@all\n"), "users.acl")
	testkit.NoError(t, err)
	if !r.Has("kept") || !r.Has(DefaultName) || r.Has("old") {
		t.Error("wrong parsed users, want kept and default, but not old")
	}
	if gone := us.Replace(r); !slices.Equal(gone, []*User{old}) {
		t.Errorf("Replace deleted %d users, want only old", len(gone))
	}
	want := []string{
		"user default on #" + hashPassword([]byte("x")) + " ~* resetchannels +@all",
		"user kept on nopass resetchannels -@all +get (~a resetchannels -@all +set)",
		"user new off resetchannels -@all",
	}
	if got := us.Lines(); !slices.Equal(got, want) {
		t.Errorf("Lines = %q, want %q", got, want)
	}
	if us.Get("kept") != kept {
		t.Error("Replace changed the *User of a user that remains")
	}
	r, err = us.Parse([]byte("user a on"), "users.acl")
	testkit.NoError(t, err)
	us.Replace(r)
	defaults := []string{"user a on resetchannels -@all", "user default on nopass ~* &* +@all"}
	if got := us.Lines(); !slices.Equal(got, defaults) {
		t.Errorf("Lines after a file without the default user = %q, want %q", got, defaults)
	}
}

func TestParseAsPeopleSaveIt(t *testing.T) {
	us, _ := newTestUsers(t)
	want := "on #" + hashPassword([]byte("sécret")) + " resetchannels -@all"
	for form, file := range textfiletest.Forms("# comment\ruser a on >sécret\n\ufeffuser b on >sécret\n") {
		r, err := us.Parse(file, "f")
		if err != nil || r.Describe()["a"] != want || r.Describe()["b"] != want {
			t.Errorf("%s: got the error %v or other rules, want %q", form, err, want)
		}
	}
}

const noChange = "WARNING: ACL errors detected, no change to the previously active ACL rules was performed"

// TestParseMistakes checks the errors against a real server's replies to ACL LOAD. An invalid file must change nothing.
func TestParseMistakes(t *testing.T) {
	for _, c := range []struct{ content, want string }{
		{"junk", "f:1 should start with user keyword followed by the username. "},
		{"user", "f:1 should start with user keyword followed by the username. "},
		{"\nuser a on\nuser a off", "WARNING: Duplicate user 'a' found on line 3. "},
		{"user a\tb on", "'f:1: username 'a\tb' contains invalid characters. "},
		{"user a junk", "f:1: Syntax error. "},
		{"user a junk more", "f:1: Syntax error. "},
		{"user a +nope -nope2 junk",
			"f:1: Error in applying operation '+nope': Unknown command or category name in ACL. " +
				"f:1: Error in applying operation '-nope2': Unknown command or category name in ACL. f:1: Syntax error. "},
		{"user a on\x00 +get\nuser b on", "f: the text contains a NUL byte. Save the file as UTF-8. "},
		{"user a (+get", "f:1: Unmatched parenthesis in selector definition."},
		{
			"user a on\nuser b junk\nuser c #x",
			"f:2: Syntax error. f:3: The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters. ",
		},
	} {
		us, _ := newTestUsers(t)
		makeUser(t, us, "kept", "on", "+get")
		before := us.Lines()
		_, err := us.Parse([]byte(c.content), "f")
		if err == nil || err.Error() != c.want+noChange {
			t.Errorf("Parse(%q) = %v, want %q", c.content, err, c.want+noChange)
		}
		if got := us.Lines(); !slices.Equal(got, before) {
			t.Errorf("%q changed the users into %q", c.content, got)
		}
	}
}

func TestConfigLines(t *testing.T) {
	us, _ := newTestUsers(t)
	for _, c := range []struct{ line, want string }{
		{"a on >x ~* +@all", ""},
		{"a +nope", ""}, // the command may be defined later
		// The error quotes the same word as Valkey's, which is not the invalid rule.
		{"a (+get", "Error in user declaration 'user': Wrong format"},
		{"a on junk", "Error in user declaration 'a': Syntax error"},
		{"a >secret ~x junk", "Error in user declaration '>(redacted)': Syntax error"},
		{"a on ~x junk", "Error in user declaration 'on': Syntax error"},
	} {
		if got := text(us.CheckLine(strings.Fields(c.line))); got != c.want {
			t.Errorf("CheckLine(%s) = %q, want %q", c.line, got, c.want)
		}
		if us.Get("a") != nil {
			t.Error("CheckLine created a user")
		}
	}
	for _, c := range []struct{ line, want string }{
		{"a on >x ~* +@all", ""},
		{"b +nope", "Error loading ACL rule '+nope' for the user named 'b': Unknown command or category name in ACL"},
		{"b (+get", "Error loading ACL rule '(+get' for the user named 'b': Wrong format"},
	} {
		if got := text(us.Define(strings.Fields(c.line))); got != c.want {
			t.Errorf("Define(%s) = %q, want %q", c.line, got, c.want)
		}
	}
	if us.Get("a") == nil || us.Get("b") != nil {
		t.Error("wrong users after Define, want a but not b")
	}
	if us.Define([]string{"a b"}) == nil {
		t.Error("Define accepted a name with a space")
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// FuzzParse checks that a valid ACL file survives a round trip, and that an invalid one changes nothing.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"user a on\n", "user default off nopass\nuser b (+get ~x) &y\n", "\r\n user a\t\r\n", "user a on\x00junk",
		"user a \"on\"", "user\nuser\n", "user  a", "user a ( +get )",
	} {
		f.Add(seed)
	}
	us, _ := newTestUsers(f)
	f.Fuzz(func(t *testing.T, content string) {
		before := us.Lines()
		r, err := us.Parse([]byte(content), "f")
		if err != nil {
			if !slices.Equal(us.Lines(), before) {
				t.Fatalf("Parse(%q) failed with %v, but changed the users", content, err)
			}
			return
		}
		us.Replace(r)
		once := us.Lines()
		if r, err = us.Parse([]byte(strings.Join(once, "\n")+"\n"), "f"); err != nil {
			t.Fatalf("%q parses, but its saved form does not: %v", content, err)
		}
		us.Replace(r)
		if twice := us.Lines(); !slices.Equal(once, twice) {
			t.Fatalf("%q: Lines after a round trip = %q, want %q", content, twice, once)
		}
	})
}
