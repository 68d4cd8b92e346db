//go:build !linux

package testkit

import "os/exec"

// DieWithUs does nothing on this system, whose kernel lacks the feature.
func DieWithUs(*exec.Cmd) {}
