// Package proc deals with the process as Linux sees it: its resource limits, its name and
// command line, and how it dies. Elsewhere it finds no limits and changes little.
package proc

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/cgroup"
	"sigrun/internal/sys/vfs"
)

// Unlimited stands for a limit that is not set or can't be read.
const Unlimited = math.MaxInt64

const selfStatus = "/proc/self/status"

// AddressSpace returns how many more bytes the process may map (ulimit -v), or Unlimited.
func AddressSpace(fs vfs.FS) int64 {
	limit := softLimit(fs, "Max address space")
	if limit == Unlimited {
		return Unlimited
	}
	kilobytes, _ := field(read(fs, selfStatus), "VmSize:")
	return max(limit-kilobytes<<10, 0)
}

// Threads returns how many threads the process can have in all, or Unlimited. It shares the
// limits of its user (ulimit -u) and of its control groups with other processes, so the
// answer holds only for now.
func Threads(fs vfs.FS) int64 {
	status := read(fs, selfStatus)
	left := cgroup.TasksLeft(fs)
	uid, _ := field(status, "Uid:")
	if limit := softLimit(fs, "Max processes"); limit < ampleThreads && uid != 0 { // root is exempt
		left = min(left, limit-threadsOf(fs, uid))
	}
	if left == Unlimited {
		return Unlimited
	}
	own, _ := field(status, "Threads:")
	return own + max(left, 0)
}

// ampleThreads is a limit so high that it is not worth reading the status of every process.
const ampleThreads = 2048

// threadsOf counts the threads of a user's processes.
func threadsOf(fs vfs.FS, uid int64) (total int64) {
	entries, _ := fs.List("/proc")
	for _, e := range entries {
		if _, isPID := num.ParseInt([]byte(e.Name())); !isPID {
			continue
		}
		status := read(fs, "/proc/"+e.Name()+"/status")
		if owner, _ := field(status, "Uid:"); owner == uid {
			n, _ := field(status, "Threads:")
			total += n
		}
	}
	return total
}

// SetName sets the name that pidof, pgrep and top go by. Linux keeps its first 15 bytes.
func SetName(fs vfs.FS, name string) error {
	f, err := fs.OpenFile("/proc/self/comm", vfs.Write, 0)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, name)
	return errors.Join(err, f.Close())
}

func softLimit(fs vfs.FS, name string) int64 {
	if limit, ok := field(read(fs, "/proc/self/limits"), name); ok {
		return limit
	}
	return Unlimited
}

// read returns a file's content, or "" if it can't be read.
func read(fs vfs.FS, path string) string {
	b, _ := vfs.ReadFile(fs, path)
	return string(b)
}

// field returns the number that follows label at the start of a line.
func field(text, label string) (n int64, ok bool) {
	for line := range strings.Lines(text) {
		if rest, found := strings.CutPrefix(line, label); found {
			if words := strings.Fields(rest); len(words) > 0 {
				return num.ParseInt([]byte(words[0]))
			}
		}
	}
	return 0, false
}

// Executable reports whether path names a program. It does not search PATH.
func Executable(path string) bool {
	path, err := filepath.Abs(path)
	if err == nil {
		_, err = exec.LookPath(path)
	}
	return err == nil
}

// Spawn starts the program argv[0] with this process's environment and output, and kills it
// when ctx ends. The caller must call wait. That returns the signal that ended the program,
// or else 0 and its exit status.
func Spawn(ctx context.Context, argv []string) (pid int, wait func() (signal, status int), err error) {
	path, err := filepath.Abs(argv[0])
	if err != nil {
		return 0, nil, err
	}
	cmd := exec.CommandContext(ctx, path, argv[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		return 0, nil, err
	}
	return cmd.Process.Pid, func() (signal, status int) {
		if cmd.Wait() != nil && cmd.ProcessState != nil {
			if s := cmd.ProcessState.Sys().(syscall.WaitStatus); s.Signaled() {
				return int(s.Signal()), 0
			}
		}
		return 0, cmd.ProcessState.ExitCode()
	}, nil
}
