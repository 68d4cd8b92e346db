// Package lint enforces the project's style rules. None of its code runs in the server.
// `go test ./internal/testkit/lint` reads the whole source tree and checks
//
//   - import direction, against the order in deps.txt;
//   - doors: time, randomness, files, system calls, unsafe and the like are used only
//     where doors.go says, with the reason;
//   - sizes: the lines of functions and files;
//   - that lines end at 120 columns, and that the header of an if or a switch does one thing;
//   - that packages and exported names have their comments, and that no comment
//     holds a note to self.
//
// Code that has to break a rule is listed in exceptions.txt with the reason. A size
// exception is a ratchet: it states a size that must not be exceeded. An exception that
// is no longer needed also fails the tests.
package lint

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Finding is one breach of one rule.
type Finding struct {
	Rule    string // the first word of an exception
	Subject string // what an exception has to name
	Size    int    // the line count, for a size rule; otherwise 0
	Where   string // file:line
	Text    string // human-readable message
}

// String is the finding as a compiler would print it.
func (f Finding) String() string {
	return fmt.Sprintf("%s: %s [%s %s]", f.Where, f.Text, f.Rule, f.Subject)
}

// File is one Go file of the tree.
type File struct {
	Path   string // from the project's root, with slashes
	Folder string // directory of Path; "." for the root
	Test   bool   // a _test.go file
	Lines  int
	Syntax *ast.File
	set    *token.FileSet
	text   string
}

// where is the position of node for a Finding.
func (f *File) where(node ast.Node) string {
	return fmt.Sprintf("%s:%d", f.Path, f.set.Position(node.Pos()).Line)
}

// lineCount is the number of lines that node spans.
func (f *File) lineCount(node ast.Node) int {
	return f.set.Position(node.End()).Line - f.set.Position(node.Pos()).Line + 1
}

func importPath(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, `"`) }

// Tree is the source of the project, or of a part of it in tests of the rules.
type Tree struct {
	Files []*File // sorted by path
}

// ReadTree parses every Go file of fsys, whatever its build tags. Left out are the folders that the go tool ignores,
// and the modules that import nothing of the project.
func ReadTree(fsys fs.FS) (*Tree, error) {
	tree, set := &Tree{}, token.NewFileSet()
	err := fs.WalkDir(fsys, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (ignored(entry.Name()) || isOtherModule(fsys, name)):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		file, err := readFile(fsys, name, set)
		if err == nil {
			tree.Files = append(tree.Files, file)
		}
		return err
	})
	slices.SortFunc(tree.Files, func(a, b *File) int { return cmp.Compare(a.Path, b.Path) })
	return tree, err
}

func ignored(folder string) bool {
	hidden := folder != "." && (folder[0] == '.' || folder[0] == '_')
	return hidden || folder == "testdata" || folder == "node_modules"
}

// clientsModule is the folder of the suites that need client libraries, a terminal emulator or a browser.
const clientsModule = "test/e2e/clients"

func isOtherModule(fsys fs.FS, folder string) bool {
	_, err := fs.Stat(fsys, path.Join(folder, "go.mod"))
	return folder != "." && folder != clientsModule && err == nil
}

func readFile(fsys fs.FS, name string, set *token.FileSet) (*File, error) {
	text, err := fs.ReadFile(fsys, name)
	if err != nil {
		return nil, err
	}
	const mode = parser.ParseComments | parser.SkipObjectResolution
	syntax, err := parser.ParseFile(set, filepath.ToSlash(name), text, mode)
	if err != nil {
		return nil, err
	}
	return &File{
		Path: name, Folder: path.Dir(name), Test: strings.HasSuffix(name, "_test.go"),
		Lines: strings.Count(string(text), "\n"), Syntax: syntax, set: set, text: string(text),
	}, nil
}

// Packages are the files of each folder, by folder.
func (t *Tree) Packages() map[string][]*File {
	packages := map[string][]*File{}
	for _, file := range t.Files {
		packages[file.Folder] = append(packages[file.Folder], file)
	}
	return packages
}

// Check applies all rules.
func (t *Tree) Check(deps *Deps) []Finding {
	findings := deps.Check(t)
	findings = append(findings, checkDoors(t, deps)...)
	findings = append(findings, checkSizes(t)...)
	findings = append(findings, checkComments(t)...)
	for _, file := range t.Files {
		findings = append(findings, checkHeaders(file)...)
		findings = append(findings, checkWidth(file)...)
	}
	slices.SortFunc(findings, func(a, b Finding) int { return cmp.Compare(a.Where, b.Where) })
	return findings
}
