package waits_test

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/testkit"
)

func TestPackageCommentNamesEveryReason(t *testing.T) {
	doc, err := os.ReadFile("../doc.go")
	testkit.NoError(t, err)
	for _, r := range command.Reasons {
		if !strings.Contains(string(doc), " "+r.Name) {
			t.Errorf("exec/doc.go does not say when a request waits for %s", r.Name)
		}
	}
}
