package cli_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/benchmark"
	"sigrun/internal/tools/cli/clitest"
)

func TestNothingRunsAfterAFailedLogin(t *testing.T) {
	server := testkit.StartSigrun(t)
	server.Do("ACL", "SETUSER", "ada", "on", ">secret", "~*", "+@all")
	script := filepath.Join(t.TempDir(), "flush.lua")
	testkit.NoError(t, os.WriteFile(script, []byte("redis.call('flushdb')"), 0o600))

	var calls []clitest.Call
	for _, options := range []string{
		"-n 16", "-n -1", "-n one", `-n ""`, "-n 1O", "-u redis:///16", "-u redis:///db1", "-u redis:///?db=1",
		"-a wrong", "-a wrong -n 1", "--user ada -a wrong", "--user ada", "--cacert ca.pem",
	} {
		calls = append(calls,
			clitest.Call{Args: options + " FLUSHDB"},
			clitest.Call{Args: options + " --eval " + testkit.Quote(script)},
			clitest.Call{Args: options + " --pipe", Stdin: "FLUSHDB\n"},
			clitest.Call{Args: options, Stdin: "FLUSHDB\nFLUSHDB\n"})
	}
	for _, lines := range []string{
		"SELECT 16", "select one", "AUTH wrong", "AUTH ada wrong", "HELLO 3 AUTH ada wrong", "HELLO 4", `SELECT "1`,
		"SELECT 16\nAUTH ada secret", "AUTH ada wrong\nSELECT 0", "MULTI\nSELECT 16", "CLIENT REPLY ON\nSELECT 16",
	} {
		input := lines + "\nFLUSHDB\nEXEC\n"
		calls = append(calls, clitest.Call{Stdin: input}, clitest.Call{Args: "--pipe", Stdin: input})
	}
	calls = append(calls,
		clitest.Call{Args: "--pipe", Stdin: "*2\r\n$6\r\nSELECT\r\n$2\r\n16\r\n*1\r\n$7\r\nFLUSHDB\r\n"},
		clitest.Call{Args: "--pipe", Stdin: "CLIENT REPLY SKIP\nSELECT 16\nFLUSHDB\n"},
		clitest.Call{Args: "-a wrong -n 1", Stdin: "SELECT 0\nFLUSHDB\n"},
		clitest.Call{Args: "-n 16", Stdin: "AUTH ada secret\nFLUSHDB\n"},
		clitest.Call{Args: "FLUSHDB", Env: "REDISCLI_AUTH=wrong"})

	for _, c := range calls {
		server.Do("SET", "k", "v")
		got := clitest.Run(t, server.Port, c)
		if keys := server.Do("DBSIZE").Text; keys != "1" || got.Status != 1 {
			t.Errorf("%q: %s keys are left after %s, want 1 and status 1", c, keys, got)
		}
	}
}

func TestCommandsRunOnceTheLoginIsMended(t *testing.T) {
	server := testkit.StartSigrun(t, "--requirepass", "secret")
	for i, c := range []clitest.Call{
		{Args: "-n 2 -3", Stdin: "AUTH secret\n"},
		{Args: "-n 2 -a wrong", Stdin: "HELLO 3 AUTH default secret\n"},
		{Args: "-n 16 -a secret", Stdin: "SELECT 2\n"},
		{Stdin: "AUTH wrong\nAUTH secret\nSELECT 16\nSELECT 2\n"},
		{Args: "--pipe", Stdin: "AUTH secret\n\nSELECT 2\nMULTI\nSELECT 1\nEXEC\nSELECT \"2\"\n"},
		{Args: "--pipe --askpass", Stdin: "secret\nSELECT 2\n"},
	} {
		c.Stdin += "INCR n\n"
		got := clitest.Run(t, server.Port, c)
		n := clitest.Run(t, server.Port, clitest.Call{Args: "-n 2 -a secret GET n"}).Stdout
		if got.Status != 0 || n != fmt.Sprintln(i+1) {
			t.Fatalf("%q: the counter is %q after %s, want %d and status 0", c, n, got, i+1)
		}
	}
}

func TestLoginOnANewConnection(t *testing.T) {
	mirror := clitest.Fake(t, clitest.Mirror)
	refusing := clitest.Fake(t, func(requests [][]string) string {
		if requests[0][0] != "SELECT" {
			t.Errorf("got %q after a failed SELECT", requests[0])
		}
		return "-ERR no\r\n"
	})
	port := clitest.Fake(t, clitest.Parrot)
	moved := func(port int) string { return fmt.Sprintf(`say "-MOVED 1 127.0.0.1:%d\r\n"`+"\n", port) }

	if got := clitest.Run(t, port, clitest.Call{Args: "-c -n 1", Stdin: moved(refusing) + "x\n"}); got.Status != 1 {
		t.Errorf("a redirection to a server that refuses: got %s, want status 1", got)
	}
	got := clitest.Run(t, port, clitest.Call{Args: "-c", Stdin: "AUTH ada secret\n" + moved(mirror)})
	if !strings.Contains(got.Stdout, `["AUTH" "ada" "secret"]`) {
		t.Errorf("got %s, want the script's login at the other server too", got)
	}
}

func TestBenchmarkWritesNothingAfterAFailedLogin(t *testing.T) {
	server := testkit.StartSigrun(t)
	for _, options := range []string{
		"--dbnum 16", "--dbnum one", "-u redis:///db1", "-a wrong", "--user ada", "--cacert ca.pem",
	} {
		for _, work := range []string{"-t set", "SET k v"} {
			args := strings.Fields(fmt.Sprintf("%s -p %d -n 1 -c 1 %s", options, server.Port, work))
			status := benchmark.Run("benchmark", args, strings.NewReader(""), io.Discard, io.Discard)
			if keys := server.Do("DBSIZE").Text; keys != "0" || status != 1 {
				t.Errorf("%q: got %s keys and status %d, want 0 and 1", args, keys, status)
			}
			server.Do("FLUSHALL")
		}
	}
}
