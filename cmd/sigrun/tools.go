package main

import (
	"os"

	"sigrun/internal/tools/benchmark"
	"sigrun/internal/tools/cli"
)

func runBenchmark(name string, args []string) int {
	return benchmark.Run(name, args, os.Stdin, os.Stdout, os.Stderr)
}

func runCLI(name string, args []string) int {
	return cli.Run(name, args, os.Stdin, os.Stdout, os.Stderr)
}
