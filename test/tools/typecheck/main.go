// Command typecheck checks the types of packages and their tests. It compiles nothing, so it takes seconds even
// for a system whose packages are not in Go's build cache. GOOS, GOARCH and GOFLAGS apply as usual.
//
//	typecheck [-tags list] packages
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	tags := flag.String("tags", "", "build tags, separated by commas")
	flag.Parse()

	if err := check(flag.Args(), *tags); err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(1)
	}
}

func check(patterns []string, tags string) error {
	config := &packages.Config{
		BuildFlags: []string{"-tags=" + tags},
		Tests:      true,
		// With NeedDeps the loader reads the source of every dependency, and asks the compiler for nothing.
		Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps |
			packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesSizes,
	}
	loaded, err := packages.Load(config, patterns...)
	if err != nil {
		return err
	}
	if len(loaded) == 0 {
		return errors.New("no packages")
	}
	if n := packages.PrintErrors(loaded); n > 0 {
		return fmt.Errorf("%d errors", n)
	}
	return nil
}
