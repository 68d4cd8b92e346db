package config

import (
	"cmp"
	"path/filepath"
	"strings"
)

// builtInModules are the modules whose commands Sigrun has, by a part of their file names,
// with the prefix of their settings.
var builtInModules = []struct{ file, prefix string }{
	{"json", "json."}, {"search", "search-"}, {"timeseries", "ts-"}, {"bloom", "bf-"}, {"rediscompat", "compat-"},
}

func builtInModule(path string) (prefix string, ok bool) {
	for _, m := range builtInModules {
		if strings.Contains(strings.ToLower(filepath.Base(path)), m.file) {
			return m.prefix, true
		}
	}
	return "", false
}

// renamedArguments are the arguments that differ from their settings by more than punctuation.
var renamedArguments = map[string]string{
	"searchmaxexpansions": "searchmaxprefixexpansions", "tschunktype": "tsencoding", "bfcfmaxexpansions": "cfmaxexpansions",
}

// ModuleSetting finds a setting by the name that it had as an argument of its module. For
// the prefix "search-" and MINPREFIX, that is search-min-prefix.
func ModuleSetting(prefix, argument string) (id ID, ok bool) {
	unpunctuated := strings.NewReplacer("-", "", "_", "").Replace
	want := unpunctuated(prefix + strings.ToLower(argument))
	want = cmp.Or(renamedArguments[want], want)
	for name, id := range byName {
		if unpunctuated(name) == want {
			return id, true
		}
	}
	return 0, false
}
