package testkit

import (
	"strconv"
	"strings"
	"testing"
)

// Info holds the fields of a reply to INFO or CLUSTER INFO by name. A missing field reads as "".
type Info map[string]string

// ParseInfo reads lines of the form "name:value". If a name occurs several times, its first value counts.
func ParseInfo(text string) Info {
	info := Info{}
	for line := range strings.Lines(strings.TrimPrefix(text, "txt:")) { // RESP3 sends verbatim text
		name, value, isField := strings.Cut(strings.TrimRight(line, "\r\n"), ":")
		if _, known := info[name]; isField && !known {
			info[name] = value
		}
	}
	return info
}

// Int returns a field that must hold an integer.
func (info Info) Int(t testing.TB, field string) int {
	t.Helper()
	n, err := strconv.Atoi(info[field])
	if err != nil {
		t.Fatalf("%s in INFO: %v", field, err)
	}
	return n
}

// Float returns a field that must hold a number.
func (info Info) Float(t testing.TB, field string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(info[field], 64)
	if err != nil {
		t.Fatalf("%s in INFO: %v", field, err)
	}
	return x
}

// Parts splits a field such as "db0:keys=1,expires=0" into its named parts. A missing field has none.
func (info Info) Parts(field string) Info {
	parts := Info{}
	for part := range strings.SplitSeq(info[field], ",") {
		if name, value, ok := strings.Cut(part, "="); ok {
			parts[name] = value
		}
	}
	return parts
}
