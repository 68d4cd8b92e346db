package harness

import (
	"flag"
	"os"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// Exhaustive reports whether the long form of the suites runs, for which targets such as `make faults` set
// SIGRUN_FAULTS=all.
func Exhaustive() bool { return os.Getenv("SIGRUN_FAULTS") == "all" }

// NotInSample leaves a test to `make test-all`. It needs only Go, but costs much and reaches little code that the
// quick tests do not.
func NotInSample(t testing.TB) {
	t.Helper()
	testkit.Long(t, "it is not in the quick sample")
}

// OnlyIfExhaustive leaves a test to `make exhaustive`. It is for those that take minutes, and check something else than
// the server.
func OnlyIfExhaustive(t testing.TB, why string) {
	t.Helper()
	if !Exhaustive() {
		t.Skip("left to `make exhaustive`: " + why)
	}
}

// Repeats returns how much to do: quick in `make test`, sample in `make test-all`, and all if the run is Exhaustive.
func Repeats(quick, sample, all int) int {
	switch {
	case Exhaustive():
		return all
	case testkit.All():
		return sample
	}
	return quick
}

// SetParallelism lets at least n parallel tests run at once, unless -parallel says otherwise. Go's default is one per
// core, which is too few for tests that mostly wait for a server's timers. Call it in TestMain.
func SetParallelism(n int) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })

	parallel := flag.Lookup("test.parallel").Value.(flag.Getter)
	if !given && parallel.Get().(int) < n {
		_ = parallel.Set(strconv.Itoa(n)) // it takes any number
	}
}
