// Package commands measures the server's CPU time on every command, with values of 1, 100 and 10,000 elements. It
// measures as package breadth does. A test holds its workloads against the table of commands.
//
// The files in the folder workloads describe data sets. Each line is one of these:
//
//	[name]        begins a data set
//	+ command     helps to build it
//	* command     likewise, once for each element
//	? command     has a reply that no workload may change, such as the size of a value
//	a ; b         a workload: commands that are measured together, because one undoes the other
//	a => b        a workload whose first part prepares a round, and is not measured
//
// A command may contain these marks:
//
//	{n} {half} {last}  the number of elements, half of it rounded up, and the highest index
//	<<text>>           the text once for each element, with spaces between; <<text|,>> has commas between
//	{i} {even}         the index of that element, and twice the index
//	{r}                a random index, the same in all measured commands of one repetition of a workload
//	{j}                the number of the repetition in its round
//	{seq}              a number that rises with each repetition
//	{x} {vector}       a random fraction below 1, and 32 of them as FP32
//	{dump}             the server's own reply to DUMP k
package commands

import (
	"embed"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"sigrun/bench/rig"
)

//go:embed workloads
var files embed.FS

// sizes are the numbers of elements.
var sizes = []int{1, 100, 10_000}

// DataSet is some keys of one size, and the workloads that run on them.
type DataSet struct {
	name      string
	elements  int
	setUp     []string // with their signs
	probes    []string
	workloads []string
}

// DataSets returns each data set in each size, with the workloads whose names match only. A data set without elements
// has one size.
func DataSets(only *regexp.Regexp) (sets []DataSet) {
	for _, described := range readDataSets() {
		for _, described.elements = range described.sizes() {
			d := described
			d.workloads = slices.DeleteFunc(slices.Clone(d.workloads), func(workload string) bool {
				return !only.MatchString(d.nameOf(workload))
			})
			if len(d.workloads) > 0 {
				sets = append(sets, d)
			}
		}
	}
	return sets
}

func (d DataSet) sizes() []int {
	isSized := func(line string) bool {
		return line[0] == '*' || strings.Contains(line, "<<") || strings.Contains(line, "{n}")
	}
	if slices.ContainsFunc(d.setUp, isSized) {
		return sizes
	}
	return sizes[:1]
}

// IsSmallest reports whether d has the least of its sizes.
func (d DataSet) IsSmallest() bool { return d.elements == sizes[0] }

// nameOf returns a name such as "list/100 LINDEX k {r}".
func (d DataSet) nameOf(workload string) string { return d.sized(d.name+"/{n} ") + workload }

func readDataSets() (sets []DataSet) {
	for _, file := range rig.Checked(fs.Glob(files, "workloads/*")) {
		for line := range strings.SplitSeq(string(rig.Checked(files.ReadFile(file))), "\n") {
			switch {
			case line == "" || line[0] == '#':
			case line[0] == '[':
				sets = append(sets, DataSet{name: strings.Trim(line, "[]")})
			default:
				sets[len(sets)-1].add(line)
			}
		}
	}
	return sets
}

func (d *DataSet) add(line string) {
	switch line[0] {
	case '+', '*':
		d.setUp = append(d.setUp, line)
	case '?':
		d.probes = append(d.probes, line[1:])
	default:
		d.workloads = append(d.workloads, line)
	}
}
