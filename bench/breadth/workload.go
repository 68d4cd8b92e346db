// Package breadth measures the server's CPU time on the workloads that Redis publishes for its own releases. They are
// the YAML files of the Python package redis-benchmarks-specification.
//
// It takes each workload's data and commands, but not its clients: one connection sends pipelines of 16, so the figure
// is mostly the cost of the commands and not of the kernel. Workloads that then are equal run once. Large data sets
// are cut down, so that a workload takes less than a second.
package breadth

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"sigrun/internal/testkit"
)

// A workload's name stands between these in the name of its file.
const filePrefix, fileSuffix = "memtier_benchmark-", ".yml"

// tooSlow is in the names of the workloads whose set-up alone takes minutes.
const tooSlow = "5000-cgroups"

// unsuited matches the commands that block, save, subscribe, or spoil the commands after them.
var unsuited = regexp.MustCompile(
	`(?i)^(B[LRZ]\w*(POP|MOVE)\w*|\w*SUBSCRIBE|\w*SAVE|DEBUG|WAIT\w*|FLUSH\w+|BGREWRITEAOF|MULTI) | BLOCK `)

// Workload is a data set, and the requests that are measured on it.
type Workload struct {
	Name     string
	settings [][]string // CONFIG SET commands, which a server may refuse
	fill     load       // the zero load if there is none
	setUp    [][]string // the commands that follow the fill
	load     load
}

// Read returns the workloads in a folder whose names match only, and the number of those that it has left out.
func Read(folder fs.FS, only *regexp.Regexp) (workloads []Workload, leftOut int, err error) {
	files, err := fs.Glob(folder, filePrefix+"*"+fileSuffix)
	if err != nil {
		return nil, 0, err
	}
	seen := map[string]bool{}
	for _, file := range files {
		name := strings.TrimSuffix(strings.TrimPrefix(file, filePrefix), fileSuffix)
		if !only.MatchString(name) {
			continue
		}
		text, err := fs.ReadFile(folder, file)
		if err != nil {
			return nil, 0, err
		}
		w, err := parseWorkload(name, text)
		if err != nil || seen[w.identity()] {
			leftOut++
			continue
		}
		seen[w.identity()] = true
		workloads = append(workloads, w)
	}
	return workloads, leftOut, nil
}

// identity is the same for workloads that differ only in their clients, their duration or their first key.
func (w Workload) identity() string {
	return fmt.Sprintf("%q %q %s %d %s", w.settings, w.setUp, w.fill.identity(), w.fill.count, w.load.identity())
}

// specification is the part of a file that counts here.
type specification struct {
	Server struct {
		Settings map[string]string `yaml:"configuration-parameters"`
		DataFile string            `yaml:"dataset"`
		Fill     *tool             `yaml:"preload_tool"`
		Commands []command         `yaml:"init_commands"`
		Script   string            `yaml:"init_lua"`
	} `yaml:"dbconfig"`
	Client *tool `yaml:"clientconfig"` // nil if there are several kinds of client
}

// command is written either as a line or as a list of words.
type command []string

// UnmarshalYAML implements yaml.Unmarshaler.
func (c *command) UnmarshalYAML(node *yaml.Node) (err error) {
	if node.Kind != yaml.ScalarNode {
		return node.Decode((*[]string)(c))
	}
	*c, err = testkit.SplitArgs(node.Value)
	return err
}

// parseWorkload returns an error for a workload that cannot be measured here.
func parseWorkload(name string, text []byte) (w Workload, err error) {
	var spec specification
	if err := yaml.Unmarshal(text, &spec); err != nil {
		return w, err
	}
	if spec.Client == nil || spec.Server.DataFile != "" || strings.Contains(name, tooSlow) {
		return w, errors.New("it needs several kinds of client, a data file or too much time")
	}

	w.Name = name
	if w.load, err = spec.Client.load(); err != nil {
		return w, err
	}
	if slices.ContainsFunc(w.load.commands, isUnsuited) {
		return w, errors.New("it blocks, saves or subscribes")
	}
	if spec.Server.Fill != nil {
		if w.fill, err = spec.Server.Fill.load(); err != nil {
			return w, err
		}
	}
	w.settings, w.setUp = spec.settings(), spec.setUp()
	return w, nil
}

func isUnsuited(command []string) bool { return unsuited.MatchString(strings.Join(command, " ") + " ") }

// settings leaves out the threads, because each server has one core.
func (spec specification) settings() (commands [][]string) {
	for _, name := range slices.Sorted(maps.Keys(spec.Server.Settings)) {
		if !strings.Contains(name, "io-threads") {
			commands = append(commands, []string{"CONFIG", "SET", name, strings.Trim(spec.Server.Settings[name], `"`)})
		}
	}
	return commands
}

func (spec specification) setUp() (commands [][]string) {
	for _, c := range spec.Server.Commands {
		commands = append(commands, c)
	}
	if spec.Server.Script != "" {
		commands = append(commands, []string{"EVAL", spec.Server.Script, "0"})
	}
	return commands
}

// measuredLoad asks only for keys that the fill has written, even if the fill was cut down.
func (w Workload) measuredLoad() load {
	l := w.load
	if w.fill.keys > 1 {
		l.keys = min(l.keys, w.fill.keys)
	}
	return l
}
