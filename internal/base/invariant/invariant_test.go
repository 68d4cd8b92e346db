package invariant

import "testing"

func panicOf(f func()) (value any) {
	defer func() { value = recover() }()
	f()
	return nil
}

// These assertions hold in every build, whatever Enabled says.
func TestPanics(t *testing.T) {
	for name, c := range map[string]struct {
		run  func()
		want any
	}{
		"true":      {func() { Assert(true, "unused") }, nil},
		"false":     {func() { Assert(false, "100% wrong") }, "BUG: 100% wrong"},
		"formatted": {func() { Failf("partition %d of %s", 3, "db") }, "BUG: partition 3 of db"},
	} {
		if got := panicOf(c.run); got != c.want {
			t.Errorf("%s: the panic is %v, want %v", name, got, c.want)
		}
	}
}
