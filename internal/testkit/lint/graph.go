package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// fileGraph holds the uses between the files of a package: g[a][b] are the names
// that file a uses of file b, each once. Every file is a key of g.
type fileGraph map[string]map[string][]string

// backwardUses counts the uses of later files by earlier ones, and lists them with
// one line for each pair of files.
func (g fileGraph) backwardUses(order []string) (n int, list string) {
	for i, user := range order {
		for _, later := range order[i+1:] {
			if names := g[user][later]; len(names) > 0 {
				n += len(names)
				list += fmt.Sprintf("\t%s.go -> %s.go: %s\n", user, later, strings.Join(names, ", "))
			}
		}
	}
	return n, list
}

// bestOrder returns an order of all files with few backward uses, and with none if
// there is such an order. Among equals it prefers one close to hint, which may lack
// files or name unknown ones.
//
// The optimum is a minimum feedback arc set, which is NP-hard to find. So this is a
// local search that starts once from the hint and once from each file.
func (g fileGraph) bestOrder(hint []string) []string {
	var files []string
	for _, file := range slices.Concat(hint, slices.Sorted(maps.Keys(g))) {
		if _, known := g[file]; known && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	best := g.improve(slices.Clone(files))
	fewest, _ := g.backwardUses(best)
	for i := 0; i < len(files) && fewest > 0; i++ {
		order := g.improve(g.postorder(slices.Concat(files[i:], files[:i])))
		if n, _ := g.backwardUses(order); n < fewest {
			best, fewest = order, n
		}
	}
	return best
}

// postorder puts each file after the files that it uses, as far as cycles allow.
func (g fileGraph) postorder(files []string) []string {
	var order []string
	seen := map[string]bool{}
	var visit func(string)
	visit = func(file string) {
		if seen[file] {
			return
		}
		seen[file] = true
		for _, other := range files {
			if len(g[file][other]) > 0 {
				visit(other)
			}
		}
		order = append(order, file)
	}
	for _, file := range files {
		visit(file)
	}
	return order
}

// improve moves single files within order for as long as that removes backward uses.
func (g fileGraph) improve(order []string) []string {
	for moved := true; moved; {
		moved = false
		for from, file := range order {
			others := slices.Delete(order, from, from+1)
			// costs[i] is what the file costs at place i, compared with place 0.
			costs := make([]int, len(order))
			for i, other := range others {
				costs[i+1] = costs[i] + len(g[other][file]) - len(g[file][other])
			}
			to := from
			if least := slices.Min(costs); least < costs[from] {
				to, moved = slices.Index(costs, least), true
			}
			order = slices.Insert(others, to, file)
		}
	}
	return order
}
