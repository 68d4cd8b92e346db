package proc

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"unsafe"
)

// HideSecrets removes passwords from the command line that other users see in the process list.
// It gives os.Args copies of its strings first, so it must run once, before anything keeps one.
// On Windows the process list does not change.
//
// The list then ends before the first argument that may hold or announce a password. That needs no
// knowledge of each tool's options, and also covers commands and mistakes. isSecretSetting takes
// a name without dashes in front.
func HideSecrets(isSecretSetting func(name string) bool) {
	if runtime.GOOS == "windows" { // os.Args holds ordinary strings there, possibly in read-only memory
		return
	}
	shown := slices.Clone(os.Args) // these strings point into the memory that the process list shows
	for i, arg := range shown {
		os.Args[i] = strings.Clone(arg)
	}
	for _, arg := range shown[firstSecret(shown, isSecretSetting):] {
		clear(unsafe.Slice(unsafe.StringData(arg), len(arg)))
	}
}

// firstSecret returns the index of the first argument to hide, or len(argv).
func firstSecret(argv []string, isSecretSetting func(name string) bool) int {
	namesSetting := func(word string) bool { return isSecretSetting(strings.TrimPrefix(word, "--")) }
	for i := 1; i < len(argv); i++ {
		words := strings.FieldsFunc(strings.ToLower(argv[i]), func(r rune) bool { return r <= ' ' || r == '=' })
		if slices.ContainsFunc(words, tellsOfSecret) || slices.ContainsFunc(words, namesSetting) {
			return i
		}
	}
	return len(argv)
}

// tellsOfSecret reports whether a word in lower case is a URL with a login, or an option, setting or
// command that a password may follow.
func tellsOfSecret(word string) bool {
	switch {
	case strings.Contains(word, "@"):
		return true
	case strings.Contains(word, "/"): // a file may have any name
		return false
	}
	return strings.Contains(word, "pass") || strings.Contains(word, "auth") || strings.Contains(word, "secret") ||
		word == "-a" || word == "--user" || word == "setuser"
}
