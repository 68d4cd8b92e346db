package lint

import (
	"fmt"
	"go/types"
	"slices"
)

// The sizes beyond which a type is to be divided. Embedding does not divide it, so
// the fields and methods that it gets from the project's own types count too.
// Nor does turning a method into a function: one that takes the type first counts as its method.
const (
	maxFields  = 25
	maxMethods = 40
)

func (p *Program) checkTypeSizes(pkg *typedPackage) []Finding {
	var findings []Finding
	scope := pkg.types.Scope()
	functions := functionsByFirstParameter(scope)
	for _, name := range scope.Names() {
		declared, ok := scope.Lookup(name).(*types.TypeName)
		if !ok || declared.IsAlias() {
			continue
		}
		check := func(rule, unit string, n, limit int) {
			if n > limit {
				findings = append(findings, Finding{Rule: rule, Subject: pkg.folder + "." + name, Size: n,
					Where: p.where(declared.Pos()), Text: fmt.Sprintf("%d %s, at most %d", n, unit, limit)})
			}
		}
		check("struct", "fields", p.fieldCount(declared.Type(), nil), maxFields)
		check("methods", "methods", p.methodCount(declared.Type())+functions[declared], maxMethods)
	}
	return findings
}

// fieldCount returns the number of fields that the project gave a struct or a pointer
// to one, and 0 for other types. outer are the structs that embed it.
func (p *Program) fieldCount(t types.Type, outer []*types.Struct) int {
	if pointer, ok := types.Unalias(t).(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || slices.Contains(outer, s) {
		return 0
	}
	n := 0
	for field := range s.Fields() {
		switch {
		case !p.declares(field):
		case field.Embedded():
			n += max(1, p.fieldCount(field.Type(), append(outer, s)))
		default:
			n++
		}
	}
	return n
}

// methodCount returns the number of the project's methods that a variable of type t has.
func (p *Program) methodCount(t types.Type) int {
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	n := 0
	for method := range types.NewMethodSet(t).Methods() {
		if p.declares(method.Obj()) {
			n++
		}
	}
	return n
}

// functionsByFirstParameter counts the functions of a package by the type that they take first, or take a pointer to.
func functionsByFirstParameter(scope *types.Scope) map[*types.TypeName]int {
	counts := map[*types.TypeName]int{}
	for _, name := range scope.Names() {
		function, ok := scope.Lookup(name).(*types.Func)
		if !ok || function.Signature().Params().Len() == 0 {
			continue
		}
		first := function.Signature().Params().At(0).Type()
		if pointer, ok := first.(*types.Pointer); ok {
			first = pointer.Elem()
		}
		if named, ok := first.(*types.Named); ok {
			counts[named.Obj()]++
		}
	}
	return counts
}

// declares reports whether object is the project's own.
func (p *Program) declares(object types.Object) bool {
	return object.Pkg() != nil && p.packages[object.Pkg().Path()] != nil
}
