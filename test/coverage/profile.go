package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

const modulePrefix = "sigrun/"

type position struct{ line, column int }

// block is a run of statements that are executed together.
type block struct {
	file       string // relative to the project's root
	start, end position
	statements int
	covered    bool
}

// readProfile parses the text format of `go tool covdata textfmt`. It returns each block once, in the order of the
// source, although the profile may list it for several programs.
func readProfile(r io.Reader) ([]block, error) {
	covered := map[block]bool{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		file, numbers, _ := strings.Cut(lines.Text(), ":")
		if file == "mode" {
			continue
		}

		b := block{file: strings.TrimPrefix(file, modulePrefix)}
		var count uint64
		_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d",
			&b.start.line, &b.start.column, &b.end.line, &b.end.column, &b.statements, &count)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", lines.Text(), err)
		}
		covered[b] = covered[b] || count > 0
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(covered) == 0 {
		return nil, errors.New("the profile is empty")
	}

	blocks := slices.SortedFunc(maps.Keys(covered), func(a, b block) int {
		return cmp.Or(strings.Compare(a.file, b.file), a.start.line-b.start.line, a.start.column-b.start.column)
	})
	for i, b := range blocks {
		blocks[i].covered = covered[b]
	}
	return blocks, nil
}

// row sums up the blocks of a folder or a package.
type row struct {
	name                string
	covered, statements int
}

func (r row) percent() float64 { return 100 * float64(r.covered) / float64(max(r.statements, 1)) }

// summarize returns a row for each name that group gives to a file, sorted by name.
func summarize(blocks []block, group func(file string) string) []row {
	rows := map[string]row{}
	for _, b := range blocks {
		name := group(b.file)
		r := rows[name]
		r.name = name
		r.statements += b.statements
		if b.covered {
			r.covered += b.statements
		}
		rows[name] = r
	}
	return slices.SortedFunc(maps.Values(rows), func(a, b row) int { return strings.Compare(a.name, b.name) })
}

func packageOf(file string) string { return path.Dir(file) }

// folderOf returns "internal/x" for all that lies below that folder, and the first folder for other files.
func folderOf(file string) string {
	folders := strings.Split(path.Dir(file), "/")
	if folders[0] == "internal" && len(folders) > 1 {
		return path.Join(folders[:2]...)
	}
	return folders[0]
}
