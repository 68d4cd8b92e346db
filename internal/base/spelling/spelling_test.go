package spelling

import "testing"

func TestClosest(t *testing.T) {
	names := []string{"port", "sort", "GET", "maxmemory-x", "maxmemory"}
	for word, want := range map[string]string{
		"prot": "port", "POR": "port", "fort": "port", "sort": "sort", "gett": "GET",
		"maxmemoryy": "maxmemory", "max_memroy": "maxmemory", "trop": "", "": "",
	} {
		if got := Closest(word, names); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
}
