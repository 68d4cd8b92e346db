//go:build clients && linux

package readme

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
)

// TestGuideCommands runs the sh and console blocks of each guide that has an application. It starts with only
// bin/sigrun and a clean copy of that application.
func TestGuideCommands(t *testing.T) {
	root := testkit.Root(t)
	configs, _ := filepath.Glob(filepath.Join(root, "examples/*/sigrun.conf"))
	if len(configs) == 0 {
		t.Fatal("found no examples")
	}
	for _, config := range configs {
		name := filepath.Base(filepath.Dir(config))
		t.Run(name, func(t *testing.T) {
			r := &reader{t: t, clone: t.TempDir(), dir: root}
			r.run("git ls-files -zco --exclude-standard examples/"+name+" | xargs -0 cp --parents -t "+r.clone, "")
			r.dir = r.clone
			r.run("mkdir bin && ln -s "+testkit.SigrunBinary(t)+" bin/sigrun", "")
			text, err := os.ReadFile(filepath.Join(root, "docs/guides", name+".md"))
			testkit.NoError(t, err)
			for _, match := range part.FindAllStringSubmatch(string(text), -1) {
				r.enterBlock(match[1], match[2])
			}
		})
	}
}
