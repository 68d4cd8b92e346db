package jsonpath

import "sigrun/internal/module/json/jsondoc"

const (
	// sharedSteps is the work that the paths of an Allowance have together, beyond their passes.
	sharedSteps = 1 << 20
	// bytesPerValue is what a value weighs without its text.
	bytesPerValue = 8
)

// Allowance limits the work of several paths in one document. Each path adds a few passes over the
// document to it. It depends only on the paths and on the content of the document, so all servers
// agree on when it is spent. The zero value is ready for use.
type Allowance struct {
	paths, steps int64 // so far
	stepsPerPath int64 // 0 until the document is measured
	spent        bool
}

// Each is Path.Each at the expense of a. All calls must have the same root.
func (a *Allowance) Each(p *Path, root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	if a.spent {
		return ErrTooComplex
	}
	a.paths++
	f := Finder{placeless: true, allowance: a}
	return f.Each(p, root, visit)
}

// Err is ErrTooComplex once a is spent, and nil before.
func (a *Allowance) Err() error {
	if a.spent {
		return ErrTooComplex
	}
	return nil
}

// spend charges n steps, and reports whether they may be done.
func (a *Allowance) spend(n int, root jsondoc.Value) bool {
	a.steps += int64(n)
	if a.steps <= sharedSteps {
		return true
	}
	if a.stepsPerPath == 0 {
		a.stepsPerPath = StepsPerByte * weight(root) // few get this far, and have to measure
	}
	a.spent = a.steps > sharedSteps+a.paths*a.stepsPerPath
	return !a.spent
}

// sizeOf is the bytes of v that work is charged for.
func (f *Finder) sizeOf(v jsondoc.Value) int {
	if f.allowance != nil {
		return int(weight(v))
	}
	return v.Size()
}

// weight is about the bytes of v. Unlike its size, it does not depend on how v is stored.
func weight(v jsondoc.Value) int64 {
	n := int64(bytesPerValue)
	switch v.Kind() {
	case jsondoc.String:
		n += int64(len(v.Bytes()))
	case jsondoc.Array:
		for element := range v.Elements() {
			n += weight(element)
		}
	case jsondoc.Object:
		for name, member := range v.Members() {
			n += int64(len(name)) + weight(member)
		}
	}
	return n
}
