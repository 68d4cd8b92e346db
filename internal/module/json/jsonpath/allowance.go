package jsonpath

import "sigrun/internal/module/json/jsondoc"

const (
	// sharedSteps is the work that the paths of an Allowance have together, on top of their passes over the document.
	sharedSteps = 1 << 20
	// bytesPerValue is the weight of a value without its text.
	bytesPerValue = 8
)

// Allowance limits the work of several paths in one document. Each path adds a few passes over the document to it.
//
// The limit depends only on the paths and on the content of the document, not on how that is stored. So all servers
// agree on when it is spent. The zero value is ready for use.
type Allowance struct {
	paths, steps int64 // paths evaluated and steps spent so far
	stepsPerPath int64 // 0 until the document is measured
	spent        bool
}

// Each is like Path.Each, but charges a. All calls must have the same root.
func (a *Allowance) Each(p *Path, root jsondoc.Value, visit func(jsondoc.Value) bool) error {
	if a.spent {
		return ErrTooComplex
	}
	a.paths++
	return p.each(root, a, visit)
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
		a.stepsPerPath = StepsPerByte * weight(root) // a pass over the document, which few callers ever need
	}
	a.spent = a.steps > sharedSteps+a.paths*a.stepsPerPath
	return !a.spent
}

// weight estimates the size of v in bytes. Unlike Value.Size, it does not depend on how v is stored.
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
