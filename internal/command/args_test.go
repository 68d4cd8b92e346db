package command

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
)

// TestCursor checks that cursors are parsed as by strtoull, except that canonical negative numbers such as "-1" are
// rejected.
func TestCursor(t *testing.T) {
	for _, c := range []struct {
		text string
		want uint64
		ok   bool
	}{
		{"0", 0, true},
		{"17", 17, true},
		{"00017", 17, true},
		{" \t\n17", 17, true},
		{"+17", 17, true},
		{"17\x00junk", 17, true},
		{"-0", 0, true},
		{"-01", math.MaxUint64, true},
		{"9223372036854775808", 1 << 63, true},
		{"18446744073709551615", math.MaxUint64, true},
		{"18446744073709551616", 0, false},
		{"-1", 0, false},
		{"", 0, false},
		{" ", 0, false},
		{"+", 0, false},
		{"- 1", 0, false},
		{"17 ", 0, false},
		{"1x", 0, false},
		{"0x10", 0, false},
		{"\x00", 0, false},
	} {
		got, ok := parseCursor([]byte(c.text))
		if ok != c.ok || ok && got != c.want {
			t.Errorf("%q: %d %v, want %d %v", c.text, got, ok, c.want, c.ok)
		}
	}
}

// TestArgs reads arguments of all kinds and checks that the first error stays.
func TestArgs(t *testing.T) {
	c := Ctx{Argv: [][]byte{[]byte("cmd"), []byte("KEY"), []byte("Count"), []byte("12"), []byte("flag"), []byte("x")}}
	a := c.Args(1)
	if got := string(a.Next()); got != "KEY" {
		t.Errorf("Next = %q, want KEY", got)
	}
	if a.Flag("flag") || !a.Option("count") || a.Int() != 12 || !a.Flag("flag") {
		t.Error("Flag, Option and Int did not parse \"Count 12 flag\"")
	}
	if a.Option("x") {
		t.Error("Option accepted a keyword without a value")
	}
	a.Int()
	if a.Err() != ErrNotInteger {
		t.Errorf("Err after Int on x = %v, want ErrNotInteger", a.Err())
	}
	a.Next()
	if a.Err() != ErrNotInteger || a.More() {
		t.Errorf("after a second failure: Err = %v, More = %t; want ErrNotInteger, false", a.Err(), a.More())
	}
	b := c.Args(6)
	b.Next()
	if b.Err() != ErrSyntax {
		t.Errorf("Err after reading past the end = %v, want ErrSyntax", b.Err())
	}
}

func argsOf(line string) *Args { return NewArgs(bytes.Fields([]byte(line))) }

func TestKeywordsIgnoreOnlyTheCaseOfLetters(t *testing.T) {
	for x := range 256 {
		for y := range 128 {
			want := x == y || x < 128 && strings.EqualFold(string(rune(x)), string(rune(y)))
			if got := isKeyword([]byte{byte(x)}, string(rune(y))); got != want {
				t.Errorf("isKeyword(%q, %q) = %v, want %v", rune(x), rune(y), got, want)
			}
		}
	}
}

func TestArgsWithTheCallersErrors(t *testing.T) {
	const missing, invalid = ReplyError("missing"), ReplyError("invalid")
	digit := func(a *Args) any { return a.IntIn(1, 9, invalid) }
	float := func(a *Args) any { return a.FloatOr(invalid) }
	needed := func(a *Args) any {
		a.Need(missing)
		return a.IntOr(invalid)
	}
	pair := func(a *Args) any { return a.Take(2) }
	for _, c := range []struct {
		line string
		read func(*Args) any
		want string // the value, the error and the position
	}{
		{"1", digit, "1 <nil> 1"},
		{"9 x", digit, "9 <nil> 1"},
		{"0", digit, "0 invalid 0"},
		{"10", digit, "0 invalid 0"},
		{"", digit, "0 invalid 0"},
		{"-inf", float, "-Inf <nil> 1"},
		{"nan", float, "0 invalid 1"},
		{"", float, "0 invalid 0"},
		{"-7", needed, "-7 <nil> 1"},
		{"x", needed, "0 invalid 0"},
		{"", needed, "0 missing 0"},
		{"a b c", pair, "[[97] [98]] <nil> 2"},
		{"a", pair, "[] ERR syntax error 0"},
	} {
		a := argsOf(c.line)
		value := c.read(a)
		if got := fmt.Sprintf("%v %v %d", value, a.Err(), a.Pos()); got != c.want {
			t.Errorf("%q: got %s, want %s", c.line, got, c.want)
		}
	}
}

func TestSeek(t *testing.T) {
	c := Ctx{Argv: bytes.Fields([]byte("cmd size COUNT 1 Size 2 count 3"))}
	a := c.Args(2)
	if !a.Seek("size") || a.Int() != 2 {
		t.Error("Seek did not skip the arguments before the reader's first one")
	}
	if !a.Seek("count") || a.Int() != 1 {
		t.Error("Seek did not go back to the first occurrence of the keyword")
	}
	if a.Seek("cmd") || a.Pos() != 2 || a.Index("2", "size") != 2 {
		t.Error("positions do not count from the reader's first argument")
	}
	if a.Abbreviation("sign", 3) || !a.Abbreviation("sign", 2) || len(a.Rest()) != 3 {
		t.Error("an abbreviation does not compare the given number of letters")
	}
	a.Failf("bad %d", 1)
	if a.Seek("size") || a.Peek() != nil || a.Err() != ReplyError("bad 1") {
		t.Error("Args kept reading after an error, or lost the error")
	}
}
