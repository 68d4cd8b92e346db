package lint

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// modulePath is the import path of the project's root.
const modulePath = "sigrun"

// rootName is how deps.txt writes the package at the project's root.
const rootName = "./"

// Deps are the rules of deps.txt.
type Deps struct {
	orders    []order // orders[0] covers every package
	forbidden []forbiddenPairs
	private   []string            // folders whose subfolders only they may import
	tests     []string            // folders that only tests and measurements use
	modules   map[string][]string // module path → the folders that may import it
}

// order lists folders so that each imports only from earlier ones.
type order []string

// forbiddenPairs says that no package of from imports a package of to.
type forbiddenPairs struct{ from, to []string }

// ParseDeps parses the text of deps.txt.
func ParseDeps(text string) (*Deps, error) {
	d := &Deps{modules: map[string][]string{}}
	for line := range strings.Lines(strings.ReplaceAll(text, "\n\t", " ")) {
		rule, _, _ := strings.Cut(line, "#")
		words := strings.Fields(rule)
		if len(words) > 0 && !d.add(words[0], words[1:]) {
			return nil, fmt.Errorf("deps.txt: cannot read %q", line)
		}
	}
	if len(d.orders) == 0 {
		return nil, fmt.Errorf("deps.txt has no order")
	}
	return d, nil
}

// add adds one rule, and reports whether it is well formed.
func (d *Deps) add(kind string, words []string) bool {
	arrow := slices.Index(words, "->")
	switch {
	case kind == "order":
		d.orders = append(d.orders, words)
	case kind == "private":
		d.private = append(d.private, words...)
	case kind == "tests":
		d.tests = append(d.tests, words...)
	case kind == "forbid" && arrow > 0:
		d.forbidden = append(d.forbidden, forbiddenPairs{from: words[:arrow], to: words[arrow+1:]})
	case kind == "module" && len(words) > 1:
		d.modules[strings.TrimSuffix(words[0], ":")] = words[1:]
	default:
		return false
	}
	return true
}

// nameOf is how deps.txt writes the folder.
func nameOf(folder string) string {
	if folder == "." {
		return rootName
	}
	if name, internal := strings.CutPrefix(folder, "internal/"); internal {
		return name
	}
	return "./" + folder
}

// enclosing returns the folder that matches pattern and is name or lies above it; "" if there is none.
func enclosing(pattern, name string) string {
	depth := strings.Count(pattern, "/") + 1
	elements := strings.Split(name, "/")
	folder := strings.Join(elements[:min(depth, len(elements))], "/")
	if matches, _ := path.Match(pattern, folder); !matches {
		return ""
	}
	return folder
}

// within reports whether name is one of the folders, or lies beneath one.
func within(folders []string, name string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return enclosing(folder, name) != "" })
}

// place returns the position of a package in o, and the folder of its entry. An entry that names the folder wins over
// a pattern. The folder is empty if o has no place for the package.
func (o order) place(name string) (position int, folder string) {
	for i, pattern := range o {
		found := enclosing(pattern, name)
		if found == pattern {
			return i, found
		}
		if found != "" {
			position, folder = i, found
		}
	}
	return position, folder
}

// forTests reports whether file is a test, or belongs to a package that only tests use.
func (d *Deps) forTests(file *File) bool {
	return file.Test || within(d.tests, nameOf(file.Folder))
}

// Check returns every import that deps.txt does not allow.
func (d *Deps) Check(t *Tree) []Finding {
	var findings []Finding
	for _, file := range t.Files {
		name := nameOf(file.Folder)
		if _, folder := d.orders[0].place(name); folder == "" && !within(d.tests, name) {
			findings = append(findings, Finding{Rule: "place", Subject: file.Folder, Where: file.Path + ":1",
				Text: "the package has no place in the order of deps.txt"})
		}
		for _, spec := range file.Syntax.Imports {
			target := importPath(spec)
			why := d.refuse(file, target)
			if why == "" && isOurs(target) && spec.Name != nil && spec.Name.Name != "_" {
				why = "a package of the project needs no alias: rename what clashes with it"
			}
			if why != "" {
				findings = append(findings, Finding{Rule: "import", Subject: file.Folder + " " + target,
					Where: file.where(spec), Text: why})
			}
		}
	}
	return findings
}

func isOurs(target string) bool { return strings.HasPrefix(target+"/", modulePath+"/") }

// refuse says why file may not import target; "" if it may.
func (d *Deps) refuse(file *File, target string) string {
	if !isOurs(target) {
		return d.refuseModule(file, target)
	}
	from := nameOf(file.Folder)
	to := nameOf(path.Clean("." + strings.TrimPrefix(target, modulePath)))
	switch {
	case within(d.tests, to) && !d.forTests(file):
		return target + " is for tests"
	case d.forTests(file):
		return ""
	}
	for _, o := range d.orders {
		ownPosition, own := o.place(from)
		otherPosition, other := o.place(to)
		bothListed := own != "" && other != ""
		if bothListed && own != other && otherPosition >= ownPosition {
			return fmt.Sprintf("%s does not come before %s in deps.txt", other, own)
		}
	}
	for _, owner := range d.private {
		if strings.HasPrefix(to, owner+"/") && enclosing(owner, from) == "" {
			return fmt.Sprintf("%s is a part of %s, and private to it", to, owner)
		}
	}
	for _, pairs := range d.forbidden {
		if slices.Contains(pairs.from, from) && slices.Contains(pairs.to, to) {
			return fmt.Sprintf("deps.txt forbids %s to import %s", from, to)
		}
	}
	return ""
}

// refuseModule says why file may not import target, which is not ours.
func (d *Deps) refuseModule(file *File, target string) string {
	if first, _, _ := strings.Cut(target, "/"); !strings.Contains(first, ".") {
		return "" // the standard library
	}
	for module, users := range d.modules {
		if target != module && !strings.HasPrefix(target, module+"/") {
			continue
		}
		allowedInTests := d.forTests(file) && slices.Contains(users, "tests")
		if allowedInTests || within(users, nameOf(file.Folder)) {
			return ""
		}
		return fmt.Sprintf("deps.txt does not let this package use %s", module)
	}
	return fmt.Sprintf("deps.txt names no module for %s", target)
}
