package main

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
)

// TestRewriteWithIncludes: after CONFIG REWRITE the same command line starts the same server.
func TestRewriteWithIncludes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	write("main", "user own on nopass\ninclude "+filepath.Join(dir, "*.inc"))
	write("a.inc", "hz 50\nuser same on >a\nuser changed on >b ~* +@all\nuser deleted on >c +@all\n")
	s := testkit.StartSigrun(t, filepath.Join(dir, "main"), "--user", "argument", "on")
	write("b.inc", "user later on\n")
	c := s.Dial(t)
	c.MustDo("ACL", "SETUSER", "later", "on")
	c.MustDo("ACL", "SETUSER", "changed", "resetpass", ">new", "-set")
	c.MustDo("ACL", "DELUSER", "deleted")
	c.MustDo("CONFIG", "SET", "hz", "10")
	state := func() string {
		text := string(s.Do("CONFIG", "GET", "hz").Raw)
		for _, name := range []string{"own", "same", "changed", "later", "argument"} {
			text += string(s.Do("ACL", "GETUSER", name).Raw)
		}
		return text
	}
	want := state()
	for range 2 {
		s.Dial(t).MustDo("CONFIG", "REWRITE")
		s.Kill9()
		s.Restart()
		if got := state(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if s.Do("AUTH", "deleted", "c").Text == "OK" {
			t.Error("the deleted user can log in")
		}
	}
	write("a.inc", "user same on >rotated\n")
	s.Kill9()
	s.Restart()
	s.Dial(t).MustDo("AUTH", "same", "rotated") // the included file still defines this user
}
