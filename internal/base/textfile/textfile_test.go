package textfile

import "testing"

func TestDecode(t *testing.T) {
	for _, c := range []struct{ name, file, want string }{
		{"empty", "", ""},
		{"shorter than a mark", "a", "a"},
		{"UTF-8", "pä€\r\n", "pä€\r\n"},
		{"Latin-1 stays", "p\xe4ss", "p\xe4ss"},
		{"UTF-8 with a mark", "\xef\xbb\xbfpä€", "pä€"},
		{"only a mark", "\xef\xbb\xbf", ""},
		{"UTF-16, little endian", "\xff\xfep\x00\xe4\x00\xac\x20\x3d\xd8\x00\xde", "pä€😀"},
		{"UTF-16, big endian", "\xfe\xff\x00p\x00\xe4\x20\xac", "pä€"},
	} {
		if got := string(Decode([]byte(c.file))); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
