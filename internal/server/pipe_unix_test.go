//go:build unix

package server

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// TestPipes checks that a named pipe is refused as a data file, because reading it could block forever.
func TestPipes(t *testing.T) {
	t.Parallel()
	const manifest = "appendonlydir/appendonly.aof.manifest"
	for pipe, says := range map[string]string{
		"dump.rdb":        "Fatal error: can't open the RDB file",
		manifest:          "Fatal error: can't open the AOF manifest file",
		"appendonlydir/b": "Unable to obtain the AOF file b length",
		"appendonlydir/i": "Unable to obtain the AOF file i length",
	} {
		t.Run(filepath.Base(pipe), func(t *testing.T) {
			dir := t.TempDir()
			testkit.NoError(t, os.Mkdir(filepath.Join(dir, "appendonlydir"), 0o755))
			for name, text := range map[string]string{
				manifest: baseOne + incrOne, "appendonlydir/b": setA, "appendonlydir/i": setB,
			} {
				if name != pipe {
					testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
				}
			}
			testkit.NoError(t, unix.Mkfifo(filepath.Join(dir, pipe), 0o644))
			on := map[bool]string{false: "yes", true: "no"}[pipe == "dump.rdb"]
			server := exec.Command(testkit.SigrunBinary(t), "server", "--port", "0", "--unixsocket", "s", "--dir", dir,
				"--appendonly", on)
			timer := time.AfterFunc(30*time.Second, func() { _ = server.Process.Kill() })
			defer timer.Stop()
			out, _ := server.CombinedOutput()
			if code := server.ProcessState.ExitCode(); code != 1 ||
				!strings.Contains(string(out), says) || !strings.Contains(string(out), "ot a regular file") {
				t.Errorf("exit code %d, want 1 with %q and 'not a regular file' in:\n%s", code, says, out)
			}
		})
	}
}
