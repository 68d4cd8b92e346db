package harness

import (
	"flag"
	"os"
	"strconv"
)

// Exhaustive reports whether the long form of the suites runs, for which targets such as `make faults` set
// SIGRUN_FAULTS=all.
func Exhaustive() bool { return os.Getenv("SIGRUN_FAULTS") == "all" }

// Repeats returns all if the run is Exhaustive, and sample otherwise.
func Repeats(sample, all int) int {
	if Exhaustive() {
		return all
	}
	return sample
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
