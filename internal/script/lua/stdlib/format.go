package stdlib

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/script/lua"
)

// strFormat is string.format. What C's printf does with flags, width and precision is left to fmt where both agree.
func strFormat(t *lua.Thread, args []lua.Value) []lua.Value {
	format := checkString(t, args, 0)
	b := newBuffer(t)
	n := 0
	for i := 0; i < len(format); i++ {
		c := format[i]
		if c != '%' {
			b.put(c)
			continue
		}
		i++
		if i < len(format) && format[i] == '%' {
			b.put('%')
			continue
		}
		spec := formatSpec(t, format[i:])
		i += len(spec)
		n++
		var verb byte
		if i < len(format) {
			verb = format[i]
		}
		if n >= len(args) {
			t.ArgError(n+1, "no value")
		}
		if spec == "" && verb == 'd' { // fast path for plain %d, without a temporary string
			b.reserve(maxNumberText)
			b.b = strconv.AppendInt(b.b, num.ToInt64(checkNumber(t, args, n)), 10)
			continue
		}
		b.add(formatOne(t, args, n, spec, verb))
	}
	return t.Return1(b.value())
}

// formatSpec returns the flags, width and precision at the start of s.
func formatSpec(t *lua.Thread, s string) string {
	i := 0
	for i < len(s) && strings.IndexByte("-+ #0", s[i]) >= 0 {
		i++
	}
	if i > 5 {
		t.Errorf("invalid format (repeated flags)")
	}
	digits := func() {
		for range 2 {
			if i < len(s) && isDigit(s[i]) {
				i++
			}
		}
	}
	digits()
	if i < len(s) && s[i] == '.' {
		i++
		digits()
	}
	if i < len(s) && isDigit(s[i]) {
		t.Errorf("invalid format (width or precision too long)")
	}
	return s[:i]
}

func formatOne(t *lua.Thread, args []lua.Value, n int, spec string, verb byte) string {
	switch verb {
	case 'c':
		flags, width, _ := split(spec)
		return lua.CString(justify(flags, width, string([]byte{byte(checkInt(t, args, n))})))
	case 'd', 'i':
		return formatInt(spec, num.ToInt64(checkNumber(t, args, n)))
	case 'o', 'u', 'x', 'X':
		x := checkNumber(t, args, n)
		u := uint64(num.ToInt64(x))
		if x >= math.MaxInt64 && x < math.MaxUint64 {
			u = uint64(x)
		}
		if verb == 'u' {
			verb = 'd'
		}
		return formatUint(spec, verb, u)
	case 'e', 'E', 'f', 'g', 'G':
		return formatFloat(spec, verb, checkNumber(t, args, n))
	case 'q':
		return quote(t, checkString(t, args, n))
	case 's':
		s := checkString(t, args, n)
		if strings.IndexByte(spec, '.') < 0 && len(s) >= 100 {
			return s
		}
		if i := strings.IndexByte(s, 0); i >= 0 {
			s = s[:i] // C's printf ends there
		}
		return pad(spec, s)
	}
	t.Errorf("invalid option '%%%s' to 'format'", lua.CString(string([]byte{verb})))
	return ""
}

// split takes a specification apart; precision is -1 if there is none.
func split(spec string) (flags string, width, precision int) {
	i := 0
	for i < len(spec) && strings.IndexByte("-+ #0", spec[i]) >= 0 {
		i++
	}
	flags, precision = spec[:i], -1
	for ; i < len(spec) && isDigit(spec[i]); i++ {
		width = width*10 + int(spec[i]-'0')
	}
	if i < len(spec) {
		precision = 0
		for i++; i < len(spec); i++ {
			precision = precision*10 + int(spec[i]-'0')
		}
	}
	return flags, width, precision
}

func pad(spec, s string) string {
	flags, width, precision := split(spec)
	if precision >= 0 && len(s) > precision {
		s = s[:precision]
	}
	return justify(flags, width, s)
}

func justify(flags string, width int, s string) string {
	if len(s) >= width {
		return s
	}
	fill := strings.Repeat(" ", width-len(s))
	if strings.Contains(flags, "-") {
		return s + fill
	}
	return fill + s
}

func signOf(flags string, negative bool) string {
	switch {
	case negative:
		return "-"
	case strings.Contains(flags, "+"):
		return "+"
	case strings.Contains(flags, " "):
		return " "
	}
	return ""
}

func formatInt(spec string, n int64) string {
	flags, width, precision := split(spec)
	u := uint64(n)
	if n < 0 {
		u = -u
	}
	return digits(flags, width, precision, signOf(flags, n < 0), strconv.FormatUint(u, 10), u == 0)
}

func formatUint(spec string, verb byte, u uint64) string {
	flags, width, precision := split(spec)
	prefix := ""
	s := fmt.Sprintf("%"+string(verb), u)
	switch {
	case !strings.Contains(flags, "#"):
	case verb == 'o':
		return digits(flags, width, precision, "", "0"+strings.TrimPrefix(s, "0"), false)
	case verb != 'd' && u != 0:
		prefix = "0" + string(verb)
	}
	return digits(flags, width, precision, prefix, s, u == 0)
}

func digits(flags string, width, precision int, prefix, s string, zero bool) string {
	if precision == 0 && zero {
		s = ""
	}
	if len(s) < precision {
		s = strings.Repeat("0", precision-len(s)) + s
	}
	if precision < 0 && strings.Contains(flags, "0") && !strings.Contains(flags, "-") {
		if n := width - len(prefix) - len(s); n > 0 {
			s = strings.Repeat("0", n) + s
		}
	}
	return justify(flags, width, prefix+s)
}

func formatFloat(spec string, verb byte, n float64) string {
	flags, width, precision := split(spec)
	sign := signOf(flags, math.Signbit(n))
	if math.IsInf(n, 0) || n != n {
		s := "inf"
		if n != n {
			s = "nan"
		}
		if verb < 'a' {
			s = strings.ToUpper(s)
		}
		return justify(strings.ReplaceAll(flags, "0", ""), width, sign+s)
	}
	if precision < 0 {
		precision = 6
	}
	if verb|32 == 'g' && precision == 0 {
		precision = 1
	}
	s := strconv.FormatFloat(math.Abs(n), verb, precision, 64)
	if strings.Contains(flags, "#") {
		s = fmt.Sprintf("%#.*"+string(verb), precision, math.Abs(n))
	}
	if strings.Contains(flags, "0") && !strings.Contains(flags, "-") {
		if k := width - len(sign) - len(s); k > 0 {
			s = strings.Repeat("0", k) + s
		}
	}
	return justify(flags, width, sign+s)
}

func quote(t *lua.Thread, s string) string {
	size := len(s) + 2 + 3*strings.Count(s, "\x00")
	for _, c := range []string{`"`, `\`, "\n", "\r"} {
		size += strings.Count(s, c)
	}
	t.State.Alloc(size)
	var b strings.Builder
	b.Grow(size)
	b.WriteByte('"')
	for i := range len(s) {
		switch c := s[i]; c {
		case '"', '\\', '\n':
			b.WriteByte('\\')
			b.WriteByte(c)
		case '\r':
			b.WriteString(`\r`)
		case 0:
			b.WriteString(`\000`)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}
