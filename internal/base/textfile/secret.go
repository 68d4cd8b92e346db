package textfile

import (
	"errors"
	"strings"
)

// The errors of Secret and Lines. They read well after the name of the file and a colon.
var (
	ErrEmpty = errors.New("the file is empty or blank")
	ErrNUL   = errors.New("the text contains a NUL byte. Save the file as UTF-8")
)

// Secret returns the password or other single value that is the content of a file. The blanks, tabs and line breaks
// around it are not part of it. An empty file is an error, because it means that the secret did not arrive, and not
// that there is none.
func Secret(data []byte) (string, error) {
	text := strings.Trim(string(Decode(data)), " \t\r\n")
	switch {
	case text == "":
		return "", ErrEmpty
	case strings.Contains(text, "\x00"):
		return "", ErrNUL
	}
	return text, nil
}
