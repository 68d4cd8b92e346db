package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/persist"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/server"
	"sigrun/internal/storage/aof/aofcheck"
	"sigrun/internal/sys/logs"
)

const checkAOFUsage = "Usage: %s [--fix|--truncate-to-timestamp $timestamp] <file.manifest|file.aof>\n"

const checkAOFHelp = checkAOFUsage + `
Reads the whole append-only file and reports any corruption.
--fix truncates it at the first error, which discards all later writes. Stop the server and copy the file first.
`

// runCheckAOF checks an append-only file, or all files of a manifest, and truncates the last if it is told to. It
// returns 0 if the files are valid then.
func runCheckAOF(name string, args []string) int {
	if len(args) == 1 && isVersion(args[0]) {
		printVersion("valkey-check-aof")
		return 0
	}
	log := logs.New(logs.Options{PID: os.Getpid(), Clock: clock.Real, Stdout: os.Stdout})
	o := aofcheck.Options{
		FS:      filesWithProgress(),
		Out:     os.Stdout,
		Clock:   clock.Real,
		Tool:    filepath.Base(name),
		Confirm: confirm,
		Logf:    log.Logf,
	}
	switch {
	case len(args) == 1 && isHelp(args[0]):
		fmt.Printf(checkAOFHelp, name)
		return 0
	case len(args) == 1:
	case len(args) == 2 && args[0] == "--fix":
		o.Fix = true
	case len(args) == 3 && args[0] == "--truncate-to-timestamp":
		until, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil {
			fmt.Println("Invalid timestamp, aborting...")
			return 1
		}
		o.Until = until
	default:
		fmt.Printf(checkAOFUsage, name)
		return 1
	}
	o.Path = args[len(args)-1]

	values, err := rdbstat.New(clock.Real, nil)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer values.Close()
	o.Values = values
	if !checkAndLoad(&o) {
		return 1
	}
	return 0
}

// checkAndLoad is aofcheck.Check with a server that tries the commands.
func checkAndLoad(o *aofcheck.Options) (valid bool) {
	err := server.DryRun(func(r *persist.DryRun) {
		o.Load = r.Load
		valid = aofcheck.Check(o)
		if r.Partial {
			fmt.Fprintln(os.Stderr, "Note: not all keys were loaded, to save memory. "+
				"Unsupported options in commands on the remaining keys may have been missed.")
		}
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return valid
}

// confirm reads the answer to a question.
func confirm() bool {
	answer, _ := bufio.NewReader(os.Stdin).ReadString('\n') // none is a no
	return strings.HasPrefix(strings.ToLower(answer), "y")
}
