package harness

import "testing"

// attributes records the attributes that a test is given.
type attributes struct {
	testing.TB
	values map[string]string
}

func (a attributes) Attr(key, value string) { a.values[key] = value }

func TestOrSigrunSaysWhichServerRuns(t *testing.T) {
	t.Setenv("SIGRUN_BIN", "ours")
	t.Setenv("SIGRUN_PEER", "theirs")
	for _, c := range []struct{ level, binary, peer string }{
		{"", "ours", "Sigrun in place of Valkey"},
		{"all", "theirs", "Valkey"},
	} {
		t.Setenv("SIGRUN_TESTS", c.level)
		got := attributes{t, map[string]string{}}
		binary := Valkey.OrSigrun().With("hz 100").Command(got)[0]
		if binary != c.binary || got.values["peer"] != c.peer {
			t.Errorf("SIGRUN_TESTS=%s runs %s as %q, want %s as %q", c.level, binary, got.values, c.binary, c.peer)
		}
	}
}
