package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func commandLine(t *testing.T, pid string) string {
	t.Helper()
	line, err := os.ReadFile("/proc/" + pid + "/cmdline")
	testkit.NoError(t, err)
	return string(line)
}

func TestToolsHidePasswords(t *testing.T) {
	silent, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", testkit.FreePort(t)))
	testkit.NoError(t, err)
	defer silent.Close()
	host, port, _ := net.SplitHostPort(silent.Addr().String())
	fill := strings.NewReplacer("HOST", host, "PORT", port)
	for _, line := range []string{
		"cli -p PORT -a s3cret PING",
		"cli -p PORT AUTH ann s3cret",
		"cli -p PORT CONFIG SET masteruser s3cret",
		"benchmark -u redis://:s3cret@HOST:PORT",
		"migrate redis://ann:s3cret@HOST:PORT HOST:PORT",
	} {
		cmd := exec.Command(testkit.SigrunBinary(t), strings.Fields(fill.Replace(line))...)
		testkit.DieWithUs(cmd)
		testkit.NoError(t, cmd.Start())
		conn, err := silent.Accept()
		testkit.NoError(t, err)
		shown := commandLine(t, strconv.Itoa(cmd.Process.Pid))
		var request []byte
		for buf := make([]byte, 1024); !strings.Contains(string(request), "s3cret"); {
			n, err := conn.Read(buf)
			testkit.NoError(t, err)
			request = append(request, buf[:n]...)
		}
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		conn.Close()
		if strings.Contains(shown, "s3cret") || !strings.Contains(shown, strings.Fields(line)[0]) {
			t.Errorf("%s shows as %q, want the tool's name and no password", line, shown)
		}
	}
}

func TestServerWithoutTitleHidesPasswords(t *testing.T) {
	s := testkit.StartSigrun(t, "--set-proc-title", "no", "--primaryauth", "s3cret")
	if shown := commandLine(t, s.Dial(t).Info("process_id")); strings.Contains(shown, "s3cret") {
		t.Errorf("the server shows as %q, want no password", shown)
	}
	if got := s.Do("CONFIG", "GET", "primaryauth").Texts()[1]; got != "s3cret" {
		t.Errorf("primaryauth = %q, want s3cret", got)
	}
}

func TestReportOfAWrongSettingHidesItsSecret(t *testing.T) {
	for _, line := range []string{"server --quorum-secret s3cret", "server --requirepass my s3cret"} {
		out, _ := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), strings.Fields(line)...).CombinedOutput()
		if strings.Contains(string(out), "s3cret") || !strings.Contains(string(out), "(redacted)") {
			t.Errorf("%s: got %q, want a report without the value", line, out)
		}
	}
}
