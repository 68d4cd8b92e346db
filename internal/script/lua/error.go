package lua

import "fmt"

// Error is a Lua error on its way up: any value, and where it was raised.
type Error struct {
	Value  Value
	Source string // chunk name of the innermost Lua function, such as "@user_script", or ""
	Line   int
	fatal  bool // cannot be caught by the script
}

// Error is the error's value as text.
func (e *Error) Error() string {
	if s, ok := e.Value.ToText(); ok {
		return s
	}
	return "(" + e.Value.TypeName() + ")"
}

// where returns "script:line: " of the innermost Lua function.
func (t *Thread) where() string {
	if f := t.caller(); f != nil && !t.fromNative {
		return f.where()
	}
	return ""
}

func (f *frame) where() string {
	if f.site == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", f.fn.proto.source.short, f.site.line)
}

// newError returns an error with the current position of the innermost Lua function.
func (t *Thread) newError(v Value, fatal bool) *Error {
	e := &Error{Value: v, fatal: fatal}
	if f := t.caller(); f != nil && f.site != nil {
		e.Source, e.Line = f.fn.proto.source.name, int(f.site.line)
	}
	return e
}

// Raise ends the current function with an error that pcall catches.
func (t *Thread) Raise(v Value) { panic(t.newError(v, false)) }
