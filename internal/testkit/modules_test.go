package testkit

import "testing"

func TestHasModuleRefusesAnUnknownName(t *testing.T) {
	for folder, want := range map[string]bool{"json": false, "timeseries": false, "bloom": false, "timeserie": true} {
		if got := panics(func() { HasModule(folder) }); got != want {
			t.Errorf("HasModule(%q) panics: %v, want %v", folder, got, want)
		}
	}
}

func panics(f func()) (panicked bool) {
	defer func() { panicked = recover() != nil }()
	f()
	return false
}
