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
	all := strings.Fields(text)
	for i, word := range all {
		name, _, assigns := strings.Cut(strings.TrimPrefix(word, "--"), "=")
		// The table of settings lacks those of Sentinels and of other servers.
		isSetting := config.IsSecret(name) || strings.HasSuffix(name, "-pass") || strings.HasSuffix(name, "-password")
		isVariable := assigns && (strings.HasSuffix(name, "auth") || strings.HasSuffix(name, "password"))
		isURL := strings.Contains(word, "://") && strings.Contains(word, "@")
		isRule := strings.ContainsAny(word[:1], "><") && slices.Contains(all[:i], "acl")
		if isSetting || isVariable || isURL || isRule || slices.Contains(secretWords, word) {
			return true
		}
	}
	return setsUnknown(words)
}

// setsUnknown reports whether words are a CONFIG SET with a name that could be a misspelt requirepass.
func setsUnknown(words []string) bool {
	at := slices.IndexFunc(words, func(word string) bool { return strings.EqualFold(word, "config") })
	if at < 0 || at+1 == len(words) || !strings.EqualFold(words[at+1], "set") {
		return false
	}
	for pair := range slices.Chunk(words[at+2:], 2) {
		if config.MayBeSecret(pair[0]) {
			return true
		}
	}
	return false
}

// secretWords are the commands and options that passwords or user names follow. Those with a dash are for a program
// after a pipe.
var secretWords = []string{
	"auth", "auth2", "migrate", "setuser", "getuser", "deluser", "auth-user", "sentinel-user", "-a", "-u", "--pass",
}
