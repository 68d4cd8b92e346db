package web

import (
	"io/fs"
	"strings"
	"testing"
	"unicode/utf8"

	"sigrun/internal/testkit"
)

func TestAssetsAreSmallAndKeepTheRules(t *testing.T) {
	total := 0
	testkit.NoError(t, fs.WalkDir(assets, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := assets.ReadFile(path)
		total += len(content)
		for i, line := range strings.Split(string(content), "\n") {
			for _, banned := range []string{"innerHTML", "insertAdjacentHTML", "https://", `="/`, "from '/"} {
				if strings.Contains(line, banned) {
					t.Errorf("%s:%d contains the banned text %s", path, i+1, banned)
				}
			}
			if utf8.RuneCountInString(line) > 120 {
				t.Errorf("%s:%d is too long", path, i+1)
			}
		}
		return err
	}))
	if total > 300_000 {
		t.Errorf("the assets have %d bytes, want at most 300,000", total)
	}
}
