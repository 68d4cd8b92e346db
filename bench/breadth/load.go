package breadth

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// The placeholders in the commands of memtier_benchmark.
const keyMark, dataMark = "__key__", "__data__"

// A load has no more keys, and a fill no more commands, than fit into both limits.
const maxWords, maxBytes = 120_000, 20 << 20

// tool is a program with its command line.
type tool struct {
	Name      string `yaml:"tool"`
	Arguments string `yaml:"arguments"`
}

// load is the requests that one run of memtier_benchmark would send.
type load struct {
	commands [][]string // they take turns; a command with a weight of n is here n times
	dataSize int        // bytes
	prefix   string     // a key is the prefix and a number
	firstKey int
	keys     int
	count    int // of the requests, if the load is a fill
}

func (l load) identity() string {
	return fmt.Sprintf("%q %d %q %d", l.commands, l.dataSize, l.prefix, l.keys)
}

func (t tool) load() (l load, err error) {
	if t.Name != "memtier_benchmark" {
		return l, errors.New("it needs another tool")
	}
	o := parseOptions(t.Arguments)
	if l.commands, err = o.commands(); err != nil {
		return l, err
	}

	// The defaults are those of memtier_benchmark.
	l.dataSize = o.number(o.last("--data-size", o.last("-d", "32")))
	if least, most, isRange := strings.Cut(o.last("--data-size-range", ""), "-"); isRange {
		l.dataSize = (o.number(least) + o.number(most)) / 2
	}
	l.prefix = o.last("--key-prefix", "memtier-")
	l.firstKey = o.number(o.last("--key-minimum", "0"))
	l.keys = o.number(o.last("--key-maximum", "10000000")) - l.firstKey + 1
	l.count = l.keys
	if each := o.last("-n", "10000"); each != "allkeys" {
		l.count = o.number(each) * o.number(o.last("-c", "50")) * o.number(o.last("-t", "4"))
	}

	most := l.mostRequests()
	l.keys, l.count = min(l.keys, most), min(l.count, most)
	return l, o.err
}

// mostRequests returns how many of the largest command fit into maxWords and maxBytes, but at least 1.
func (l load) mostRequests() int {
	words, bytes := 1, 1
	for _, c := range l.commands {
		size := 0
		for _, word := range c {
			size += len(word) + l.dataSize*strings.Count(word, dataMark)
		}
		words, bytes = max(words, len(c)), max(bytes, size)
	}
	return max(1, min(maxWords/words, maxBytes/bytes))
}

// requests returns n requests. Their keys are drawn by chance, or come in order if chance is nil.
func (l load) requests(n int, chance *rng.Source) [][]string {
	templates := l.withData()
	requests := make([][]string, n)
	for i := range requests {
		requests[i] = slices.Clone(templates[i%len(templates)])
		for at, word := range requests[i] {
			if !strings.Contains(word, keyMark) {
				continue
			}
			number := i % l.keys
			if chance != nil {
				number = int(chance.Uint64n(uint64(l.keys)))
			}
			requests[i][at] = strings.ReplaceAll(word, keyMark, l.prefix+strconv.Itoa(l.firstKey+number))
		}
	}
	return requests
}

// withData returns the commands with random bytes for their data, the same each time.
func (l load) withData() (commands [][]string) {
	chance, data := rng.New(traffic.Seed), make([]byte, l.dataSize)
	for i := range data {
		data[i] = byte(chance.Uint64())
	}
	for _, c := range l.commands {
		words := make([]string, len(c))
		for at, word := range c {
			words[at] = strings.ReplaceAll(word, dataMark, string(data))
		}
		commands = append(commands, words)
	}
	return commands
}

// options are a command line of memtier_benchmark.
type options struct {
	values map[string][]string // by the name of the option, with its dashes
	err    error               // about the first value that should have been a number
}

// parseOptions takes the word after each option as its value. Nobody asks for the value of a switch.
func parseOptions(line string) *options {
	words := shellWords(line)
	o := &options{values: map[string][]string{}}
	for i, word := range words {
		name, value, hasValue := strings.Cut(word, "=")
		if !hasValue && i+1 < len(words) {
			value = words[i+1]
		}
		o.values[name] = append(o.values[name], value)
	}
	return o
}

var (
	shellQuoted = regexp.MustCompile(`"(?:\\.|[^"\\])*"|'[^']*'`)
	shellWord   = regexp.MustCompile(`(?:` + shellQuoted.String() + `|\S)+`)
	shellEscape = strings.NewReplacer(`\"`, `"`, `\\`, `\`) // between double quotes
)

// shellWords splits a line as a shell does. Unlike in a command for the server, a word may have several quoted parts.
func shellWords(line string) (words []string) {
	unquote := func(quoted string) string {
		inner := quoted[1 : len(quoted)-1]
		if quoted[0] == '"' {
			return shellEscape.Replace(inner)
		}
		return inner
	}
	for _, word := range shellWord.FindAllString(line, -1) {
		words = append(words, shellQuoted.ReplaceAllStringFunc(word, unquote))
	}
	return words
}

func (o *options) last(name, otherwise string) string {
	if values := o.values[name]; len(values) > 0 {
		return values[len(values)-1]
	}
	return otherwise
}

func (o *options) number(text string) int {
	n, err := strconv.Atoi(text)
	o.err = cmp.Or(o.err, err)
	return n
}

// commands returns each command as often as its weight says.
func (o *options) commands() (commands [][]string, err error) {
	lines, weights := o.values["--command"], o.values["--command-ratio"]
	if lines == nil {
		lines = []string{"SET " + keyMark + " " + dataMark, "GET " + keyMark}
		weights = strings.Split(o.last("--ratio", "1:10"), ":")
	}
	if len(weights) != len(lines) {
		weights = slices.Repeat([]string{"1"}, len(lines))
	}
	for i, line := range lines {
		words, err := testkit.SplitArgs(line)
		if err != nil {
			return nil, err
		}
		for range o.number(weights[i]) {
			commands = append(commands, words)
		}
	}
	return commands, nil
}
