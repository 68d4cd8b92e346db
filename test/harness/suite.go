package harness

import (
	"flag"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// NotInSample leaves a test to `make test-all`. It needs only Go, but costs much and reaches little code that the
// quick tests do not.
func NotInSample(t testing.TB) {
	t.Helper()
	testkit.Long(t, "it is not in the quick sample")
}

// Repeats returns how much to do: quick by default, sample in `make test-all`, and all in `make test-exhaustive`.
func Repeats(quick, sample, all int) int {
	switch {
	case testkit.Exhaustive():
		return all
	case testkit.All():
		return sample
	}
	return quick
}

// SetParallelism lets at least n parallel tests run at once, unless -parallel says otherwise. Go's default is one per
// core, which is too few for tests that mostly wait for a server's timers. Call it in TestMain.
//
// Under the race detector the default stays: servers then need ten times the CPU, and would starve each other.
func SetParallelism(n int) {
	flag.Parse()
	if testkit.Race {
		return
	}

	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })

	parallel := flag.Lookup("test.parallel").Value.(flag.Getter)
	if !given && parallel.Get().(int) < n {
		_ = parallel.Set(strconv.Itoa(n)) // cannot fail for an integer
	}
}
