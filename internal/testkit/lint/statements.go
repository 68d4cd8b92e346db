package lint

import (
	"go/ast"
	"go/token"
	"slices"
)

// checkHeaders finds the if and switch statements whose header does two things. A header may hold a statement only to
// get what its condition tests: it declares a variable, or it assigns err or ok.
func checkHeaders(file *File) []Finding {
	var findings []Finding
	ast.Inspect(file.Syntax, func(node ast.Node) bool {
		statement, conditions := header(node)
		if statement != nil && !testsResult(statement, conditions) {
			findings = append(findings, Finding{Rule: "header", Subject: file.Path, Where: file.where(statement),
				Text: "one statement does one thing: move this one out of the header"})
		}
		return true
	})
	return findings
}

// header returns the statement in the header of an if or a switch, and the expressions that choose the branch.
func header(node ast.Node) (statement ast.Stmt, conditions []ast.Node) {
	switch n := node.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, condition := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, condition)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

// testsResult reports whether one of the conditions uses a result of statement.
func testsResult(statement ast.Stmt, conditions []ast.Node) bool {
	results := resultNames(statement)
	for _, condition := range conditions {
		for node := range ast.Preorder(condition) {
			if name, ok := node.(*ast.Ident); ok && slices.Contains(results, name.Name) {
				return true
			}
		}
	}
	return false
}

// resultNames returns the variables that statement declares, or err and ok if it assigns them.
func resultNames(statement ast.Stmt) []string {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return nil
	}
	var names []string
	for _, left := range assignment.Lhs {
		name, ok := left.(*ast.Ident)
		if !ok {
			continue
		}
		isStatus := name.Name == "err" || name.Name == "ok"
		if assignment.Tok == token.DEFINE || assignment.Tok == token.ASSIGN && isStatus {
			names = append(names, name.Name)
		}
	}
	return names
}
