package proc

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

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
