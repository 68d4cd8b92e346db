package jsoncmd

import "sigrun/internal/module/json/jsondoc"

// kindSet is the kinds of values that a command works on, with a bit for each jsondoc.Kind.
type kindSet uint8

const (
	aString  kindSet = 1 << jsondoc.String
	aBool    kindSet = 1 << jsondoc.Bool
	aNumber  kindSet = 1<<jsondoc.Int | 1<<jsondoc.Float
	anArray  kindSet = 1 << jsondoc.Array
	anObject kindSet = 1 << jsondoc.Object
	anyKind          = ^kindSet(0)
)

// has reports whether the kind of v is in the set.
func (k kindSet) has(v jsondoc.Value) bool { return k&(1<<v.Kind()) != 0 }
