package gather

import (
	"bufio"
	"math"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// wire replaces each "|" in text with CRLF, to produce RESP.
func wire(text string) string { return strings.ReplaceAll(text, "|", "\r\n") }

func parse(t *testing.T, text string) client.Reply {
	t.Helper()
	reply, err := client.ReadReply(bufio.NewReader(strings.NewReader(wire(text))))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return reply
}

func TestWrite(t *testing.T) {
	for _, c := range []struct{ part, resp2, resp3 string }{
		{"+OK|", "+OK|", "+OK|"},
		{":-7|", ":-7|", ":-7|"},
		{"-ERR no|", "-ERR no|", "-ERR no|"},
		{"$4|a|b|", "$4|a|b|", "$4|a|b|"},
		{"_|", "$-1|", "_|"},
		{"$-1|", "$-1|", "_|"},
		{"*0|", "*0|", "*0|"},
		{"~2|:1|:2|", "*2|:1|:2|", "~2|:1|:2|"},
		{"%1|+k|*2|_|~0|", "*2|+k|*2|$-1|*0|", "%1|+k|*2|_|~0|"},
	} {
		for proto3, want := range map[bool]string{false: c.resp2, true: c.resp3} {
			w := resp.Writer{Proto3: proto3}
			Write(&w, parse(t, c.part))
			if string(w.Buf) != wire(want) {
				t.Errorf("%s becomes %q, want %s", c.part, w.Buf, want)
			}
		}
	}
}

func TestFloat(t *testing.T) {
	for part, want := range map[string]float64{
		",0.1|": 0.1, "$4|-2.5|": -2.5, ",inf|": math.Inf(1), ",-inf|": math.Inf(-1), "_|": 0, "+text|": 0,
	} {
		if got := Float(parse(t, part)); got != want {
			t.Errorf("Float(%s) = %v, want %v", part, got, want)
		}
	}
}

func TestUnion(t *testing.T) {
	for want, texts := range map[string][]string{
		"*0|":          {"*0|", "*0|"},
		"*3|+B|+a|+c|": {"*2|+c|+a|", "*0|", "*3|+a|+B|+c|"},
		"~2|+a|+b|":    {"~1|+b|", "~2|+b|+a|"},
	} {
		var parts []client.Reply
		for _, text := range texts {
			parts = append(parts, parse(t, text))
		}
		c := &command.Ctx{W: &resp.Writer{Proto3: true}}
		if err := Union(c, parts); err != nil || string(c.W.Buf) != wire(want) {
			t.Errorf("the union of %s is %q, %v; want %s", texts, c.W.Buf, err, want)
		}
	}
}

func TestRepeated(t *testing.T) {
	for _, c := range []struct {
		already, reply string
		want           bool
	}{
		{"ERR exists", "-ERR exists: idx|", true},
		{"ERR exists", "-ERR other|", false},
		{"exists", "-ERR exists|", false},
		{"ERR exists", "+ERR exists|", false},
		{"", "-ERR exists|", false},
	} {
		rule := Rule{Already: c.already}
		if got := rule.Repeated(parse(t, c.reply)); got != c.want {
			t.Errorf("Repeated(%q) with Already %q = %t, want %t", c.reply, c.already, got, c.want)
		}
	}
}
