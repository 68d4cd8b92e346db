package shell_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
)

func TestLines(t *testing.T) {
	clitest.Replay(t, "testdata/lines.txt", clitest.Ports{"PORT": clitest.Fake(t, clitest.Mirror)})
}

func TestConversations(t *testing.T) {
	server := testkit.StartSigrun(t, "--user", "ada", "on", ">secret", "~*", "+@all")
	clitest.Replay(t, "testdata/conversations.txt", clitest.Ports{"PORT": server.Port})
}

func TestHelp(t *testing.T) {
	strs := func(words ...string) string { return string(testkit.AppendCommand(nil, words...)) }
	bulks := func(words ...string) string {
		_, elements, _ := strings.Cut(strs(words...), "\r\n")
		return elements
	}
	docs := "*2\r\n" + bulks("tea.brew") +
		"*8\r\n" + bulks("summary", "Brews tea.", "since", "1.0.0", "group", "string", "arguments") +
		"*1\r\n" + strs("name", "minutes", "type", "integer", "token", "FOR")
	clitest.Replay(t, "testdata/help.txt", clitest.Ports{"PORT": clitest.Fake(t, clitest.Always(docs))})
}

func TestPreferencesFromBothFiles(t *testing.T) {
	for variable, content := range map[string]string{
		"VALKEYCLI_RCFILE": "# comment\n\n:set nohints\n:set nopager\n:set production old\n",
		"SIGRUNCLI_RCFILE": ":SET pager\n:set noscan\n:set noproduction\n:set production a:* b:*\n:set colour\n",
	} {
		path := filepath.Join(t.TempDir(), "rc")
		testkit.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		t.Setenv(variable, path)
	}
	var got shell.Preferences
	var complaints strings.Builder
	got.Load(&complaints)

	want := shell.Preferences{NoHints: true, NoScan: true, Production: []string{"a:*", "b:*"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if complaints.String() != ".sigrunclirc: unknown sigrun cli preference 'colour'\n" {
		t.Errorf("Load printed %q, want one error about 'colour'", &complaints)
	}
}

func TestPrompt(t *testing.T) {
	tcp, unix := client.Endpoint{Addr: "host:1"}, client.Endpoint{Addr: "/socket", Unix: true}
	conn := &client.Conn{}
	for want, s := range map[string]*session.Session{
		"not connected":  {Endpoint: tcp},
		"host:1":         {Endpoint: tcp, Conn: conn},
		"valkey /socket": {Endpoint: unix, Conn: conn},
		"host:1[2](TX)":  {Endpoint: tcp, Conn: conn, State: session.State{DB: 2, InMulti: true}},
		"lua debugger":   {Endpoint: tcp, Conn: conn, State: session.State{Debugging: true}},
	} {
		if got := shell.Prompt(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
