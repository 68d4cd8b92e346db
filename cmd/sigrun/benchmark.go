package main

import (
	"os"

	"sigrun/internal/tools/benchmark"
)

func runBenchmark(name string, args []string) int {
	return benchmark.Run(name, args, os.Stdin, os.Stdout, os.Stderr)
}
