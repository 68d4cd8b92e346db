//go:build unix

package cmdline

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// A terminal that closes sends SIGHUP more than once: from the kernel, and from the shell. Only a tool that is still
// alive can stop its servers and exit with status 0.
func TestHangUpsLetAToolCleanUp(t *testing.T) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP) // or under nohup, the tool would inherit that the signal is ignored
	defer signal.Stop(caught)
	port := harness.FreePort(t)
	up := harness.StartTool(t, nil, testkit.SigrunBinary(t), "cluster", "up", "--shards", "1", "--replicas", "0",
		"--port", port+"@"+harness.FreePort(t), "--dir", t.TempDir())
	up.Await("The cluster is ready", 1)
	go func() {
		for up.Cmd.Process.Signal(syscall.SIGHUP) == nil { // until it has been awaited
		}
	}()
	up.ExpectExit(0, "")
}

func TestSecondSignalEndsAToolThatCleansUp(t *testing.T) {
	port := harness.FreePort(t)
	up := harness.StartTool(t, nil, testkit.SigrunBinary(t), "cluster", "up", "--shards", "1", "--replicas", "0",
		"--port", port+"@"+harness.FreePort(t), "--dir", t.TempDir())
	up.Await("The cluster is ready", 1)
	pid := int(harness.Attach(t, "127.0.0.1:"+port).Info("server").Int(t, "process_id"))
	testkit.NoError(t, syscall.Kill(pid, syscall.SIGSTOP)) // so the clean-up never ends
	defer syscall.Kill(pid, syscall.SIGKILL)
	go func() {
		for up.Cmd.Process.Signal(syscall.SIGTERM) == nil {
		}
	}()
	up.ExpectExit(-1, "")
}

func TestOutputThatCannotBeWrittenIsAFailure(t *testing.T) {
	readOnly, err := os.Open(os.DevNull)
	testkit.NoError(t, err)
	defer readOnly.Close()
	cmd := exec.Command(testkit.SigrunBinary(t), "version", "--json")
	cmd.Stdout = readOnly
	if cmd.Run() == nil {
		t.Error("the status is 0")
	}
}
