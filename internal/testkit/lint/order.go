package lint

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
)

const (
	maxUnordered = 2000 // lines without tests; the files of a larger package have an order
	orderFile    = "internal/testkit/lint/order.txt"
)

// Orders are the lines of order.txt. The key is a package as deps.txt names it, the
// value its files without ".go", lowest first.
type Orders map[string][]string

// ParseOrders parses lines of the form "package: file file ...".
func ParseOrders(text string) (Orders, error) {
	orders := Orders{}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, files, ok := strings.Cut(line, ": ")
		if !ok || orders[name] != nil {
			return nil, fmt.Errorf("order.txt:%d: want one line for each package: \"package: file file ...\"", i+1)
		}
		orders[name] = strings.Fields(files)
	}
	return orders, nil
}

// ordered reports whether the package is large enough to need an order.
func (pkg *typedPackage) ordered() bool { return pkg.lines > maxUnordered }

// stem is how order.txt writes a file.
func stem(file string) string { return strings.TrimSuffix(path.Base(file), ".go") }

// checkOrder holds a package to its line of order.txt, which is nil if there is none.
func (p *Program) checkOrder(pkg *typedPackage, order []string) []Finding {
	graph, name := p.fileGraph(pkg), nameOf(pkg.folder)
	if !slices.Equal(slices.Sorted(slices.Values(order)), slices.Sorted(maps.Keys(graph))) {
		best := graph.bestOrder(order)
		n, list := graph.backwardUses(best)
		return []Finding{{Rule: "order-line", Subject: name, Where: orderFile,
			Text: fmt.Sprintf("the package needs a line that lists each file once. %s%s", proposal(name, best, n), list)}}
	}
	n, list := graph.backwardUses(order)
	if n == 0 {
		return nil
	}
	text := fmt.Sprintf("%d uses run against the order in %s:\n%s", n, orderFile, list)
	best := graph.bestOrder(order)
	if fewer, _ := graph.backwardUses(best); fewer < n {
		text += proposal(name, best, fewer)
	}
	return []Finding{{Rule: "order", Subject: pkg.folder, Size: n, Where: pkg.folder, Text: text}}
}

func proposal(name string, order []string, backward int) string {
	return fmt.Sprintf("The best order found has %d uses against it:\n%s: %s\n", backward, name, strings.Join(order, " "))
}

// fileGraph collects what each file of pkg uses of the others.
func (p *Program) fileGraph(pkg *typedPackage) fileGraph {
	graph := fileGraph{}
	for _, file := range pkg.files {
		used := map[string][]string{}
		for node := range ast.Preorder(file.Syntax) {
			ident, _ := node.(*ast.Ident)
			object := pkg.uses[ident]
			if object == nil || object.Pkg() != pkg.types {
				continue
			}
			home, name := stem(p.set.File(object.Pos()).Name()), orderedName(object)
			if name != "" && home != stem(file.Path) && !slices.Contains(used[home], name) {
				used[home] = append(used[home], name)
			}
		}
		graph[stem(file.Path)] = used
	}
	return graph
}

// orderedName returns "name" or "Type.name" if the order applies to object, else "".
// It does not apply to types and fields, nor to the methods of an interface: like a
// field that holds a function, they are the proper way for a lower file to call up.
func orderedName(object types.Object) string {
	switch object := object.(type) {
	case *types.Const, *types.Var:
		if object.Parent() == object.Pkg().Scope() {
			return object.Name()
		}
	case *types.Func:
		receiver := object.Origin().Signature().Recv()
		if receiver == nil {
			return object.Name()
		}
		if !types.IsInterface(receiver.Type()) {
			unqualified := types.TypeString(receiver.Type(), types.RelativeTo(object.Pkg()))
			return strings.TrimPrefix(unqualified, "*") + "." + object.Name()
		}
	}
	return ""
}
