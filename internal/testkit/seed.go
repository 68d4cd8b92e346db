package testkit

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"sigrun/internal/base/rng"
)

// A test program prints its hash seed first, so that a crash or a timeout has it too. `go test` shows the line if the
// package fails. The programs that tests start inherit the seed, and so do not print it again.
func init() {
	if !testing.Testing() || os.Getenv(rng.HashSeedVariable) != "" {
		return
	}
	fmt.Fprintf(os.Stderr, "hash seed: %s=%s\n", rng.HashSeedVariable, rng.HashSeed())
	_ = os.Setenv(rng.HashSeedVariable, rng.HashSeed()) // fails only for a malformed name
}

// starts counts the server processes of each test, by its name.
var starts = struct {
	sync.Mutex
	byTest map[string]int
}{byTest: map[string]int{}}

// nextHashSeed returns the environment entry with the hash seed for the next server process of t. Each gets another
// seed, as in production, so that a replica or a restart cannot rely on the order of keys. The seed does not depend on
// which other tests run.
func nextHashSeed(t testing.TB) string {
	starts.Lock()
	defer starts.Unlock()
	starts.byTest[t.Name()]++
	return fmt.Sprintf("%s=%s/%s/%d", rng.HashSeedVariable, rng.HashSeed(), t.Name(), starts.byTest[t.Name()])
}
