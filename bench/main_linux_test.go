package main

import (
	"os"
	"testing"

	"sigrun/bench/witness"
)

// asProgramEnv makes the test binary behave as the program.
const asProgramEnv = "SIGRUN_BENCH_AS_PROGRAM"

// TestMain is the program when a test asks for that, or when the program starts itself as a witness.
func TestMain(m *testing.M) {
	if os.Getenv(witness.Env) != "" || os.Getenv(asProgramEnv) != "" {
		main()
		return
	}
	os.Exit(m.Run())
}
