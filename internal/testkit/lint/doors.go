package lint

import (
	"fmt"
	"go/ast"
	"path"
	"slices"
	"strings"
)

// door limits an import, or some of its names, to a few packages. Tests are exempt unless inTests is set.
type door struct {
	imports string   // the import path
	names   []string // the banned names of that package; none bans the import
	folders []string // where it is allowed, named as in deps.txt
	inTests bool     // banned in tests too, the folders above excepted
	why     string
}

// nowhere is the empty list of allowed folders, for something that is banned everywhere.
var nowhere []string

var doors = []door{
	{
		imports: "sigrun/internal/exec", names: []string{"Engine", "EngineOf"},
		folders: []string{"server", "admin", "script", "cluster/clustercmd", "repl/replcmd"},
		why:     "a service gets an exec.Background, and whatever else it uses as options",
	},
	{
		imports: "time",
		names: []string{"Now", "Since", "Until", "After", "AfterFunc", "Sleep", "Tick", "NewTimer",
			"NewTicker"},
		folders: []string{"base/clock"},
		why:     "time comes from internal/base/clock, so that tests can move it",
	},
	{
		imports: "math/rand", folders: []string{"base/rng"}, inTests: true,
		why: "chance comes from internal/base/rng, so that a seed repeats a run",
	},
	{
		imports: "math/rand/v2", folders: []string{"base/rng"}, inTests: true,
		why: "chance comes from internal/base/rng, so that a seed repeats a run",
	},
	{
		imports: "crypto/rand", folders: []string{"base/rng"},
		why: "chance comes from internal/base/rng",
	},
	{
		imports: "os",
		names: []string{"Open", "Create", "OpenFile", "ReadFile", "WriteFile", "ReadDir", "Remove", "RemoveAll",
			"Rename", "Mkdir", "MkdirAll", "MkdirTemp", "CreateTemp", "Stat", "Lstat", "Truncate", "Link",
			"Symlink", "Chmod", "Chown", "Chdir", "Chtimes", "DirFS", "OpenRoot"},
		folders: []string{"sys/vfs"},
		why:     "files are reached through internal/sys/vfs, so that tests can make them fail and crash",
	},
	{
		imports: "os", names: []string{"Exit"}, folders: []string{"./cmd"},
		why: "only a command may end the process: everything else must be embeddable",
	},
	{
		imports: "unsafe", inTests: true,
		folders: []string{
			"sys/offheap", "sys/bigbuf", "sys/thread", "sys/proc", "sys/vfs", "ds", "net/netio", "storage/keyspace",
			"datatype/list/quicklist", "datatype/stream/streamlog", "module/bloom/sketch", "module/json/jsondoc",
			"module/search/postings", "module/search/suggest", "module/timeseries/series", "module/vectorset/vset",
		},
		why: "memory outside the type system is handled in few packages that are fuzzed for it",
	},
	{
		imports: "syscall", folders: []string{"sys", "net/netio", "tools/loadgen", "server", "./cmd"},
		why: "system calls differ between systems: they stay in the packages that hide that",
	},
	{
		imports: "golang.org/x/sys/unix", folders: []string{"sys", "net/netio", "tools/loadgen", "server"},
		why: "system calls differ between systems: they stay in the packages that hide that",
	},
	{
		imports: "sigrun/internal/storage/tier", folders: []string{"storage/value", "storage/keyspace", "server"},
		why: "cold values are reached through keyspace.Cold, keyspace.Fetch and keyspace.Tier",
	},
	{
		imports: "C", folders: nowhere, inTests: true,
		why: "the server is one static binary without cgo",
	},
	{
		imports: "log", folders: nowhere,
		why: "the log's lines have the form that tools for Valkey wait for",
	},
	{
		imports: "fmt", names: []string{"Print", "Printf", "Println"}, folders: []string{"./cmd"},
		why: "only a command writes to standard output",
	},
	{
		imports: "regexp", folders: []string{"module/json/jsonpath", "datatype/array/ere"}, // for clients' regexps
		why: "what clients send is parsed by hand, in linear time and without allocations",
	},
	{
		imports: "reflect", folders: []string{"net/netio"}, // for the buffers of a tls.Conn
		why: "tables and types say it at compile time",
	},
}

func (d *door) allows(file *File, deps *Deps) bool {
	return within(d.folders, nameOf(file.Folder)) || deps.forTests(file) && !d.inTests
}

func checkDoors(t *Tree, deps *Deps) []Finding {
	var findings []Finding
	for _, file := range t.Files {
		for _, spec := range file.Syntax.Imports {
			target := importPath(spec)
			for i := range doors {
				if d := &doors[i]; d.imports == target && !d.allows(file, deps) {
					findings = append(findings, d.breaches(file, spec)...)
				}
			}
		}
	}
	return findings
}

// breaches returns a finding for each banned use of the import spec in file.
func (d *door) breaches(file *File, spec *ast.ImportSpec) []Finding {
	if len(d.names) == 0 {
		return []Finding{d.breach(file, spec, d.imports)}
	}
	local := path.Base(d.imports)
	if spec.Name != nil {
		local = spec.Name.Name
	}
	var findings []Finding
	ast.Inspect(file.Syntax, func(node ast.Node) bool {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if x, ok := selector.X.(*ast.Ident); ok && x.Name == local && slices.Contains(d.names, selector.Sel.Name) {
			findings = append(findings, d.breach(file, selector, d.imports+"."+selector.Sel.Name))
		}
		return true
	})
	return findings
}

func (d *door) breach(file *File, node ast.Node, what string) Finding {
	text := fmt.Sprintf("%s: %s", what, d.why)
	if len(d.folders) > 0 {
		text += fmt.Sprintf(" (allowed in %s)", strings.Join(d.folders, ", "))
	}
	return Finding{Rule: "door", Subject: file.Path + " " + what, Where: file.where(node), Text: text}
}
