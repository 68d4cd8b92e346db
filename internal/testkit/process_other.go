//go:build !linux

package testkit

import "os/exec"

// DieWithUs does nothing on this system, whose kernel lacks the feature.
func DieWithUs(*exec.Cmd) {}

// pauseForks does nothing here. Windows does not fork, and on macOS package net takes
// syscall.ForkLock itself, which must not be taken twice.
func pauseForks() (resume func()) { return func() {} }
