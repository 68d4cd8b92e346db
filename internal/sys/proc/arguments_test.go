package proc

import (
	"strings"
	"testing"
)

func TestFirstSecret(t *testing.T) {
	// A bar marks where the hidden part begins. Underscores are spaces within an argument.
	for _, line := range []string{
		"auth/sigrun server /etc/auth/valkey.conf --port 1 |",
		"sigrun server --port 1 | --requirepass s --port 2",
		"sigrun server | --masterauth_s/x",
		"sigrun server | --user ann on >s",
		"sigrun server | --tls-key-file-pass s",
		"sigrun sentinel f --sentinel | auth-pass name s",
		"sigrun cluster up | --password=a/b",
		"sigrun migrate --yes old | s@new",
		"sigrun benchmark -u | redis://:s/x@host",
		"sigrun cli -p 1 | -a s",
		"sigrun cli --cluster import h | --cluster-from-pass s",
		"sigrun cli HELLO 3 | AUTH u s",
		"sigrun cli MIGRATE h 1 k 0 1 | auth2 u s",
		"sigrun cli ACL | SetUser u >s",
		"sigrun cli | CONFIG_SET_primaryauth_s",
		"sigrun cli GET k |",
	} {
		shown, hidden, _ := strings.Cut(line, "|")
		argv := strings.Fields(shown + hidden)
		for i := range argv {
			argv[i] = strings.ReplaceAll(argv[i], "_", " ")
		}
		if got, want := firstSecret(argv, noSetting), len(strings.Fields(shown)); got != want {
			t.Errorf("firstSecret(%s) = %d, want %d", line, got, want)
		}
	}
}

func noSetting(string) bool { return false }
