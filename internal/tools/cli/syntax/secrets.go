package syntax

import (
	"slices"
	"strings"
)

// MayHoldSecret looks for secretWords at any position, so that it also catches a line with a count before it, with a
// misspelt command, or with its arguments in the wrong order.
func MayHoldSecret(words []string) bool {
	text := strings.ToLower(strings.Join(words, " ")) // a quoted word may hold several
	for word := range strings.FieldsSeq(text) {
		isPasswordSetting := strings.HasSuffix(word, "-pass") || strings.HasSuffix(word, "-password")
		if isPasswordSetting || slices.Contains(secretWords, word) {
			return true
		}
	}
	return false
}

// secretWords are the commands, options and settings that passwords or user names follow.
var secretWords = []string{
	"auth", "auth2", "migrate", "setuser", "getuser", "deluser", "requirepass",
	"masterauth", "masteruser", "primaryauth", "primaryuser", "auth-user", "sentinel-user",
}
