// Command report runs `go test -json`, and ends its output with a summary of what ran and what did not. Plain `go test`
// is silent about skipped tests.
//
//	go run ./test/report go test -json ./...
//
// It prints a line for each package and the output of each failed test, or all output if the command has the flag -v.
// It fails if the command fails, or if no test has passed.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

func run(command []string, out io.Writer) error {
	if len(command) == 0 {
		return errors.New("usage: report go test -json PACKAGES")
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	r := newReport(out, slices.Contains(command, "-v"))
	readErr := r.read(events)
	r.printSummary()
	if err := errors.Join(readErr, cmd.Wait()); err != nil {
		return err
	}
	if r.passed == 0 {
		return errors.New("no test has run")
	}
	return nil
}
