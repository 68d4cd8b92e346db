package config

import (
	"path/filepath"
	"slices"
	"strings"

	"sigrun/internal/sys/vfs"
)

// A setting's environment variable is SIGRUN_ plus its name in upper case, with _ for -. With fileSuffix appended, the
// variable names a file that contains the value.
const (
	environPrefix = "SIGRUN_"
	fileSuffix    = "_FILE"
)

// An EnvironError reports an environment variable with an invalid value.
type EnvironError struct {
	Name   string // the variable's name
	Reason string
}

// Error is the report, with a final newline like that of a FileError. It does not
// include the value, which may be a secret.
func (e *EnvironError) Error() string {
	return "\n*** FATAL CONFIG ERROR ***\nReading the environment variable " + e.Name + "\n" + e.Reason + "\n"
}

// isServiceLink reports whether Kubernetes or Docker made a variable for a service whose
// name begins with "sigrun", such as sigrun-metrics. Some look like settings, but no setting
// takes such a value.
func isServiceLink(name, value string) bool {
	if scheme, _, ok := strings.Cut(value, "://"); ok && strings.HasSuffix(name, "_PORT") {
		return scheme == "tcp" || scheme == "udp" || scheme == "sctp"
	}
	if _, _, known := byVariable(name); known {
		return false
	}
	return slices.ContainsFunc(serviceLinks, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, name)
		return matches
	})
}

// serviceLinks match the names of the variables that Kubernetes and Docker create for services.
var serviceLinks = []string{"*_SERVICE_HOST", "*_SERVICE_PORT*", "*_PORT_[0-9]*", "*_ENV_*", "*_NAME"}

// loadEnviron applies the settings in the environment. They replace the config file's values, even lists, and the
// command line overrides them in turn.
func (l *loader) loadEnviron(environ []string) error {
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, text, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, environPrefix) || isServiceLink(name, text) {
			continue
		}
		id, fromFile, known := byVariable(name)
		if !known {
			l.s.log(LevelWarning, "The environment variable "+name+" is not the name of a setting, and has no effect."+
				suggestVariable(name))
			continue
		}
		if fromFile {
			content, err := l.s.machine().readFile(l.s.machine().absolute(text))
			if err != nil {
				return &EnvironError{name, "can't read the file '" + text + "': " + vfs.Reason(err)}
			}
			text = strings.TrimRight(string(content), "\r\n")
		}
		if err := l.setVariable(id, text); err != nil {
			return &EnvironError{name, err.Error()}
		}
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
	name := strings.ToLower(strings.TrimPrefix(variable, environPrefix))
	id, known = byName[strings.ReplaceAll(name, "_", "-")]
	return id, known
}

// setVariable sets a setting from the text of an environment variable. A list is split like a config file line; any
// other value is taken verbatim.
func (l *loader) setVariable(id ID, text string) error {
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
	return nil
}
