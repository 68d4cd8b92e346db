package args

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"sigrun/internal/command"
)

func argsOf(line string) *command.Args { return command.NewArgs(bytes.Fields([]byte(line))) }

func TestErrorsNameTheOption(t *testing.T) {
	readInt := func(a *command.Args) { Int(a, "N", 1, 9) }
	readList := func(a *command.Args) { List(a, "N") }
	for _, test := range []struct {
		line string
		read func(*command.Args)
		why  string
	}{
		{"", readInt, Absent},
		{"x", readInt, Malformed},
		{"0", readInt, OutOfBounds},
		{"10", readInt, OutOfBounds},
		{"nan", func(a *command.Args) { Float(a, "N") }, Malformed},
		{"3 a b", readList, Absent},
		{"-1 a", readList, OutOfBounds},
	} {
		a := argsOf(test.line)
		test.read(a)
		if want := command.ReplyError("Bad arguments for N: " + test.why); a.Err() != want {
			t.Errorf("%q: got %v, want %v", test.line, a.Err(), want)
		}
	}
}

func TestListLeavesTheRest(t *testing.T) {
	a := argsOf("2 a b c")
	if got := fmt.Sprintf("%s %s", List(a, ""), Value(a, "")); got != "[a b] c" || a.Err() != nil {
		t.Errorf("got %s, error %v, want [a b] c and no error", got, a.Err())
	}
}

func TestParseFloat(t *testing.T) {
	for text, want := range map[string]float64{"1.5": 1.5, "0x10": 16, "-0X1.8p1": -3, "+inf": math.Inf(1)} {
		if got, ok := ParseFloat([]byte(text)); !ok || got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"", "0x", "0x1_0", "1x", "nan"} {
		if got, ok := ParseFloat([]byte(text)); ok {
			t.Errorf("ParseFloat(%q) = %v, want a failure", text, got)
		}
	}
}
