//go:build !clients

package quorum

import (
	"os"
	"os/exec"
	"testing"

	"sigrun/internal/testkit"
)

// valkey-go takes longer to compile than most tests take to run, so it is behind the build tag. This test keeps it in
// `make test-all`.
func TestValkeyGo(t *testing.T) {
	testkit.Long(t, "it compiles a large library")
	args := []string{"test", "-count=1", "-vet=off", "-tags=clients", "-run=TestValkeyGo"}
	if testkit.Race {
		args = append(args, "-race")
	}
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Env = append(os.Environ(), "SIGRUN_BIN="+testkit.SigrunBinary(t))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
