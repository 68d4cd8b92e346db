package jsoncmd

import (
	"math"
	"slices"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// JSON.TOGGLE key path

func toggle(c *call) error {
	if err := c.aimAtSome(c.ctx.Arg(2), booleans); err != nil {
		return err
	}
	return c.editEach(func(w *resp.Writer, p jsondoc.Place, v jsondoc.Value) bool {
		now := !v.Bool()
		c.editor.Replace(p, c.parser.Bool(now))
		switch {
		case c.path.Legacy():
			w.BulkString(strconv.FormatBool(now))
		case now:
			w.Int(1)
		default:
			w.Int(0)
		}
		return true
	})
}

// JSON.STRAPPEND key [path] value

func strAppend(c *call) error {
	path, text := legacyRoot, c.ctx.Arg(2)
	if len(c.ctx.Argv) > 3 {
		path, text = text, c.ctx.Arg(3)
	}
	if err := c.aimAtSome(path, strings); err != nil {
		return err
	}
	more, err := c.parse(text, "ERR ")
	switch {
	case len(c.targets) == 0:
		err = nil
	case err != nil:
	case !strings.has(more):
		err = errWrongKind(jsondoc.String, string(text))
	default:
		err = c.checkRoom(more.Len(), 0, false)
	}
	if err != nil {
		return err
	}
	return c.editEach(func(w *resp.Writer, p jsondoc.Place, v jsondoc.Value) bool {
		w.Int(int64(v.Len() + more.Len()))
		c.editor.AppendString(p, more.Bytes())
		return true
	})
}

// arithmetic is an operation on two integers, or else on floats. The result for integers
// wraps if it is not exact.
type arithmetic struct {
	ints   func(a, b int64) (result int64, exact bool)
	floats func(a, b float64) float64
}

var (
	addition       = &arithmetic{add, func(a, b float64) float64 { return a + b }}
	multiplication = &arithmetic{multiply, func(a, b float64) float64 { return a * b }}
	power          = &arithmetic{raise, num.Pow}
)

func add(a, b int64) (int64, bool) { return a + b, (a+b > a) == (b > 0) }

func multiply(a, b int64) (int64, bool) {
	return a * b, a == 0 || a*b/a == b && (a != -1 || b != math.MinInt64)
}

func raise(a, b int64) (result int64, exact bool) {
	result, exact = 1, b == int64(uint32(b)) || a == 1 || a == -1
	for bit := uint32(1) << 31; bit > 0; bit >>= 1 {
		var squared bool
		multiplied := true
		result, squared = multiply(result, result)
		if uint32(b)&bit != 0 {
			result, multiplied = multiply(result, a)
		}
		exact = exact && squared && multiplied
	}
	return result, exact
}

// JSON.NUMINCRBY key path number | JSON.NUMMULTBY key path number | JSON.NUMPOWBY key path number

func (op *arithmetic) run(c *call) error {
	if err := c.aim(c.ctx.Arg(2), numbers); err != nil {
		return err
	}
	single := c.path.Legacy() && !c.w.Proto3
	if single && len(c.targets) == 0 {
		return errNoPath(c.path.String(), orNot[numbers])
	}
	var last *match
	if len(c.targets) > 0 {
		last = c.targets[len(c.targets)-1]
		if err := op.compute(c); err != nil {
			return err
		}
	}
	const perNumber = 32 // bytes: the result, and its text
	if !c.budget.Take(perNumber * len(c.matches)) {
		return c.budget.Err()
	}
	// The reply comes first, while the other matches can still be read.
	if single {
		writeText(c.w, last.value)
	} else {
		writeNumbers(c.w, c.matches)
	}
	for _, m := range c.targets {
		c.editor.Replace(m.place, m.value)
	}
	if last != nil {
		c.commit(0, c.ctx.Spec.Name)
	}
	return nil
}

// compute replaces the value of each target by its result.
func (op *arithmetic) compute(c *call) error {
	operand, err := c.parse(c.ctx.Arg(3), "ERR ")
	if err != nil {
		return err
	}
	if !numbers.has(operand) {
		return command.ReplyError("bad input number")
	}
	c.sortTargets()
	for i, m := range c.targets {
		if i > 0 && slices.Equal(m.place, c.targets[i-1].place) {
			m.value = c.targets[i-1].value
		}
		if m.value.Kind() == jsondoc.Int && operand.Kind() == jsondoc.Int {
			n, exact := op.ints(m.value.Int(), operand.Int())
			if !exact && !c.replayed() {
				return command.ReplyError("ERR numeric overflow")
			}
			m.value = c.parser.Int(n)
			continue
		}
		f := op.floats(m.value.Float(), operand.Float())
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return command.ReplyError("ERR result is not a number")
		}
		m.value = c.parser.Float(f)
	}
	return nil
}

// writeNumbers writes an array with null for all that is no number: as text in RESP2.
func writeNumbers(w *resp.Writer, matches []match) {
	if w.Proto3 {
		w.Array(len(matches))
		for i := range matches {
			if v := matches[i].value; numbers.has(v) {
				json.WriteExpanded(w, v)
			} else {
				w.Null()
			}
		}
		return
	}
	mark := w.Mark()
	w.Raw("[")
	for i := range matches {
		if i > 0 {
			w.Raw(",")
		}
		if v := matches[i].value; numbers.has(v) {
			w.Buf = v.AppendText(w.Buf)
		} else {
			w.Raw("null")
		}
	}
	w.Raw("]")
	w.PatchBulk(mark)
}
