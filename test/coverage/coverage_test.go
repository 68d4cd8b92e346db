package main

import (
	"strings"
	"testing"
)

// The first block counts as covered, because one of two programs has executed it.
const profile = `mode: set
sigrun/internal/net/resp/a.go:1.2,3.4 90 0
sigrun/internal/net/resp/a.go:1.2,3.4 90 1
sigrun/internal/net/b.go:5.1,6.1 6 0
sigrun/cmd/sigrun/main.go:7.1,9.1 2 0
sigrun/cmd/sigrun/main.go:1.1,2.1 2 1
`

func TestReport(t *testing.T) {
	blocks, err := readProfile(strings.NewReader(profile))
	if err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	err = report(&out, blocks, bars{total: 85, folder: 75})
	printUncovered(&out, blocks)

	const want = ` 50.0 %       2 of      4  cmd
 93.8 %      90 of     96  internal/net
 92.0 %      92 of    100  total
cmd/sigrun/main.go:7-9
internal/net/b.go:5-6
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
	if err == nil || err.Error() != "cmd: the tests cover less than 75 %" {
		t.Errorf("got the error %v, want one for cmd alone", err)
	}
}

func TestBadProfiles(t *testing.T) {
	for _, text := range []string{"", "mode: set\n", "a.go:1.2 3\n"} {
		if _, err := readProfile(strings.NewReader(text)); err == nil {
			t.Errorf("readProfile(%q) succeeded, want an error", text)
		}
	}
}
