package prefixlen

import (
	"slices"
	"testing"
)

func TestLengthStaysUntilItsLastPrefixIsRemoved(t *testing.T) {
	var s Set
	for _, prefix := range []string{"abc", "", "xyz", "a"} {
		s.Add(prefix)
	}
	for _, step := range []struct {
		removed string
		want    []int
	}{{"abc", []int{0, 1, 3}}, {"a", []int{0, 3}}, {"xyz", []int{0}}, {"", nil}} {
		s.Remove(step.removed)
		if !slices.Equal(s.Lengths(), step.want) {
			t.Errorf("without %q the lengths are %v, want %v", step.removed, s.Lengths(), step.want)
		}
	}
}
