//go:build !race && !invariants && !portable

// The example is built without these options, so one run is enough.

package embedded

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestReadmeExample runs the program of the README's next steps, with their commands, in a separate module.
func TestReadmeExample(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it compiles the server again, as a dependency")
	readme, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/next-steps.md"))
	testkit.NoError(t, err)
	_, section, _ := strings.Cut(string(readme), "## Inside a Go program")
	block := func(language string) string {
		_, rest, _ := strings.Cut(section, "```"+language+"\n")
		text, _, _ := strings.Cut(rest, "```")
		return text
	}
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(block("go")), 0o600))
	// The test stays offline. The modules that it was built from serve as the proxy.
	moduleCache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	testkit.NoError(t, err)
	proxy := "file://" + filepath.Join(strings.TrimSpace(string(moduleCache)), "cache", "download")
	var out []byte
	for line := range strings.Lines(block("sh")) {
		// That proxy lacks what only the tests of dependencies need, so tidy must pass over it.
		words := strings.Fields(strings.Replace(line, "tidy", "tidy -e", 1))
		for i := range words {
			words[i] = strings.Replace(words[i], "/path/to/sigrun", testkit.Root(t), 1)
		}
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOPROXY="+proxy, "GONOSUMDB=*", "GOWORK=off")
		if out, err = cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s%v\n%s", line, err, out)
		}
	}
	if !strings.HasSuffix(string(out), "PONG\n") {
		t.Errorf("the program printed %q, want PONG at the end", out)
	}
}
