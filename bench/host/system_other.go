//go:build !linux

package host

import (
	"errors"
	"os/exec"
)

// ErrNotLinux lets the rig compile on other systems, where it says so and ends.
var ErrNotLinux = errors.New("measuring needs Linux")

// AllowedCores needs Linux.
func AllowedCores() ([]int, error) { return nil, ErrNotLinux }

// PinSelf needs Linux.
func PinSelf([]int) error { return ErrNotLinux }

// StartPinned needs Linux.
func StartPinned(*exec.Cmd, []int) error { return ErrNotLinux }

// CPUNanos needs Linux.
func CPUNanos(int) (int64, error) { return 0, ErrNotLinux }

// Resident needs Linux.
func Resident(int) (float64, error) { return 0, ErrNotLinux }

// AnonymousResident needs Linux.
func AnonymousResident(int) (float64, error) { return 0, ErrNotLinux }

// PeakResident needs Linux.
func PeakResident(int) (float64, error) { return 0, ErrNotLinux }

// Footprint needs Linux.
func Footprint(int) (float64, error) { return 0, ErrNotLinux }

// TryRead needs Linux.
func TryRead(int, []byte) (n int, err error) { return 0, ErrNotLinux }

// SendReclaimers needs Linux.
func SendReclaimers([]int) func() { return func() {} }

// SystemFacts needs Linux.
func SystemFacts() map[string]string { return nil }

// LoadAverage needs Linux.
func LoadAverage() string { return "unknown" }

// ResetPeakResident needs Linux.
func ResetPeakResident(int) error { return ErrNotLinux }

// CachedBytes needs Linux.
func CachedBytes(string) (float64, error) { return 0, ErrNotLinux }

// DropFromCache needs Linux.
func DropFromCache(string) error { return ErrNotLinux }

// DiskReadBytes needs Linux.
func DiskReadBytes(int) (float64, error) { return 0, ErrNotLinux }

// TimeDirectReads needs Linux.
func TimeDirectReads(string, []int64) ([]float64, error) { return nil, ErrNotLinux }

// ThreadNanos needs Linux.
func ThreadNanos() (int64, error) { return 0, ErrNotLinux }

// Accept needs Linux.
func Accept(uintptr) (fd uintptr, err error) { return 0, ErrNotLinux }

// PinGoroutine needs Linux.
func PinGoroutine(int) error { return ErrNotLinux }
