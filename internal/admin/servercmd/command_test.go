package servercmd

import (
	"bufio"
	"bytes"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/resp"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/newer"
)

// newTable returns a table of all commands except Sentinel's. Only COMMAND has its real handlers.
func newTable(t *testing.T) *command.Table {
	t.Helper()
	var table *command.Table
	handlers := CommandHandlers(func() *command.Table { return table })
	var serve func(list []*command.Spec)
	serve = func(list []*command.Spec) {
		for _, s := range list {
			if s.Is(command.OnlySentinel) || slices.Contains(builtin.OwnCommands(), s.Name) {
				continue
			}
			if len(s.Sub) == 0 && handlers[s.Name] == nil {
				handlers[s.Name] = func(*command.Ctx) error { return nil }
			}
			serve(s.Sub)
		}
	}
	rows := builtin.Commands()
	serve(rows)
	table, err := command.NewTable(rows, handlers)
	testkit.NoError(t, err)
	return table
}

// run executes a command line and returns the reply, including the errors that the executor would report before calling
// the handler.
func run(table *command.Table, proto3 bool, line string) []byte {
	words, err := testkit.SplitArgs(line)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	argv := make([][]byte, len(words))
	for i, w := range words {
		argv[i] = []byte(w)
	}
	w := &resp.Writer{Proto3: proto3}
	s := table.Lookup(argv[0])
	if len(argv) > 1 {
		s = s.LookupSub(argv[1])
	}
	c := &command.Ctx{W: w}
	c.Begin(s, argv)
	if !s.ArityOK(len(argv)) {
		w.Error("ERR wrong number of arguments for '" + s.Name + "' command")
	} else if err := s.Run(c); err != nil {
		w.Error(err.Error())
	}
	return w.Buf
}

func tree(t *testing.T, reply []byte) testkit.Reply {
	t.Helper()
	r, err := testkit.ReadReply(bufio.NewReader(bytes.NewReader(reply)))
	testkit.NoError(t, err)
	return r
}

// protocols runs f for either protocol, with a connection to the real server.
func protocols(t *testing.T, f func(t *testing.T, proto3 bool, peer *testkit.Client)) {
	t.Helper()
	server := testkit.StartPeer(t)
	for proto, name := range map[int]string{2: "RESP2", 3: "RESP3"} {
		t.Run(name, func(t *testing.T) {
			peer := server.Dial(t)
			peer.Hello(proto)
			f(t, proto == 3, peer)
		})
	}
}

// TestRows checks that COMMAND lists the same commands as Valkey, with the same details.
func TestRows(t *testing.T) {
	table := newTable(t)
	protocols(t, func(t *testing.T, proto3 bool, peer *testkit.Client) {
		want, got := map[string]string{}, map[string]string{}
		collectRows(want, peer.MustDo("command"))
		collectRows(got, newer.WithOldRows(tree(t, run(table, proto3, "command"))))
		compareMaps(t, got, want)
	})
}

// collectRows puts the rows of list and of its subcommands into m, by name.
func collectRows(m map[string]string, list testkit.Reply) {
	for _, row := range list.Elems {
		m[row.Elems[0].Text] = notation(row.Elems[:len(row.Elems)-1]...)
		collectRows(m, row.Elems[len(row.Elems)-1])
	}
}

// TestDocs checks that COMMAND DOCS matches Valkey's, except for prose such as summaries.
func TestDocs(t *testing.T) {
	table := newTable(t)
	protocols(t, func(t *testing.T, proto3 bool, peer *testkit.Client) {
		want, got := map[string]string{}, map[string]string{}
		collectDocs(want, peer.MustDo("command", "docs"))
		collectDocs(got, newer.WithoutLaterDocs(tree(t, run(table, proto3, "command docs"))))
		compareMaps(t, got, want)
	})
}

