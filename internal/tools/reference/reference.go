// Package reference describes every command and setting, for the cli, the console and the pages in docs/reference.
// It joins the tables of commands and settings with embedded text, whose format source.go explains.
//
// The first call parses that text. All results are shared, and must not be changed. Their strings are plain text, in
// which backticks enclose code.
package reference

import (
	"slices"
	"strings"

	"sigrun/internal/config"
)

// Group is the commands of one data type or subject.
type Group struct {
	Name     string   `json:"name"` // such as "sorted-set" or "json"
	Title    string   `json:"title"`
	Remarks  string   `json:"remarks"`
	Commands []string `json:"commands"` // command names, sorted
}

// Command describes a command or a subcommand.
type Command struct {
	Name        string   `json:"name"` // such as "CONFIG GET"
	Group       string   `json:"group"`
	Syntax      string   `json:"syntax"` // begins with the name
	Summary     string   `json:"summary"`
	Remarks     string   `json:"remarks,omitempty"`
	Cost        string   `json:"cost,omitempty"`
	Categories  string   `json:"categories,omitempty"` // for ACLs, such as "@read @string @fast"
	Since       string   `json:"since,omitempty"`      // a version of the server or module that introduced it
	ReplacedBy  string   `json:"replacedBy,omitempty"`
	Subcommands []string `json:"subcommands,omitempty"` // full names, such as "CONFIG GET"
	Options     []Option `json:"options,omitempty"`     // in the order of the syntax
	Reply       string   `json:"reply,omitempty"`       // in RESP2; empty if it only has subcommands
	RESP3       string   `json:"resp3,omitempty"`       // how the reply differs in RESP3
	Errors      []Error  `json:"errors,omitempty"`      // besides CommonErrors
	ErrorsLike  string   `json:"errorsLike,omitempty"`  // a related command that lists further errors
	ExampleNote string   `json:"exampleNote,omitempty"` // what the example needs, or why there is none
	Example     []Step   `json:"example,omitempty"`
}

// Option explains keywords or arguments of a syntax.
type Option struct {
	Name string `json:"name"` // such as "EX, PX"
	Text string `json:"text"`
}

// Error is an error reply. Names and numbers in it are those of one occurrence.
type Error struct {
	Message string `json:"message"`
	Cause   string `json:"cause"`
}

// Step is one command of an example.
type Step struct {
	Command string `json:"command"`          // as typed into the cli; a word in <> is a placeholder
	Reply   string `json:"reply"`            // in RESP2, on one line; … stands for the rest of a long one
	Varies  bool   `json:"varies,omitempty"` // another run may give other values
}

// Setting describes a setting.
type Setting struct {
	Name    string `json:"name"`
	Group   string `json:"group"` // a title, such as "Memory"
	Text    string `json:"text"`
	Type    string `json:"type"`             // see config.ID.Domain
	Values  string `json:"values,omitempty"` // the allowed range or choices
	Default string `json:"default"`
	Alias   string `json:"alias,omitempty"`
	Change  string `json:"change"` // when it can be set, such as "at run time"

	Own      bool `json:"own"` // Valkey 9.1 without modules does not have it
	NoEffect bool `json:"noEffect"`
}

// Groups returns the groups of commands: those of the core by name, and then those of the modules.
func Groups() []Group { return load().groups }

// Commands returns all commands and subcommands, sorted by name.
func Commands() []Command { return load().commands }

// Settings returns all settings. Those of one group stand together.
func Settings() []Setting { return load().settings }

// CommonErrors returns the errors that are not listed with each command that can give them.
func CommonErrors() []Error { return load().errors }

// LookupGroup finds a group by its name, in any case.
func LookupGroup(name string) (g Group, found bool) {
	return find(Groups(), func(g Group) bool { return strings.EqualFold(g.Name, name) })
}

// LookupCommand finds a command by a name such as "get", "CONFIG GET" or "config|get".
func LookupCommand(name string) (c Command, found bool) {
	name = strings.ToUpper(strings.ReplaceAll(name, "|", " "))
	return find(Commands(), func(c Command) bool { return c.Name == name })
}

// LookupSetting finds a setting by its name or its alias, in any case.
func LookupSetting(name string) (s Setting, found bool) {
	id, known := config.Lookup(name)
	return find(Settings(), func(s Setting) bool { return known && s.Name == id.Name() })
}

func find[T any](all []T, matches func(T) bool) (first T, found bool) {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i], true
	}
	return first, false
}
