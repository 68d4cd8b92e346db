package bus

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestHoldsIgnoresWhatARestartChanges(t *testing.T) {
	const (
		a = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 10.0.0.1:1@2 "
		b = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb 10.0.0.2:1@2 "
	)
	parse := func(text string) *nodesconf.File {
		f, err := nodesconf.Parse(text, false)
		testkit.NoError(t, err)
		return f
	}
	saved := a + "master,fail? - 5 6 1 connected 0\n" + b + "myself,master - 0 0 2 connected 1"
	file := configFile{onDisk: parse(saved)}
	for text, want := range map[string]bool{
		b + "myself,master - 0 0 2 connected 1\n" + a + "master - 0 0 1 disconnected 0":   true,
		b + "myself,master - 0 0 3 connected 1\n" + a + "master - 0 0 1 disconnected 0":   false,
		b + "myself,master - 0 0 2 connected 1-2\n" + a + "master - 0 0 1 disconnected 0": false,
	} {
		if file.holds(parse(text)) != want {
			t.Errorf("want %v for\n%s", want, text)
		}
	}
}

func TestLoadTakesTheFilesOfEditorsAndOfValkey(t *testing.T) {
	const text = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 10.0.0.1:1@2,,replica-priority=7,tls-port=0 myself,master " +
		"- 0 0 2 connected 1-5 \t\r\nvars currentEpoch 3 lastVoteEpoch 1\r\n"
	wide := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, content := range []string{text, "\xef\xbb\xbf" + text, wide} {
		file := configFile{fs: vfs.OS(""), path: filepath.Join(t.TempDir(), "nodes.conf")}
		testkit.NoError(t, os.WriteFile(file.path, []byte(content), 0o600))
		if got, err := file.load(false); err != nil || got.CurrentEpoch != 3 || got.Myself().Slots.Len() != 5 {
			t.Errorf("%q: got %+v, %v", content, got, err)
		}
	}
}
