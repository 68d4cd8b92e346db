package format

import (
	"fmt"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// appendJSON cannot use encoding/json: valkey-cli passes invalid UTF-8 through, and what it
// prints for errors and infinities is not JSON.
func (f Format) appendJSON(dst []byte, r client.Reply) []byte {
	brackets := "[]"
	switch r.Kind {
	case resp.Error:
		return f.appendString(append(dst, "error:"...), r.Err.Error())
	case resp.SimpleString, resp.Bulk, resp.Verbatim:
		return f.appendString(dst, r.Text)
	case resp.Int, resp.Double, resp.BigNumber:
		return append(dst, r.Text...)
	case resp.Null:
		return append(dst, "null"...)
	case resp.Bool:
		return append(dst, boolText(r)...)
	case resp.Map:
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for i, e := range r.Elems {
		dst = append(dst, separator(r, i, ",", ":")...)
		start := len(dst)
		dst = f.appendJSON(dst, e)

		// JSON wants each key in quotes.
		isKey := r.Kind == resp.Map && i%2 == 0
		if isKey && dst[start] != '"' && e.Err == nil {
			dst = append(dst[:start], `"`+string(dst[start:])+`"`...)
		}
	}
	return append(dst, brackets[1])
}

// appendString appends text as a JSON string.
func (f Format) appendString(dst []byte, text string) []byte {
	if f.Style == QuotedJSON {
		quoted := Quote(text)
		text = quoted[1 : len(quoted)-1]
	}
	const special, letters = "\"\\\b\f\n\r\t", `"\bfnrt` // each special byte, and the letter that escapes it
	dst = append(dst, '"')
	for _, c := range []byte(text) {
		if i := strings.IndexByte(special, c); i >= 0 {
			dst = append(dst, '\\', letters[i])
		} else if c < ' ' {
			dst = fmt.Appendf(dst, `\u%04x`, c)
		} else {
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
