// Command typecheck checks the types of a module's packages and tests. It compiles nothing, so it takes seconds even
// for a system whose packages are not in Go's build cache. GOOS, GOARCH and GOFLAGS apply as usual.
//
//	typecheck [-dir folder] [-tags list]
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	dir := flag.String("dir", ".", "the module's folder")
	tags := flag.String("tags", "", "build tags, separated by commas")
	flag.Parse()

	if err := check(*dir, *tags); err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(1)
	}
}

func check(dir, tags string) error {
	config := &packages.Config{
		Dir:        dir,
		BuildFlags: []string{"-tags=" + tags},
		Tests:      true,
		// With NeedDeps the loader reads the source of every dependency, and asks the compiler for nothing.
		Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps |
			packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesSizes,
	}
	loaded, err := packages.Load(config, "./...")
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
