package scripttest

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/testkit"
)

// Script is a parsed file.
type Script struct {
	Path  string
	Steps []*Step

	peer    string   // a key of peers, or noPeer
	config  []string // @config settings, as command-line options
	effects bool
	retry   bool
	tail    []string // the comments and empty lines after the last step
}

// Step is a command of a script, with the lines that follow it.
type Step struct {
	Client string
	Verb   Verb
	Args   []string
	Wait   time.Duration // only for VerbWait
	Line   int           // in the file, from 1

	leeway leeway
	peer   record
	ours   *record // nil unless Sigrun differs on purpose

	// head and foot are the handwritten lines before and after the peer's lines. -rewrite preserves them.
	head, foot []string
	source     string // the step's own line
}

// Verb is what a Step does.
type Verb string

// The verbs. All but the last are written between the connection's name and ">".
const (
	VerbDo    Verb = ""
	VerbSend  Verb = "send"
	VerbBlock Verb = "block"
	VerbRead  Verb = "read"
	VerbRaw   Verb = "raw"
	VerbWait  Verb = "@wait"
)

// MainClient is the connection of the steps that name none.
const MainClient = "main"

// stepLine matches "client.verb> args".
var stepLine = regexp.MustCompile(`^(\w*)(?:\.(\w+))?>( .*)?$`)

// Read parses the script at path.
func Read(path string) (*Script, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parse(path, string(text))
}

func parse(path, text string) (*Script, error) {
	s := &Script{Path: path, peer: defaultPeer}
	lines := strings.Split(strings.TrimRight(text, "\r\n"), "\n")
	for start := 0; start < len(lines); {
		end := start + 1
		for end < len(lines) && strings.HasPrefix(lines[end], " ") {
			end++
		}
		if err := s.add(start+1, lines[start:end]); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, start+1, err)
		}
		start = end
	}
	return s, nil
}

// add parses a line with its continuations. Lines that belong to no step yet collect in s.tail.
func (s *Script) add(number int, lines []string) error {
	line := unwrap(lines)
	word, rest, _ := strings.Cut(line, " ")
	switch {
	case line == "" || word == "#":
		s.tail = append(s.tail, lines...)
		return nil
	case word == string(VerbWait) || stepLine.MatchString(line):
		step := &Step{Line: number, source: line, head: slices.Concat(s.tail, lines)}
		s.Steps = append(s.Steps, step)
		s.tail = nil
		return step.parse(line)
	case len(s.Steps) == 0:
		s.tail = append(s.tail, lines...)
		return s.addDirective(word, rest)
	case len(s.tail) > 0:
		return errors.New("the line belongs to no step")
	}
	return s.Steps[len(s.Steps)-1].add(line, lines)
}

func (s *Script) addDirective(name, value string) error {
	switch name {
	case "@peer":
		if peers[value] == nil && value != noPeer {
			return fmt.Errorf("unknown peer %q", value)
		}
		s.peer = value
	case "@config":
		args, err := testkit.SplitArgs("--" + value)
		s.config = append(s.config, args...)
		return err
	case "@effects":
		s.effects = true
	case "@retry":
		if value == "" {
			return errors.New("@retry needs a reason")
		}
		s.retry = true
	default:
		return errors.New("neither a step nor a directive")
	}
	return nil
}

// parse reads the step's own line.
func (s *Step) parse(line string) error {
	if text, found := strings.CutPrefix(line, string(VerbWait)); found {
		ms, err := strconv.Atoi(strings.TrimSpace(text))
		s.Verb = VerbWait
		s.Wait = time.Duration(ms) * time.Millisecond
		return err
	}

	parts := stepLine.FindStringSubmatch(line)
	s.Client = parts[1]
	if s.Client == "" {
		s.Client = MainClient
	}
	s.Verb = Verb(parts[2])
	if !slices.Contains([]Verb{VerbDo, VerbSend, VerbBlock, VerbRead, VerbRaw}, s.Verb) {
		return fmt.Errorf("unknown verb %q", s.Verb)
	}

	args, err := testkit.SplitArgs(parts[3])
	if err != nil {
		return err
	}
	if takesArgs := s.Verb != VerbRead; takesArgs != (len(args) > 0) {
		return errors.New("wrong number of arguments")
	}
	s.Args = args
	return nil
}

// add parses a line that follows the step. raw holds its original lines, before continuations were joined.
func (s *Step) add(line string, raw []string) error {
	word, rest, _ := strings.Cut(line, " ")
	if word == "!" {
		if rest == "" {
			return errors.New("a difference needs a reason")
		}
		s.foot = append(s.foot, raw...)
		s.ours = &record{}
		return nil
	}

	switch {
	case s.leeway.add(word, strings.Fields(rest)):
		s.head = append(s.head, raw...)
		return nil
	case s.ours != nil:
		s.foot = append(s.foot, raw...)
		return s.ours.add(line)
	}
	return s.peer.add(line)
}

// String returns the text of the file.
func (s *Script) String() string {
	var lines []string
	for _, step := range s.Steps {
		lines = slices.Concat(lines, step.head, step.peer.lines(), step.foot)
	}
	lines = append(lines, s.tail...)
	return strings.Join(lines, "\n") + "\n"
}

// where names a step in a message.
func (s *Script) where(step *Step) string {
	return fmt.Sprintf("%s:%d: %.300s", s.Path, step.Line, step.source)
}
