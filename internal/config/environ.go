package config

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/base/spelling"
	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
)

// A setting's environment variable is SIGRUN_ plus its name in upper case, with _ for -. With fileSuffix appended, the
// variable names a file that contains the value.
const (
	environPrefix = "SIGRUN_"
	fileSuffix    = "_FILE"
)

// An EnvironError reports an environment variable that is unknown or has an invalid value.
type EnvironError struct {
	Name   string // the variable's name
	Reason string
}

// Error is the report, with a final newline like that of a FileError. It does not
// include the value, which may be a secret.
func (e *EnvironError) Error() string {
	return "\n*** FATAL CONFIG ERROR ***\nReading the environment variable " + e.Name + "\n" + e.Reason + "\n"
}

// notSettings match the variables that begin with SIGRUN_ and are meant for others. No setting matches one.
var notSettings = []string{
	// Kubernetes and Docker make these for a service whose name begins with "sigrun".
	"*_SERVICE_HOST", "*_SERVICE_PORT", "*_SERVICE_PORT_*", "*_PORT_[0-9]*", "*_ENV_*",
	// The tools read these.
	"SIGRUN_SOURCE_PASSWORD*", "SIGRUN_TARGET_PASSWORD*", "SIGRUN_SENTINEL_PASSWORD*",
	// The servers of the tests and benchmarks inherit these.
	"SIGRUN_BASELINE", "SIGRUN_BENCH_*", "SIGRUN_BIN", "SIGRUN_CHROMIUM", "SIGRUN_COVER", "SIGRUN_FAULTS_*",
	"SIGRUN_INJECT_*", "SIGRUN_IN_NAMESPACE", "SIGRUN_LACKS", "SIGRUN_MODULE_ROUNDS", "SIGRUN_PEER", "SIGRUN_PORTS",
	"SIGRUN_QUORUM_BUG", "SIGRUN_SOAK*", "SIGRUN_SWITCHES", "SIGRUN_TEST*",
}

// isForOthers reports whether the server has to leave a variable alone.
func isForOthers(name, value string) bool {
	// The variables of a service such as sigrun-metrics or sigrun-quorum may have the names of settings.
	if scheme, _, ok := strings.Cut(value, "://"); ok && strings.HasSuffix(name, "_PORT") {
		return scheme == "tcp" || scheme == "udp" || scheme == "sctp"
	}
	if isLink, _ := filepath.Match("/*/*", value); isLink && strings.HasSuffix(name, "_NAME") {
		return true
	}
	return slices.ContainsFunc(notSettings, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name)
		return matches
	})
}

// loadEnviron applies the settings in the environment. They replace the config file's values, even lists, and the
// command line overrides them in turn.
func (l *loader) loadEnviron(environ []string) error {
	setBy := map[ID]string{}
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, text, _ := strings.Cut(variable, "=")
		name = textfile.Trim(name) // as from the first line of a file of variables
		if !strings.HasPrefix(name, environPrefix) || isForOthers(name, text) {
			continue
		}
		id, fromFile, known := byVariable(name)
		if IsRemoved(nameOfVariable(name)) {
			l.s.log(LevelWarning, WhySkipped(nameOfVariable(name)))
			continue
		}
		if !known {
			return &EnvironError{name, "There is no such setting." + suggestVariable(name)}
		}
		before := l.s.value(id)
		if err := l.setVariable(id, text, fromFile); err != nil {
			return &EnvironError{name, err.Error()}
		}
		if other := setBy[id]; other != "" && !before.same(l.s.value(id)) {
			return &EnvironError{name, other + " gives " + id.Name() + " another value. Remove one of the two."}
		}
		setBy[id] = name
	}
	return nil
}

// byVariable returns the setting for an environment variable. fromFile means that the variable is the _FILE form, which
// holds a path instead of the value.
func byVariable(variable string) (id ID, fromFile, known bool) {
	id, known = settingOf(variable)
	if known {
		return id, false, true
	}
	if name, cut := strings.CutSuffix(variable, fileSuffix); cut {
		id, known = settingOf(name)
	}
	return id, true, known
}

func settingOf(variable string) (id ID, known bool) {
	id, known = byName[nameOfVariable(variable)]
	return id, known
}

func nameOfVariable(variable string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, environPrefix)), "_", "-")
}

// setVariable sets a setting from an environment variable. A list is split like a config file line.
func (l *loader) setVariable(id ID, text string, fromFile bool) error {
	text, err := l.valueOfVariable(id, text, fromFile)
	if err != nil {
		return err
	}
	words := []string{text}
	if id.Flags()&MultiArg != 0 && text != "" {
		var ok bool
		if words, ok = SplitWords(text); !ok {
			return reason("Unbalanced quotes")
		}
	}
	v, err := table[id].parse(l.s.machine().input(words, l.s.value(id)))
	if err != nil {
		return err
	}
	l.s.given[id], l.again[id], l.lines[id] = true, false, nil
	l.s.publish(id, v)
	l.s.inherit(id, table[id].has(Sensitive))
	return nil
}

// errBlankVariable refuses what a template leaves when its own variable is not set.
const errBlankVariable = reason("The value is empty or blank. Give the variable a value, or remove it.")

// valueOfVariable returns the setting's value that the text of a variable stands for.
func (l *loader) valueOfVariable(id ID, text string, fromFile bool) (string, error) {
	trimmed, secret := strings.Trim(text, blanks), table[id].has(Sensitive)
	switch {
	case trimmed == "" && (secret || fromFile):
		return "", errBlankVariable
	case fromFile:
		content, err := l.s.machine().readFile(l.s.machine().absolute(trimmed))
		if err == nil {
			text, err = textfile.Secret(content)
		}
		if err != nil {
			return "", reason("can't read the file '" + trimmed + "': " + vfs.Reason(err))
		}
		return text, nil
	case secret: // applications get the same variable, and send it as it is
		return text, nil
	}
	return trimmed, nil
}

// suggestVariable returns a further sentence for the error about an unknown variable.
func suggestVariable(variable string) string {
	meant := map[string]string{"PASSWORD": "REQUIREPASS", "PASSWORD_FILE": "REQUIREPASS_FILE"}
	for _, e := range entries {
		name := strings.ToUpper(strings.ReplaceAll(e.name, "-", "_"))
		meant[name], meant[name+fileSuffix] = name, name+fileSuffix
	}
	name := spelling.Closest(strings.TrimPrefix(variable, environPrefix), slices.Sorted(maps.Keys(meant)))
	if name == "" {
		return " Correct the name, or remove the variable."
	}
	return " Did you mean " + environPrefix + meant[name] + "?"
}
