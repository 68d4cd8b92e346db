// Command coverage summarizes a coverage profile for `make cover`. It reads the profile from standard input, prints a
// line for each top-level folder, and fails if a folder or the total misses its bar.
//
//	-total N     the bar for all statements, in percent
//	-folder N    the bar for each folder
//	-packages    print a line for each package, and check no bar
//	-uncovered   print the lines that no test has executed, and check no bar
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
)

// bars are the least coverage that passes, in percent of the statements.
type bars struct{ total, folder float64 }

func main() {
	byPackage := flag.Bool("packages", false, "print a line for each package")
	uncovered := flag.Bool("uncovered", false, "print the lines that no test has executed")
	var least bars
	flag.Float64Var(&least.total, "total", 0, "the bar for all statements, in percent")
	flag.Float64Var(&least.folder, "folder", 0, "the bar for each folder, in percent")
	flag.Parse()

	blocks, err := readProfile(os.Stdin)
	switch {
	case err != nil:
	case *uncovered:
		printUncovered(os.Stdout, blocks)
	case *byPackage:
		printRows(os.Stdout, summarize(blocks, packageOf))
	default:
		err = report(os.Stdout, blocks, least)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// report prints the folders and the total. It returns an error for each that misses its bar.
func report(w io.Writer, blocks []block, least bars) error {
	folders := summarize(blocks, folderOf)
	total := summarize(blocks, func(string) string { return "total" })
	printRows(w, folders)
	printRows(w, total)
	return errors.Join(checkBar(folders, least.folder), checkBar(total, least.total))
}

func checkBar(rows []row, bar float64) error {
	var errs []error
	for _, r := range rows {
		if r.percent() < bar {
			errs = append(errs, fmt.Errorf("%s: the tests cover less than %v %%", r.name, bar))
		}
	}
	return errors.Join(errs...)
}

func printRows(w io.Writer, rows []row) {
	for _, r := range rows {
		fmt.Fprintf(w, "%5.1f %%  %6d of %6d  %s\n", r.percent(), r.covered, r.statements, r.name)
	}
}

func printUncovered(w io.Writer, blocks []block) {
	for _, b := range blocks {
		if !b.covered && b.statements > 0 {
			fmt.Fprintf(w, "%s:%d-%d\n", b.file, b.start.line, b.end.line)
		}
	}
}
