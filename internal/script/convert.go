package script

import (
	"bytes"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/script/lua"
	"sigrun/internal/telemetry/stats"
)

func itoa(n int) string { return strconv.Itoa(n) }

// maxReplySlots limits the nesting of a script's reply, and thus the recursion of replier.value. It is measured in
// stack slots of C Lua. Each level costs 1 for an array element, 3 for a map value or set member, and 4 for a map key.
const maxReplySlots = 7994

// replier converts a script's return value into a RESP reply.
type replier struct {
	w *resp.Writer
	// bools is set if the script called redis.setresp(3). Otherwise true becomes 1 and false becomes null, whatever the
	// client's protocol.
	bools  bool
	errors *stats.Errors
	failed bool // the reply contains an error
	start  int  // offset of the reply in w.Buf
	limit  int  // maximum reply size in bytes; 0 for no limit
}

// counted names the field that marks a Lua error table as already counted in the error statistics.
const counted = "ignore_error_stats_update"

// error writes text as an error reply. It counts the error in the statistics, unless the Lua error table tb, which may
// be nil, is marked as already counted.
func (r *replier) error(tb *lua.Table, text string) {
	r.w.Error(text)
	r.failed = true
	if tb == nil || !tb.GetString(counted).Truth() {
		r.errors.CountCustom(strings.Clone(text)) // clone, because CountCustom retains the error code
	}
}

// full reports whether the reply has exceeded its size limit. It will then be discarded, so writing can stop early.
// Tables that refer to other tables many times could otherwise produce a practically endless reply.
func (r *replier) full() bool {
	return r.w.Overflowed || r.limit > 0 && len(r.w.Buf)-r.start > r.limit
}

func (r *replier) value(v lua.Value, slots int) {
	if slots > maxReplySlots {
		r.error(nil, "ERR reached lua stack limit")
		return
	}
	w := r.w
	switch tb := v.Table(); {
	case tb != nil:
		r.table(tb, slots)
	case v.IsString():
		w.BulkString(v.Str())
	case v.IsNumber():
		w.Int(num.ToInt64(v.Num()))
	case v.IsBool() && r.bools:
		w.Bool(v.Truth())
	case v.IsBool() && v.Truth():
		w.Int(1)
	default:
		w.Null()
	}
}

func (r *replier) table(tb *lua.Table, slots int) {
	w := r.w
	if v := tb.GetString("err"); v.IsString() {
		r.error(tb, lua.CString(v.Str()))
		return
	}
	if v := tb.GetString("ok"); v.IsString() {
		w.SimpleString(oneLine(v.Str()))
		return
	}
	if v := tb.GetString("double"); v.IsNumber() {
		w.Double(v.Num())
		return
	}
	if v := tb.GetString("map").Table(); v != nil {
		r.pairs(v, slots)
		return
	}
	if v := tb.GetString("set").Table(); v != nil {
		w.Set(entries(v))
		for k, _, _ := v.Next(lua.Nil); !k.IsNil() && !r.full(); k, _, _ = v.Next(k) {
			r.value(k, slots+3)
		}
		return
	}
	if v := tb.GetString("big_number"); v.IsString() {
		w.BigNumber([]byte(oneLine(v.Str())))
		return
	}
	if v := tb.GetString("verbatim_string").Table(); v != nil {
		s, format := v.GetString("string"), v.GetString("format")
		if s.IsString() && format.IsString() {
			w.Verbatim((lua.CString(format.Str()) + "   ")[:3], []byte(s.Str()))
			return
		}
	}
	n := 0
	for !tb.GetInt(n + 1).IsNil() {
		n++
	}
	w.Array(n)
	for i := 1; i <= n && !r.full(); i++ {
		r.value(tb.GetInt(i), slots+1)
	}
}

func entries(tb *lua.Table) (n int) {
	for range tb.All() {
		n++
	}
	return n
}

func (r *replier) pairs(tb *lua.Table, slots int) {
	w := r.w
	w.Map(entries(tb))
	for k, v, _ := tb.Next(lua.Nil); !k.IsNil() && !r.full(); k, v, _ = tb.Next(k) {
		r.value(k, slots+4)
		r.value(v, slots+3)
	}
}

