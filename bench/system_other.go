//go:build !linux

package main

import (
	"errors"
	"os/exec"
)

// What the figures are made of (affinity, the scheduler's accounts, resident
// sizes) is read from Linux. Elsewhere the rig compiles, says so and ends.
var errNotLinux = errors.New("measuring needs Linux")

func allowedCores() ([]int, error)           { return nil, errNotLinux }
func pinSelf([]int) error                    { return errNotLinux }
func startPinned(*exec.Cmd, []int) error     { return errNotLinux }
func cpuNanos(int) (int64, error)            { return 0, errNotLinux }
func resident(int) (float64, error)          { return 0, errNotLinux }
func peakResident(int) (float64, error)      { return 0, errNotLinux }
func footprint(int) (float64, error)         { return 0, errNotLinux }
func tryRead(int, []byte) (n int, err error) { return 0, errNotLinux }
func sendReclaimers([]int) func()            { return func() {} }
func systemFacts() map[string]string         { return nil }
func loadAverage() string                    { return "unknown" }

type monotonic struct{}

func newMonotonic() monotonic     { return monotonic{} }
func (monotonic) now() int64      { return 0 }
func outrank() (monotonic, error) { return monotonic{}, errNotLinux }
func unblock(int) error           { return errNotLinux }
