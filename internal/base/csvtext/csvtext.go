// Package csvtext writes users' text into CSV, so that programs and spreadsheets read it as text.
package csvtext

import (
	"strconv"
	"strings"
)

// Quote returns text as a field in double quotes, as in RFC 4180. All bytes stay as they are, but a text that a
// spreadsheet would run as a formula gets an apostrophe before it. So does one that has apostrophes before such a
// text already, which lets a reader undo the change.
//
// The writer of encoding/csv cannot be told to quote, and the quotes tell a text from a number and from NULL.
func Quote(text string) string {
	if isFormula(text) {
		text = "'" + text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// Field is Quote, but leaves a text as it is if it needs no quotes.
func Field(text string) string {
	if text == "" || isFormula(text) || strings.ContainsAny(text, "\",;\t\r\n") {
		return Quote(text)
	}
	return text
}

func isFormula(text string) bool {
	rest := strings.TrimLeft(text, "' \t\r\n")
	return rest != "" && strings.Contains("=+-@", rest[:1]) && !isNegativeNumber(rest)
}

func isNegativeNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && text[0] == '-' && strings.Trim(text, "0123456789.eE+-") == "" // not -inf or hexadecimal
}
