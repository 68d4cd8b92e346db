package syntax

import (
	"slices"
	"strings"

	"sigrun/internal/config"
)

// MayHoldSecret looks for secret settings and secretWords at any position, so that it also catches a line with a count
// before it, with a misspelt command, or with its arguments in the wrong order.
func MayHoldSecret(words []string) bool {
	text := strings.ToLower(strings.Join(words, " ")) // a quoted word may hold several
	for word := range strings.FieldsSeq(text) {
		// The table of settings lacks those of Sentinels and of other servers.
		isPasswordSetting := strings.HasSuffix(word, "-pass") || strings.HasSuffix(word, "-password")
		if config.IsSecret(word) || isPasswordSetting || slices.Contains(secretWords, word) {
			return true
		}
	}
	return false
}

// secretWords are the commands and options that passwords or user names follow.
var secretWords = []string{"auth", "auth2", "migrate", "setuser", "getuser", "deluser", "auth-user", "sentinel-user"}
