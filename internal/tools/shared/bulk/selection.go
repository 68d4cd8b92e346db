package bulk

import (
	"cmp"
	"errors"
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/shared/gateway"
)

// Selection selects the keys that meet all of its conditions. An empty field is no condition.
type Selection struct {
	Filter
	Prefix gateway.Bytes // matched literally, not as a glob
	Folder gateway.Bytes // a row of the tree of prefixes, such as user:{n}:
	All    bool          // allows a selection without any condition
}

// ErrEverything rejects a selection that has no condition, unless All is set.
var ErrEverything = errors.New("no filter is set, so every key would be selected")

// Validate returns an error if the selection could include more keys than the user meant.
func (s *Selection) Validate() error {
	limitsNames := s.Prefix != "" || s.Folder != "" || strings.Trim(string(s.Match), "*") != ""
	limitsValues := s.Type != "" || s.NoTTL || s.MinMemory > 0
	switch {
	case !limitsNames && !limitsValues && !s.All:
		return ErrEverything
	case s.Folder != "" && !prefixes.ValidSeparator(string(s.Separator)):
		return errors.New("the separator must have 1 to 8 bytes, and no letter, digit or brace")
	case strings.Contains(string(s.Folder), prefixes.Other):
		return errors.New("{other} stands for the keys that did not fit in the tree, which differ from count to " +
			"count; select keys by prefix or pattern instead")
	}
	return nil
}

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// pattern returns a pattern for SCAN that matches at least the selected names.
func (s *Selection) pattern() string {
	switch {
	case s.Prefix != "":
		return globEscaper.Replace(string(s.Prefix)) + "*"
	case s.Folder != "":
		return prefixes.Glob(string(s.Folder), string(s.Separator))
	}
	return cmp.Or(string(s.Match), "*")
}

func (s *Selection) selectsName(name string) bool {
	inFolder := s.Folder == "" || prefixes.Covers(string(s.Folder), string(s.Separator), name)
	matches := s.Match == "" || s.Match == "*" || glob.Match([]byte(s.Match), []byte(name))
	return inFolder && matches && strings.HasPrefix(name, string(s.Prefix))
}

// Key is what a selection needs to know about a key.
type Key struct {
	Name    gateway.Bytes `json:"name"`
	Memory  int64         `json:"memory"` // in bytes; 0 if it is unknown
	Expires bool          `json:"-"`
	kind    string        // the reply to TYPE
}

func (s *Selection) selectsValue(k Key) bool {
	hasType := s.Type == "" || strings.EqualFold(s.Type, k.kind)
	return hasType && k.Memory >= s.MinMemory && !(s.NoTTL && k.Expires)
}

// Filter selects keys, as the options of PREFIXES do.
type Filter struct {
	gateway.Target
	Match     gateway.Bytes `json:"match"`
	Type      string        `json:"type"`
	NoTTL     bool          `json:"noTTL"`
	MinMemory int64         `json:"minMemory"`
	Separator gateway.Bytes `json:"separator"`
}
