package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
)

const showOrdersVariable = "SIGRUNTEST_SHOW_ORDERS"

// The test runs itself as a failing test that shows the order of keys in two servers.
func TestPrintedSeedRepeatsTheOrderOfKeys(t *testing.T) {
	if os.Getenv(showOrdersVariable) != "" {
		for range 2 {
			s := StartSigrun(t)
			s.Do("DEBUG", "POPULATE", "50")
			t.Errorf("order: %v", s.Do("KEYS", "*").Texts())
		}
		return
	}
	t.Parallel()
	binary := SigrunBinary(t)
	run := func(seed string) (printed string, orders []string) {
		cmd := exec.Command(os.Args[0], fmt.Sprintf("-test.run=^%s$", t.Name()))
		cmd.Env = append(os.Environ(), showOrdersVariable+"=1", "SIGRUN_BIN="+binary, seed)
		out, _ := cmd.CombinedOutput() // it is meant to fail
		orders = regexp.MustCompile(`order: .*`).FindAllString(string(out), -1)
		if len(orders) != 2 {
			t.Fatalf("got %d orders, want 2:\n%s", len(orders), out)
		}
		return regexp.MustCompile(rng.HashSeedVariable + `=\w+`).FindString(string(out)), orders
	}

	const noSeed = rng.HashSeedVariable + "="
	seed, orders := run(noSeed)
	if seed == "" {
		t.Fatal("the failing test has printed no seed")
	}
	if orders[0] == orders[1] {
		t.Error("two servers of one test have the same seed")
	}
	if _, again := run(seed); !slices.Equal(again, orders) {
		t.Errorf("with %s got\n%q, want\n%q", seed, again, orders)
	}
	if _, other := run(noSeed); other[0] == orders[0] {
		t.Error("two runs have drawn the same seed")
	}
}
