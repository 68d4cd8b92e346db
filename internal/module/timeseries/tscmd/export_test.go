package tscmd

import "testing"

// SetSliceSteps changes the length of slices until the test ends.
func SetSliceSteps(t *testing.T, steps int) {
	usual := sliceSteps
	t.Cleanup(func() { sliceSteps = usual })
	sliceSteps = steps
}
