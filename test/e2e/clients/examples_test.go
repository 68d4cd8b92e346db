//go:build clients

package clients

import (
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// examples are the applications of the guides, by their directories.
var examples = []struct {
	name     string
	language program
	checks   string
}{
	{"cache", python(""), "hit stampede invalidation outage"},
	{"sessions", javaScript(""), "logout forgery expiry restart full"},
	{"job-queue", python(""), "workers crash failure"},
	{"ai-search", python(""), "questions unrelated keywords injection restart"},
	{"production", javaScript(""), "job password"},
	{"teams", javaScript(""), "accidents without_limits"},
}

// TestExamples runs examples/check_NAME.py for each application, with the libraries that the application pins and
// against a server with its config file. The script gets the application's directory and an empty one as arguments.
func TestExamples(t *testing.T) {
	for _, example := range examples {
		t.Run(example.name, func(t *testing.T) {
			dir := filepath.Join(testkit.Root(t), "examples", example.name)
			s := testkit.StartSigrun(t, filepath.Join(dir, "sigrun.conf"))
			p := example.language
			p.manifest = filepath.Join(dir, filepath.Base(p.manifest))
			p.env = append(p.env, "PYTHONPATH=DIR:SRC:python", "PYTHONDONTWRITEBYTECODE=1",
				"REDIS_URL=redis://"+s.Addr, "SIGRUN_BIN="+testkit.SigrunBinary(t))
			p.command = []string{"python3", "examples/check_" + example.name + ".py"}
			actions := map[string]func(){"kill": s.Kill9, "start": func() { s.Restart() }}
			said := p.run(t, func(action string) { actions[action]() }, dir, t.TempDir())
			judge(t, strings.Fields(example.checks), said)
		})
	}
}
