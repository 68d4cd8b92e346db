package aclcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

func TestScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }

func TestScriptsWithFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.acl")
	testkit.NoError(t, os.WriteFile(file, nil, 0o600))
	scripttest.Suite{Args: []string{"--aclfile", file}}.Run(t, "testdata/file/*.txt")
}

// Each hex digit holds four bits, and ACL GENPASS rounds the requested bits up to whole digits.
func TestGenPassLength(t *testing.T) {
	for bits, digits := range map[string]int{"": 64, "1": 1, "4": 1, "5": 2, "4096": 1024} {
		c := &command.Ctx{W: &resp.Writer{}}
		for word := range strings.FieldsSeq("ACL GENPASS " + bits) {
			c.Argv = append(c.Argv, []byte(word))
		}
		testkit.NoError(t, genPass(c))
		if password := strings.Fields(string(c.W.Buf))[1]; len(password) != digits {
			t.Errorf("GENPASS %s: %d digits, want %d", bits, len(password), digits)
		}
	}
}
