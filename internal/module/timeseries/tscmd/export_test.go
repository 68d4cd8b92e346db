package tscmd

import "testing"

// SetSliceSteps sets how much work a query does between two pauses, until the test ends.
func SetSliceSteps(t *testing.T, steps int) {
	usual := sliceSteps
	t.Cleanup(func() { sliceSteps = usual })
	sliceSteps = steps
}