// collectDocs stores the fields of each command and subcommand in docs in m, keyed by name.
func collectDocs(m map[string]string, docs testkit.Reply) {
	for pair := range slices.Chunk(docs.Elems, 2) {
		var text strings.Builder
		for field := range slices.Chunk(pair[1].Elems, 2) {
			text.WriteString(field[0].Text + " ")
			switch field[0].Text {
			case "summary", "complexity":
			case "subcommands":
				collectDocs(m, field[1])
			case "history":
				for _, change := range field[1].Elems {
					text.WriteString(change.Elems[0].Text + " ")
				}
			default:
				text.WriteString(notation(field[1]))
			}
		}
		m[pair[0].Text] = text.String()
	}
}

// notation formats replies on one line, with their RESP types.
func notation(replies ...testkit.Reply) string {
	var text strings.Builder
	for _, r := range replies {
		text.WriteByte(r.Kind)
		text.WriteString(r.Text)
		if len(r.Elems) > 0 {
			text.WriteString("(" + notation(r.Elems...) + ")")
		}
		text.WriteByte(' ')
	}
	return text.String()
}

func compareMaps(t *testing.T, got, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if got[name] != text {
			t.Errorf("%s\n got %s\nwant %s", name, got[name], text)
		}
	}
	for name := range got {
		if _, ok := want[name]; !ok {
			t.Errorf("got an entry for %s, want none", name)
		}
	}
}

// TestReplies checks that the replies to individual COMMAND requests equal Valkey's, byte for byte.
func TestReplies(t *testing.T) {
	table := newTable(t)
	protocols(t, func(t *testing.T, proto3 bool, peer *testkit.Client) {
		for _, line := range questions() {
			words, _ := testkit.SplitArgs(line)
			want, got := peer.Do(words...).Raw, run(table, proto3, line)
			if !bytes.Equal(got, want) {
				t.Errorf("%s\n got %q\nwant %q", line, got, want)
			}
		}
	})
}

// The replies about the whole table are kept. In each protocol, they must equal those that are written for all names.
func TestWholeTable(t *testing.T) {
	table, names := newTable(t), ""
	for _, s := range table.Commands() {
		names += " " + s.Name
	}
	for _, line := range []string{"command info", "command docs"} {
		for _, proto3 := range []bool{false, true, false} {
			if !bytes.Equal(run(table, proto3, line), run(table, proto3, line+names)) {
				t.Errorf("%s, RESP3 %v: the reply differs from the one for all names", line, proto3)
			}
		}
	}
}

// TestList: COMMAND LIST names the commands that the real server does, in
// whatever order.
func TestList(t *testing.T) {
	table := newTable(t)
	lines := []string{
		"command list",
		"command list filterby aclcat slow",
		"command list filterby aclcat TRANSACTION",
		"command list filterby pattern *",
		"command list filterby pattern GE*",
		"command list filterby pattern [c-g]*|h?lp",
		"command list filterby pattern CONFIG|rew*",
	}
	protocols(t, func(t *testing.T, proto3 bool, peer *testkit.Client) {
		for _, line := range lines {
			words, _ := testkit.SplitArgs(line)
			want, got := peer.MustDo(words...), tree(t, run(table, proto3, line))
			slices.SortFunc(want.Elems, byText)
			slices.SortFunc(got.Elems, byText)
			if notation(got) != notation(want) {
				t.Errorf("%s\n got %s\nwant %s", line, notation(got), notation(want))
			}
		}
	})
}

func byText(a, b testkit.Reply) int { return strings.Compare(a.Text, b.Text) }

// TestHelp: the help names every subcommand.
func TestHelp(t *testing.T) {
	table := newTable(t)
	help := tree(t, run(table, false, "command help")).Texts()
	for _, sub := range table.Lookup([]byte("command")).Sub {
		word := strings.ToUpper(sub.SubName())
		if !slices.ContainsFunc(help, func(line string) bool {
			return line == word ||
				strings.HasPrefix(line, word+" ")
		}) {
			t.Errorf("COMMAND HELP does not mention %s", word)
		}
	}
}
