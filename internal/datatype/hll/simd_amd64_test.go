package hll

import "testing"

// withoutAVX2 runs a test both with this machine's SIMD instructions and with the portable code.
func withoutAVX2(test func(t *testing.T)) func(t *testing.T) {
	return func(t *testing.T) {
		has := hasAVX2
		defer func() { hasAVX2 = has }()
		t.Run("all", test)
		hasAVX2 = false
		t.Run("none", test)
	}
}
