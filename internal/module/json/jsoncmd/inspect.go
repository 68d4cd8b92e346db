package jsoncmd

import (
	"cmp"
	"strconv"

	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// kinds is a set of kinds.
type kinds uint8

const (
	strings  kinds = 1 << jsondoc.String
	booleans kinds = 1 << jsondoc.Bool
	numbers  kinds = 1<<jsondoc.Int | 1<<jsondoc.Float
	arrays   kinds = 1 << jsondoc.Array
	objects  kinds = 1 << jsondoc.Object
	anyKind        = ^kinds(0)
)

func (k kinds) has(v jsondoc.Value) bool { return k>>v.Kind()&1 != 0 }

// orNot ends the error about a legacy path that has no match of these kinds.
var orNot = map[kinds]string{
	strings: " or not a string", booleans: " or not a bool", numbers: " or does not contains a number",
	arrays: " or not an array", objects: " or not an object",
}

// writeMatches replies with an array that has null for matches of other kinds.
func (c *call) writeMatches(k kinds, write form) error {
	mark := c.w.Mark()
	n, err := c.eachMatch(func(_ int, v jsondoc.Value) {
		if k.has(v) {
			write(c.w, v)
		} else {
			c.w.Null()
		}
	})
	if err == nil {
		c.w.PatchArray(mark, n)
	}
	return err
}

// miss is a reason why a reader has no value to describe. Each command has its own replies to them.
type miss uint8

const (
	hit         miss = iota // or an error
	noKey                   // with a JSONPath
	noKeyLegacy             // this and the others with a legacy path
	noMatch
	wrongKind // of the first match
)

// inspect describes the matches of a path, unless it returns a miss.
func (c *call) inspect(path []byte, k kinds, describe form) (miss, error) {
	switch found, err := c.read(0); {
	case err != nil:
		return hit, err
	case !found && jsonpath.IsLegacy(path):
		return noKeyLegacy, nil
	case !found:
		return noKey, nil
	}
	if err := c.parsePath(path); err != nil {
		return hit, err
	}
	if !c.path.Legacy() {
		return hit, c.writeMatches(k, describe)
	}
	err := c.collect(&c.path, true)
	switch {
	case err != nil:
		return hit, err
	case len(c.matches) == 0:
		return noMatch, nil
	case !k.has(c.matches[0].value):
		return wrongKind, nil
	}
	describe(c.w, c.matches[0].value)
	return hit, c.checkReply(0)
}

// missed gives the most common reply to a result of inspect.
func (c *call) missed(m miss, err error, want jsondoc.Kind) error {
	switch m {
	case noKey:
		return errNoKey
	case noKeyLegacy:
		return c.orNull(nil)
	case noMatch:
		return errNoPath(c.path.String(), "")
	case wrongKind:
		return errWrongKind(want, c.matches[0].value.TypeName())
	}
	return err
}

func writeLen(w *resp.Writer, v jsondoc.Value) { w.Int(int64(v.Len())) }

// JSON.TYPE key [path]

func typeOf(c *call) error {
	if c.w.Proto3 {
		c.w.Array(1)
	}
	m, err := c.inspect(c.pathArg(2), anyKind, func(w *resp.Writer, v jsondoc.Value) { w.BulkString(v.TypeName()) })
	if m != hit {
		c.w.Null()
	}
	return err
}

// JSON.STRLEN key [path]

func strLen(c *call) error {
	m, err := c.inspect(c.pathArg(2), strings, writeLen)
	return c.missed(m, err, jsondoc.String)
}

// JSON.ARRLEN key [path]

func arrLen(c *call) error {
	m, err := c.inspect(c.pathArg(2), arrays, writeLen)
	switch m {
	case noMatch:
		return errNoPath(string(c.pathArg(2)), "")
	case wrongKind:
		return errNoPath(string(c.pathArg(2)), orNot[arrays])
	}
	return c.missed(m, err, jsondoc.Array)
}

// JSON.OBJLEN key [path]

func objLen(c *call) error {
	m, err := c.inspect(c.pathArg(2), objects, writeLen)
	switch m {
	case noKey:
		return errNoPath(string(c.pathArg(2)), orNot[objects])
	case noMatch:
		return c.orNull(nil)
	}
	return c.missed(m, err, jsondoc.Object)
}

// JSON.OBJKEYS key [path]

func objKeys(c *call) error {
	m, err := c.inspect(c.pathArg(2), objects, func(w *resp.Writer, v jsondoc.Value) {
		w.Array(v.Len())
		for name := range v.Members() {
			if c.checkReply(len(name)) != nil {
				return
			}
			w.Bulk(name)
		}
	})
	switch m {
	case noMatch:
		return c.orNull(nil)
	case wrongKind:
		return errNoPath(c.path.String(), orNot[objects])
	}
	return c.missed(m, err, jsondoc.Object)
}

// JSON.ARRINDEX key path value [start [stop]]

func arrIndex(c *call) error {
	var start, stop int64
	wanted, err := c.parse(c.ctx.Arg(3), "ERR ")
	if err = cmp.Or(err, c.intArgs(4, &start, &stop)); err != nil {
		return err
	}
	if len(c.ctx.Argv) > 6 {
		return c.errArity()
	}
	m, err := c.inspect(c.ctx.Arg(2), arrays, func(w *resp.Writer, v jsondoc.Value) {
		index, compared := indexOf(v, wanted, start, stop)
		c.budget.Work(compared)
		w.Int(index)
	})
	if m == noKey || m == noKeyLegacy {
		return errNoPath(string(c.ctx.Arg(2)), "")
	}
	return c.missed(m, err, jsondoc.Array)
}

// clamp turns an index into n elements, which may count from the end, into one from 0 to highest.
func clamp(i int64, n, highest int) int {
	if i < 0 {
		i += int64(n)
	}
	return int(max(0, min(i, int64(highest))))
}

// indexOf also returns about how many steps it has taken.
func indexOf(array, wanted jsondoc.Value, start, stop int64) (index int64, steps int) {
	n := array.Len()
	i, end := clamp(start, n, n-1), clamp(cmp.Or(stop, int64(n)), n, n)
	for c := array.Cursor(i); i < end; i++ {
		element := c.Next()
		steps++
		if element.Len() == wanted.Len() {
			steps += element.Size() / bytesPerStep
		}
		if element.Equal(wanted) {
			return int64(i), steps
		}
	}
	return -1, steps
}

// JSON.RESP key [path]

func respForm(c *call) error {
	m, err := c.inspect(c.pathArg(2), anyKind, c.copying(writeBracketed))
	if m == noKey {
		m = noKeyLegacy
	}
	return c.missed(m, err, jsondoc.Null)
}

func writeBracketed(w *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Bool:
		w.SimpleString(strconv.FormatBool(v.Bool()))
	case jsondoc.Array:
		w.Array(1 + v.Len())
		w.SimpleString("[")
	case jsondoc.Object:
		w.Array(1 + 2*v.Len())
		w.SimpleString("{")
	default:
		json.WriteExpanded(w, v)
	}
	for c := v.Cursor(0); c.More(); {
		writeBracketed(w, c.Next())
	}
}

