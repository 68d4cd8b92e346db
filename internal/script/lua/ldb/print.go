package ldb

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
	"sigrun/internal/script/lua"
)

const maxNesting = 10

// printer describes values and replies. It gives up soon after limit bytes, because tables that
// refer to each other have very long descriptions.
type printer struct {
	text  []byte
	limit int
}

func (d *Debugger) printTrimmed(prefix string, fill func(*printer)) {
	p := printer{[]byte(prefix), min(cmp.Or(d.maxLen, maxOutput), maxOutput)}
	fill(&p)
	if !p.full() {
		d.printf("%s", p.text)
		return
	}
	d.printf("%s ...", p.text[:p.limit])
	if !d.knowsMaxLen {
		d.knowsMaxLen = true
		d.printf("<hint> The above reply was trimmed. Use 'maxlen 0' to disable trimming.")
	}
}

func (d *Debugger) printValue(prefix string, v lua.Value) {
	d.printTrimmed(prefix, func(p *printer) { p.value(v, 0) })
}

func (p *printer) full() bool { return len(p.text) > p.limit }

// room returns how many of n bytes are worth adding.
func (p *printer) room(n int) int { return max(0, min(n, p.limit+1-len(p.text))) }

func (p *printer) add(s string)   { p.text = append(p.text, s[:p.room(len(s))]...) }
func (p *printer) quote(b []byte) { p.text = resp.AppendQuoted(p.text, b[:p.room(len(b))]) }

func (p *printer) value(v lua.Value, depth int) {
	switch {
	case depth == maxNesting:
		p.add("<max recursion level reached! Nested table?>")
	case v.IsNumber():
		p.text = lua.AppendNumber(p.text, v.Num(), 6)
	case v.IsString(), v.IsBool(), v.IsNil():
		p.add(v.String())
	case v.Kind() == lua.KindTable:
		p.table(v.Table(), depth)
	default:
		p.add(` "` + strings.Replace(v.String(), ": ", "@", 1) + `"`)
	}
}

func (p *printer) table(tb *lua.Table, depth int) {
	p.add("{")
	if p.full() {
		return
	}
	list := isList(tb)
	for k, v, _ := tb.Next(lua.Nil); !k.IsNil() && !p.full(); k, v, _ = tb.Next(k) {
		if !list {
			p.add("[")
			p.value(k, depth+1)
			p.add("]=")
		}
		p.value(v, depth+1)
		p.add("; ")
	}
	p.add("}")
}

func isList(tb *lua.Table) bool {
	n := 0.0
	for k, _, _ := tb.Next(lua.Nil); !k.IsNil(); k, _, _ = tb.Next(k) {
		n++
		if !k.IsNumber() || k.Num() != n {
			return false
		}
	}
	return true
}

// reply describes the valid RESP at the start of b, and returns what follows it.
func (p *printer) reply(b []byte) []byte {
	line, rest, _ := bytes.Cut(b, []byte("\r\n"))
	kind, text := resp.Kind(line[0]), string(line[1:])
	n, _ := strconv.Atoi(text)
	if n < 0 && (kind == resp.Bulk || kind == resp.Array) {
		p.add("NULL")
		return rest
	}
	switch kind {
	case resp.Bulk, resp.Verbatim:
		p.quote(rest[:n])
		return rest[n+len("\r\n"):]
	case resp.Array:
		return p.aggregate(rest, n, "[", ",", "]")
	case resp.Set:
		return p.aggregate(rest, n, "~(", ",", ")")
	case resp.Map:
		return p.aggregate(rest, 2*n, "{", " => ", "}")
	case resp.SimpleString, resp.Error:
		p.quote(line)
	case resp.Null:
		p.add("(null)")
	case resp.Bool:
		p.add("#" + strconv.FormatBool(text == "t"))
	case resp.Double:
		p.add("(double) " + text)
	default:
		p.add(text)
	}
	return rest
}

func (p *printer) aggregate(b []byte, n int, start, inPair, end string) []byte {
	p.add(start)
	for i := 0; i < n && !p.full(); i++ {
		if i > 0 {
			p.add([]string{",", inPair}[i%2])
		}
		b = p.reply(b)
	}
	p.add(end)
	return b
}