// decoder turns the reply of a command into a Lua value.
type decoder struct {
	t *lua.Thread
	b []byte
}

func (d *decoder) line() []byte {
	i := bytes.IndexByte(d.b, '\n')
	l := d.b[:i-1]
	d.b = d.b[i+1:]
	return l
}

// integer reads a decimal integer and the CRLF after it.
func (d *decoder) integer() (n int64) {
	digits, sign := d.b, int64(1)
	if digits[0] == '-' {
		digits, sign = digits[1:], -1
	}
	i := 0
	for ; digits[i] != '\r'; i++ {
		n = n*10 + int64(digits[i]-'0')
	}
	d.b = digits[i+2:]
	return sign * n
}

func (d *decoder) size() int { return int(d.integer()) }

func (d *decoder) bulk(n int) []byte {
	b := d.b[:n]
	d.b = d.b[n+2:]
	return b
}

// Field names of the Lua tables that represent RESP types, as in {ok = "OK"}.
var (
	okField, errField     = lua.Constant("ok"), lua.Constant("err")
	mapField, setField    = lua.Constant("map"), lua.Constant("set")
	doubleField, bigField = lua.Constant("double"), lua.Constant("big_number")
	verbatimField         = lua.Constant("verbatim_string")
)

// record makes a table of one field.
func (d *decoder) record(name, v lua.Value) lua.Value {
	tb := d.t.NewTable(0, 1)
	tb.Set(name, v)
	return tb.Value()
}

func (d *decoder) value() lua.Value {
	kind := resp.Kind(d.b[0])
	d.b = d.b[1:]
	switch kind {
	case resp.Int:
		return lua.Number(float64(d.integer()))
	case resp.Bulk:
		n := d.size()
		if n < 0 {
			return lua.Bool(false)
		}
		return d.t.State.CopyString(d.bulk(n))
	case resp.SimpleString:
		return d.record(okField, d.t.State.CopyString(d.line()))
	case resp.Error:
		return d.record(errField, d.t.State.CopyString(d.line()))
	case resp.Array, resp.Push:
		n := d.size()
		if n < 0 {
			return lua.Bool(false)
		}
		tb := d.t.NewTable(n, 0)
		at := d.t.Keep(tb.Value())
		for i := 1; i <= n; i++ {
			tb.SetInt(i, d.value())
		}
		d.t.Drop(at)
		return tb.Value()
	case resp.Map:
		tb := d.t.NewTable(0, 0)
		at := d.t.Keep(tb.Value())
		for range d.size() {
			k := d.value()
			d.t.State.Alloc(tb.Set(k, d.value()))
		}
		d.t.Drop(at)
		return d.record(mapField, tb.Value())
	case resp.Set:
		tb := d.t.NewTable(0, 0)
		at := d.t.Keep(tb.Value())
		for range d.size() {
			d.t.State.Alloc(tb.Set(d.value(), lua.Bool(true)))
		}
		d.t.Drop(at)
		return d.record(setField, tb.Value())
	case '|': // a RESP3 attribute, which scripts do not see
		for range 2 * d.size() {
			d.value()
		}
		return d.value()
	case resp.Null:
		d.line()
		return lua.Nil
	case resp.Bool:
		return lua.Bool(d.line()[0] == 't')
	case resp.Double:
		n, _ := strconv.ParseFloat(string(d.line()), 64)
		return d.record(doubleField, lua.Number(n))
	case resp.BigNumber:
		return d.record(bigField, d.t.State.CopyString(d.line()))
	case resp.Verbatim:
		format, text, _ := strings.Cut(string(d.bulk(d.size())), ":")
		tb := d.t.NewTable(0, 2)
		tb.SetString("string", d.t.NewString(text))
		tb.SetString("format", d.t.NewString(format))
		return d.record(verbatimField, tb.Value())
	}
	panic("BUG: a command replied with the unknown type " + string(rune(kind)))
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

// oneLine truncates s at its first NUL byte and replaces CR and LF with spaces, so that it is valid in a RESP line.
func oneLine(s string) string { return lineEnds.Replace(lua.CString(s)) }