// JSON.DEBUG MEMORY key [path] | FIELDS key [path] | DEPTH key | HELP

func debugMemory(c *call) error { return measure(c, jsondoc.Value.Size) }

func debugFields(c *call) error {
	return measure(c, func(v jsondoc.Value) int {
		if v.Kind().IsContainer() {
			return v.Descendants()
		}
		return 1
	})
}

func debugDepth(c *call) error { return measure(c, jsondoc.Value.Depth) }

func measure(c *call, of func(jsondoc.Value) int) error {
	m, err := c.inspect(c.pathArg(3), anyKind, func(w *resp.Writer, v jsondoc.Value) {
		if c.budget.Work(v.Size() / 2) { // each measure visits all values
			w.Int(int64(of(v)))
		}
	})
	switch m {
	case noKey:
		c.w.Array(0)
	case noKeyLegacy:
		c.w.Int(0)
	default:
		return c.missed(m, err, jsondoc.Null)
	}
	return nil
}

func debugHelp(c *call) error {
	c.ctx.Help(
		"MEMORY <key> [<path>]",
		"    Return the size of a value in bytes.",
		"FIELDS <key> [<path>]",
		"    Return how many values a value contains, at any depth.",
		"DEPTH <key>",
		"    Return how deeply a document is nested.",
	)
	return nil
}
