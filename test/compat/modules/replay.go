package modules

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// exchange is a command of a script.
type exchange struct {
	line int
	args []string
	why  string         // Sigrun differs on purpose
	ours map[int]string // by protocol; without an entry, the peer's reply is expected
}

// Replay sends the commands of a script to both servers. An intended difference follows its
// command, with the reason and with Sigrun's reply as Show prints it:
//
//	# a comment
//	> JSON.SET k $ '1 2'
//	! The peer ignores text after the value.
//	= -trailing characters at line 1 column 3
//
// "2" or "3" in place of "=" gives the reply for one protocol. The peer's reply must differ.
func (s Suite) Replay(t *testing.T, path string) {
	script := readScript(t, path)
	s.Run(t, func(p *Pair) {
		for _, e := range script {
			peer, ours := p.Both(e.args...)
			want, differs := e.ours[p.Proto]
			switch {
			case differs && Show(peer) == want:
				p.T.Errorf("%s:%d: the peer does not differ", path, e.line)
			case differs && Show(ours) != want:
				p.T.Errorf("%s:%d: %q\nwant: %s\nours: %s", path, e.line, e.args, want, Show(ours))
			case !differs && !p.Same(e.args, peer, ours):
				p.T.Errorf("%s:%d: %q\npeer: %s\nours: %s", path, e.line, e.args, Show(peer), Show(ours))
			}
		}
	})
}

func readScript(t *testing.T, path string) (script []*exchange) {
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	last := &exchange{}
	for i, line := range strings.Split(string(text), "\n") {
		switch sign, rest, _ := strings.Cut(line, " "); {
		case line == "" || sign == "#":
		case sign == ">":
			args, err := testkit.SplitArgs(rest)
			if err != nil {
				t.Fatalf("%s:%d: %v", path, i+1, err)
			}
			last = &exchange{line: i + 1, args: args, ours: map[int]string{}}
			script = append(script, last)
		case sign == "!" && last.args != nil:
			last.why = rest
		case sign == "=" && last.why != "":
			last.ours[2], last.ours[3] = rest, rest
		case (sign == "2" || sign == "3") && last.why != "":
			last.ours[int(sign[0]-'0')] = rest
		default:
			t.Fatalf("%s:%d: neither a command nor a difference with its reason", path, i+1)
		}
	}
	return script
}
