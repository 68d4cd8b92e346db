package variants

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// The test builds nothing, so it cannot tell whether the new text compiles.
func TestEditsFit(t *testing.T) {
	for name, edits := range map[string][]Edit{
		"BlindExec":               BlindExec,
		"FileFaults and Defences": slices.Concat(FileFaults, Defences),
		"Locks":                   Locks,
		"NoFlush":                 NoFlush,
		"NoHandoverPause":         NoHandoverPause,
		"NoFence":                 NoFence,
		"Panics":                  Panics,
		"QuorumBugs":              QuorumBugs,
		"QuorumServerBugs":        QuorumServerBugs,
		"ReplicationBugs":         ReplicationBugs,
		"SendBeforeSave":          SendBeforeSave,
		"ShardServerBugs":         ShardServerBugs,
		"NoTierChecksum":          NoTierChecksum,
		"NoRetainForSnapshots":    NoRetainForSnapshots,
		"BlindOffload":            BlindOffload,
	} {
		if _, err := apply(testkit.Root(t), edits); err != nil {
			t.Errorf("%s:\n%v", name, err)
		}
	}
}

func TestMisfitsAreNoticed(t *testing.T) {
	for name, edit := range map[string]Edit{
		"no file":        {File: "nowhere.go", Old: "package"},
		"no folder":      {File: "nowhere/new.go"},
		"no such text":   {File: "go.mod", Old: "module other"},
		"ambiguous text": {File: "go.mod", Old: "github.com"},
	} {
		if _, err := apply(testkit.Root(t), []Edit{edit}); err == nil {
			t.Errorf("%s: apply succeeded, want an error", name)
		}
	}
}

func TestPlacesExist(t *testing.T) {
	for _, place := range []string{AppendToAOF, SyncAOF, OpenRewrite, AppendToGroupLog} {
		folder, method, _ := strings.Cut(place, ".(")
		receiver, name, _ := strings.Cut(method, ").")
		declaration := regexp.MustCompile(`func \(\w+ ` + regexp.QuoteMeta(receiver+") "+name+"("))

		files, err := filepath.Glob(filepath.Join(testkit.Root(t), folder, "*.go"))
		testkit.NoError(t, err)
		declares := func(path string) bool {
			source, err := os.ReadFile(path)
			testkit.NoError(t, err)
			return declaration.Match(source)
		}
		if !slices.ContainsFunc(files, declares) {
			t.Errorf("there is no %s", place)
		}
	}
}
