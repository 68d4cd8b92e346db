package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"strings"
)

const (
	maxColumns = 120
	tabColumns = 4
)

// checkWidth finds the lines that are too wide. A string literal cannot be broken without hiding it from a search, so
// it may run over the limit if it has its line to itself.
func checkWidth(file *File) []Finding {
	var findings []Finding
	var exempt map[int]bool
	for i, line := range strings.Split(file.text, "\n") {
		width := columns(line)
		if width <= maxColumns {
			continue
		}
		if exempt == nil {
			exempt = literalLines(file)
		}
		if !exempt[i+1] {
			findings = append(findings, Finding{Rule: "width", Subject: file.Path,
				Where: fmt.Sprintf("%s:%d", file.Path, i+1),
				Text:  fmt.Sprintf("%d columns, at most %d", width, maxColumns)})
		}
	}
	return findings
}

func columns(line string) int {
	n := 0
	for _, r := range line {
		if r == '\t' {
			n += tabColumns - n%tabColumns
		} else {
			n++
		}
	}
	return n
}

// literalLines returns the numbers of the lines that hold nothing but punctuation and one string literal, or a part of
// a raw one.
func literalLines(file *File) map[int]bool {
	lines := map[int]bool{}
	for node := range ast.Preorder(file.Syntax) {
		literal, ok := node.(*ast.BasicLit)
		if !ok || literal.Kind != token.STRING {
			continue
		}
		start, end := file.set.Position(literal.Pos()), file.set.Position(literal.End())
		before := file.text[start.Offset-(start.Column-1) : start.Offset]
		after, _, _ := strings.Cut(file.text[end.Offset:], "\n")
		for line := start.Line; line <= end.Line; line++ {
			sharesStart := line == start.Line && !isPunctuation(before)
			sharesEnd := line == end.Line && !isPunctuation(after)
			lines[line] = !sharesStart && !sharesEnd
		}
	}
	return lines
}

func isPunctuation(text string) bool { return strings.Trim(text, " \t(){},+") == "" }
