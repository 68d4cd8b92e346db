package textfile

import "testing"

func TestSecret(t *testing.T) {
	for _, c := range []struct {
		name, file, want string
		err              error
	}{
		{"clean", "pass word", "pass word", nil},
		{"blanks and line breaks", "\n pass word \t\r\n\r\n", "pass word", nil},
		{"a mark", "\xef\xbb\xbfpw\r\n", "pw", nil},
		{"UTF-16", "\xff\xfep\x00w\x00\r\x00\n\x00", "pw", nil},
		{"UTF-16 without a mark", "p\x00w\x00", "", ErrNUL},
		{"empty", "", "", ErrEmpty},
		{"blank", "\xef\xbb\xbf \t\r\n", "", ErrEmpty},
	} {
		if got, err := Secret([]byte(c.file)); got != c.want || err != c.err {
			t.Errorf("%s: got %q, %v; want %q, %v", c.name, got, err, c.want, c.err)
		}
	}
}
