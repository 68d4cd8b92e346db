// Package rig helps the Go test applications run checks, compare results and request
// faults. They form a separate module, which keeps their dependencies out of the
// server's.
package rig

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"
)

var answers = bufio.NewScanner(os.Stdin)

// Check runs a check and prints its line: "ok NAME", or "failed NAME: why" with the error.
func Check(name string, run func() error) {
	if err := run(); err != nil {
		fmt.Printf("failed %s: %s\n", name, strings.ReplaceAll(err.Error(), "\n", " "))
	} else {
		fmt.Println("ok", name)
	}
}

// Ask has the rig do something to the server; applications_test.go says what there is.
func Ask(fault string) error {
	fmt.Println("ask", fault)
	if !answers.Scan() {
		return fmt.Errorf("the rig is gone: %v", answers.Err())
	}
	return nil
}

// URL is the server's address, with the password.
func URL() string { return os.Args[1] }

// Strange is URL without the password.
func Strange() string { return strings.Replace(URL(), ":secret@", "", 1) }

// Equal is an error if err is one, or got is not want.
func Equal[T comparable](what string, got T, err error, want T) error {
	if err != nil || got != want {
		return fmt.Errorf("%s: %v, %v; want %v", what, got, err, want)
	}
	return nil
}

// Says is an error unless err is one with text in it.
func Says(err error, text string) error {
	if err == nil || !strings.Contains(err.Error(), text) {
		return fmt.Errorf("%v does not say %q", err, text)
	}
	return nil
}

// Within tries again until probe holds, for 30 seconds.
func Within(what string, probe func() bool) error {
	for deadline := time.Now().Add(30 * time.Second); !probe(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("not in 30 s: %s", what)
		}
	}
	return nil
}
