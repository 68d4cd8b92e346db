package lint

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// Types are checked for one build, so that every machine gets the same findings.
const (
	referenceOS   = "linux"
	referenceArch = "amd64"
)

// Program is a tree with its declarations resolved: the build for linux/amd64, without
// build tags and without tests.
type Program struct {
	set      *token.FileSet
	packages map[string]*typedPackage // by import path
	outside  types.Importer           // the standard library and other modules
}

// typedPackage is one package of a Program.
type typedPackage struct {
	folder string
	files  []*File
	types  *types.Package
}

// TypeCheck resolves the names of the tree. It fails if the tree does not compile.
// It runs the go tool in the current folder to find packages from outside.
func (t *Tree) TypeCheck() (*Program, error) {
	p := &Program{set: t.set, packages: map[string]*typedPackage{}}
	for folder, files := range t.Packages() {
		pkg := &typedPackage{folder: folder}
		for _, file := range files {
			if !file.Test && inReferenceBuild(file) {
				pkg.files = append(pkg.files, file)
			}
		}
		p.packages[path.Join(modulePath, folder)] = pkg
	}
	exports, err := exportFiles(p.outsideImports())
	if err != nil {
		return nil, err
	}
	p.outside = importer.ForCompiler(t.set, "gc", func(target string) (io.ReadCloser, error) {
		return os.Open(exports[target])
	})
	for target := range p.packages {
		if _, err := p.Import(target); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func inReferenceBuild(file *File) bool {
	context := build.Context{
		GOOS: referenceOS, GOARCH: referenceArch, Compiler: "gc", ReleaseTags: build.Default.ReleaseTags,
		OpenFile: func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(file.text)), nil },
	}
	match, err := context.MatchFile(file.Folder, path.Base(file.Path))
	return match && err == nil
}

// outsideImports returns the import paths that lead out of the tree.
func (p *Program) outsideImports() []string {
	targets := map[string]bool{}
	for _, pkg := range p.packages {
		for _, file := range pkg.files {
			for _, spec := range file.Syntax.Imports {
				if target := importPath(spec); p.packages[target] == nil {
					targets[target] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(targets))
}

// exportFiles maps import paths to the compiler's export data in the build cache.
// Reading that is far cheaper than checking the standard library from source.
func exportFiles(targets []string) (map[string]string, error) {
	files := map[string]string{}
	if len(targets) == 0 {
		return files, nil
	}
	var stderr strings.Builder
	list := exec.Command("go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}")
	list.Args = append(list.Args, targets...)
	list.Env = append(os.Environ(), "GOOS="+referenceOS, "GOARCH="+referenceArch, "CGO_ENABLED=0")
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, stderr.String())
	}
	for line := range strings.Lines(string(out)) {
		target, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[target] = file
	}
	return files, nil
}

// Import implements [types.Importer]. It checks a package of the tree on first use.
func (p *Program) Import(target string) (*types.Package, error) {
	pkg := p.packages[target]
	if pkg == nil {
		return p.outside.Import(target)
	}
	if pkg.types != nil {
		if !pkg.types.Complete() {
			return nil, fmt.Errorf("import cycle through %s", target)
		}
		return pkg.types, nil
	}
	var syntax []*ast.File
	for _, file := range pkg.files {
		syntax = append(syntax, file.Syntax)
	}
	pkg.types = types.NewPackage(target, "")
	config := &types.Config{Importer: p, IgnoreFuncBodies: true}
	return pkg.types, types.NewChecker(config, p.set, pkg.types, nil).Files(syntax)
}

// where is the position of pos for a Finding.
func (p *Program) where(pos token.Pos) string {
	position := p.set.Position(pos)
	return fmt.Sprintf("%s:%d", position.Filename, position.Line)
}

// Check applies the rules that need types.
func (p *Program) Check() []Finding {
	var findings []Finding
	for _, target := range slices.Sorted(maps.Keys(p.packages)) {
		findings = append(findings, p.checkTypeSizes(p.packages[target])...)
	}
	return findings
}
