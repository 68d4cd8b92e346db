package terminal

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/tools/cli/shell"
	"sigrun/internal/tools/shared/syntax"
)

func TestHistoryKeepsNoSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history")
	h := openHistory(path, newServerInfo(nil))
	_, _ = h.Write(`AUTH s
"au"th ada s
hello 3 setname x auth ada s
3 config set maxmemory 1 RequirePass s
confg set primaryauth s
config set masteruser s
config set Quorum-Secret s
config set tls-key-file-pass s
acl setuser ada >s
migrate h 1 k 0 1 auth2 ada s
sentinel set main auth-pass s
sentinel config set sentinel-pass s
config set requirepas s
config set maxmemory 1 masterpassword s
config set requirepass=s
config set --requirepass s
acl setusr ada on >s
connect redis://:s@host 1
get k | redis-cli -a s -x set k
get k | VALKEYCLI_AUTH=s sigrun cli -x set k
get author`)
	if !slices.Equal(h.lines, []string{"get author"}) {
		t.Errorf("history = %q, want only %q", h.lines, "get author")
	}
	_, _ = h.Write("auht s\ns\n2 ping\nconfig set maxmemory 1")
	if saved, err := os.ReadFile(path); string(saved) != "get author\n2 ping\nconfig set maxmemory 1\n" {
		t.Errorf("the file has %q, %v; want only the known commands", saved, err)
	}
}

func TestCompletedWordsReadBack(t *testing.T) {
	for _, typed := range []string{"a", `"a`, "'a", `"a"`} {
		for _, rest := range []string{"", "b", " b", "'", `"`, `\`, "\xff\n", "é"} {
			got, ok := syntax.Split(completeWord(typed, rest) + " ")
			if !ok || !slices.Equal(got, []string{"a" + rest}) {
				t.Errorf("completing %s with %q parses as %q, want %q", typed, rest, got, "a"+rest)
			}
		}
	}
}

func TestAnyInputIsShownAsTyped(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	e := &editor{server: newServerInfo(nil), prefs: &shell.Preferences{NoScan: true}}
	r, parts := rng.New(1), strings.Split("set ,xadd ,config ,help ,get,ex,3, , ,\",',\\,|,@,\n,é,ı", ",")
	for range 500 {
		text := ""
		for range r.Uint64n(7) {
			text += parts[r.Uint64n(uint64(len(parts)))]
		}
		e.hint(text)
		e.complete([]rune(text), len([]rune(text)))
		if got := e.highlight([]rune(text)); got != text {
			t.Fatalf("highlight(%q) = %q, want it unchanged", text, got)
		}
	}
}
