package harness

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// LikeValkey holds a conversation with Sigrun, and compares it line by line with what a real Valkey has said. That
// recording lies in the file at path. The conversation must give the same lines in every run.
//
// With SIGRUN_TESTS=all it is also held with Valkey, to check the recording. If the file is missing then, it is
// written. So a recording never comes from the code under test.
func LikeValkey(t *testing.T, path string, converse func(t *testing.T, k Kind) []string) {
	t.Helper()
	t.Run(Valkey.Name, func(t *testing.T) {
		Need(t, Valkey)
		lines := converse(t, Valkey)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			testkit.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
			t.Errorf("%s was missing, and has been recorded", path)
		}
		compareWithRecording(t, path, lines)
	})
	t.Run(Sigrun.Name, func(t *testing.T) { compareWithRecording(t, path, converse(t, Sigrun)) })
}

func compareWithRecording(t *testing.T, path string, got []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	want := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' })
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Errorf("%s:%d:\n got %.2000s\nwant %.2000s", path, i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %d lines, but %s has %d; delete it to record it again", len(got), path, len(want))
	}
}
