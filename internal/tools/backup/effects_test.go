package backup

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
)

// The scripts of the data types record each command with the effects that it has.
func TestLogFindsEachRecordedEffect(t *testing.T) {
	specs, checked := builtin.CommandsByName(), 0
	sideEffects := strings.Fields("MULTI EXEC SELECT DEL UNLINK") // any command may find that a key has expired
	err := filepath.WalkDir("../../datatype", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".txt" {
			return err
		}
		script, err := os.ReadFile(path)
		var sent string
		for line := range strings.Lines(strings.ToUpper(string(script))) {
			switch words := strings.Fields(line); {
			case len(words) < 2:
			case words[0] == ">":
				sent = words[1]
			case words[0] == "LOG" && !slices.Contains(sideEffects, words[1]) && !slices.Contains(containers, sent):
				checked++
				if names, err := effectsOf(sent, specs); !slices.Contains(names, words[1]) {
					t.Errorf("%s: got %v and %v for %s, want %s too", path, names, err, sent, words[1])
				}
			}
		}
		return err
	})
	testkit.NoError(t, err)
	if checked == 0 {
		t.Error("found no recorded effects")
	}
}
