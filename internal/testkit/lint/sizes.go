package lint

import (
	"fmt"
	"go/ast"
	"regexp"
)

// Size limits. A function is counted from "func" to its closing brace. Only hardFile applies to test files.
const (
	maxFunction = 70   // lines
	maxFile     = 600  // lines
	hardFile    = 1000 // lines; no exception goes beyond it, tests included
)

var generated = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)

func checkSizes(t *Tree) []Finding {
	var findings []Finding
	for _, file := range t.Files {
		if generated.MatchString(file.text) {
			continue
		}
		findings = append(findings, checkFileSize(file)...)
		if file.Test {
			continue
		}
		for _, decl := range file.Syntax.Decls {
			if function, ok := decl.(*ast.FuncDecl); ok {
				findings = append(findings, checkFunctionSize(file, function)...)
			}
		}
	}
	return findings
}

func checkFileSize(file *File) []Finding {
	limit, rule := maxFile, "file"
	if file.Test || file.Lines > hardFile {
		limit, rule = hardFile, "hard-file"
	}
	if file.Lines <= limit {
		return nil
	}
	return []Finding{{Rule: rule, Subject: file.Path, Size: file.Lines, Where: file.Path + ":1",
		Text: fmt.Sprintf("%d lines, at most %d", file.Lines, limit)}}
}

func checkFunctionSize(file *File, function *ast.FuncDecl) []Finding {
	n := file.lineCount(function)
	if n <= maxFunction {
		return nil
	}
	return []Finding{{Rule: "function", Subject: file.Folder + "." + functionName(function), Size: n,
		Where: file.where(function), Text: fmt.Sprintf("%d lines, at most %d", n, maxFunction)}}
}

// functionName is "Name", or "Type.Name" of a method.
func functionName(function *ast.FuncDecl) string {
	if function.Recv == nil || len(function.Recv.List) == 0 {
		return function.Name.Name
	}
	return receiverName(function.Recv.List[0].Type) + "." + function.Name.Name
}

// receiverName is the name of a method's type, without pointer and parameters.
func receiverName(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.StarExpr:
		return receiverName(e.X)
	case *ast.IndexExpr:
		return receiverName(e.X)
	case *ast.IndexListExpr:
		return receiverName(e.X)
	case *ast.Ident:
		return e.Name
	}
	return "?"
}
