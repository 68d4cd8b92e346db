package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

func TestInputAsPeopleSaveIt(t *testing.T) {
	server := testkit.StartSigrun(t)
	server.Do("ACL", "SETUSER", "ada", "on", ">sécret", "~*", "+@all")
	path := filepath.Join(t.TempDir(), "file")
	const set = "redis.call('set', 'k', 'é')"
	for _, c := range []struct{ args, text, then string }{
		{"", "SET k é\n", ""},
		{"", "PING\n\ufeffSET k é\n", ""}, // joined files
		{"--pipe", "SET k é\n", ""},
		{"--user ada --askpass", "sécret\nSET k é\n", ""},
		{"--eval " + testkit.Quote(path), set + "\n", ""},
		{"-X s EVAL s 0", set + "\n", ""},
		{
			"-x FUNCTION LOAD REPLACE",
			"#!lua name=l\nredis.register_function('f', function() " + set + " end)\n", "FCALL f 0",
		},
		{
			"--yes --import " + testkit.Quote(path),
			`{"sigrun_export":1}` + "\n" + `{"key":"k","type":"string","value":"é"}` + "\n" + `{"total_keys":1}`, "",
		},
	} {
		for form, file := range textfiletest.Forms(c.text) {
			server.Do("FLUSHALL")
			server.Do("FUNCTION", "FLUSH")
			testkit.NoError(t, os.WriteFile(path, file, 0o600))
			got := clitest.Run(t, server.Port, clitest.Call{Args: c.args, Stdin: string(file)})
			if c.then != "" {
				clitest.Run(t, server.Port, clitest.Call{Args: c.then})
			}
			if value := server.Do("GET", "k").Text; value != "é" {
				t.Errorf("%q, %s: the value is %q after %s, want é", c.args, form, value, got)
			}
		}
	}
}

func TestBinaryInputStays(t *testing.T) {
	server := testkit.StartSigrun(t)
	for _, value := range []string{"\xef\xbb\xbfa", "\xff\xfea\x00"} {
		for _, c := range []clitest.Call{
			{Args: "-x SET k", Stdin: value},
			{Args: `-X v EVAL "redis.call('set', 'k', ARGV[1])" 0 v`, Stdin: value},
			{Args: "--pipe", Stdin: "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + clitest.Bulk(value)},
		} {
			server.Do("DEL", "k")
			clitest.Run(t, server.Port, c)
			if got := server.Do("GET", "k").Text; got != value {
				t.Errorf("%s stores %q, want %q", c.Args, got, value)
			}
		}
	}
}

func TestPipeRestoresAnAOF(t *testing.T) {
	writer := testkit.StartSigrun(t, "--appendonly", "yes", "--aof-timestamp-enabled", "yes")
	writer.Do("SET", "#key", "\r\n#value\r\n")
	writer.Do("RPUSH", "list", "a")
	aof, err := os.ReadFile(filepath.Join(writer.Dir, "appendonlydir", "appendonly.aof.1.incr.aof"))
	testkit.NoError(t, err)

	reader := testkit.StartSigrun(t)
	got := fmt.Sprint(clitest.Run(t, reader.Port, clitest.Call{Args: "--pipe", Stdin: string(aof)}))
	if !strings.Contains(got, "errors: 0, replies: 3") {
		t.Errorf("got %s, want three replies and no error", got)
	}
	if got, want := reader.Do("DEBUG", "DIGEST").Text, writer.Do("DEBUG", "DIGEST").Text; got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}
