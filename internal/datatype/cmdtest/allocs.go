package cmdtest

import (
	"testing"

	"sigrun/internal/base/invariant"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
)

// Allocs runs the command lines on r in order, and fails if one allocates on the Go
// heap after its first run. Words may be quoted as in scripts. Invariant builds skip
// the test, because their checks allocate.
func Allocs(t *testing.T, r *Rig, lines ...string) {
	t.Helper()
	if invariant.Enabled {
		t.Skip("checks of invariants allocate")
	}
	r.Ctx.Settings.Events = nil // the Rig's own note of them allocates
	for _, line := range lines {
		t.Run(line[:min(len(line), 100)], func(t *testing.T) {
			argv, ok := resp.AppendWords(nil, []byte(line))
			if !ok {
				t.Fatalf("unbalanced quotes: %s", line)
			}
			r.Run(argv)
			testkit.Allocs(t, 0, func() { r.Run(argv) })
		})
	}
}
