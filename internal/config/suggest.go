package config

import (
	"maps"
	"slices"
	"strings"

	"sigrun/internal/base/spelling"
)

// suggestLine returns a further line for the report of an unknown name, or "" if no known name is like it.
func (l *loader) suggestLine(ln *line) string {
	names := slices.Concat(slices.Sorted(maps.Keys(byName)), slices.Sorted(maps.Keys(l.table)))
	typed, _, hasEquals := strings.Cut(ln.words[0], "=")
	name := spelling.Closest(typed, names)
	if name == "" || name == ln.words[0] {
		return ""
	}
	if ln.isOption {
		name = "--" + name
	}
	if hasEquals {
		return "\nDid you mean '" + name + "', with a space before its value?"
	}
	return "\nDid you mean '" + name + "'?"
}

// suggestVariable returns a further sentence for the warning about an unknown variable, or "".
func suggestVariable(variable string) string {
	var names []string
	for _, e := range entries {
		name := strings.ToUpper(strings.ReplaceAll(e.name, "-", "_"))
		names = append(names, name, name+fileSuffix)
	}
	name := spelling.Closest(strings.TrimPrefix(variable, environPrefix), names)
	if name == "" {
		return ""
	}
	return " Did you mean " + environPrefix + name + "?"
}
