package reference

import (
	"fmt"
	"strings"
)

// The text of a group of commands is a file NAME.txt, in the folder text or in a module's folder reference. It consists
// of sections, each under a heading:
//
//	# group Title       comes first; its options and its "on" apply to all commands of the file
//	# GET               a command; one that only has subcommands needs no section
//	# RPOP like LPOP    takes the options and the reply that it lacks from LPOP, and refers to its errors
//	# data WORD         steps that go before each example of the file that has this word
//	# settings Title    its options are settings
//	# setup NAME        describes the servers that some examples need; see setups in the tests
//	# errors            errors that any command can give
//
// The first word of a line says what it is. Any other line is a remark about the subject of the section.
//
//	- NX XX: text       explains these keywords or arguments of the syntax
//	reply text          the reply in RESP2
//	resp3 text          how RESP3 differs, apart from its null
//	on NAME             the setup for the example and the errors; without one, an empty server
//	> GET k             a step of the example; <previous> stands for the last value of the reply before
//	~ TIME              the same, but each value with a digit may differ from run to run
//	! INCR k | text     a command that fails after the example, and when that error occurs
//	untested text       why no example can run
//
// Under each step and each error stands the server's reply, indented. The tests write it when they get -update.
// Texts may have `code`, and the path of a page in docs.

// section is a heading with its lines.
type section struct {
	kind, name string // kind is "" for a command
	like       string

	remarks                string
	reply, resp3, untested string
	setup                  string
	options                []*option
	steps, failures        []*exchange
}

// option explains some words of a syntax, or some settings.
type option struct {
	names []string
	text  string
}

// exchange is a command line with its recorded reply.
type exchange struct {
	Step
	cause string // for a failing command: when the error occurs
	line  int    // 1-based line number
}

// file is one parsed text.
type file struct {
	name     string // without folder and extension
	sections []*section
}

const replyIndent = "  "

// parse reads a file. Its errors begin with the number of the line.
func parse(text string) (sections []*section, err error) {
	var open *exchange // the exchange on the previous line, if any
	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		before := open
		open = nil
		reply, isReply := strings.CutPrefix(line, replyIndent)
		heading, isHeading := strings.CutPrefix(line, "# ")
		switch {
		case line == "":
		case isHeading:
			sections = append(sections, parseHeading(heading))
		case len(sections) == 0, isReply && before == nil:
			return nil, fmt.Errorf("%d: this line belongs to nothing", i+1)
		case isReply:
			before.Reply = reply
		default:
			open, err = sections[len(sections)-1].add(line, i+1)
			if err != nil {
				return nil, err
			}
		}
	}
	return sections, nil
}

func parseHeading(heading string) *section {
	kind, name, _ := strings.Cut(heading, " ")
	switch kind {
	case "group", "data", "settings", "setup", "errors":
		return &section{kind: kind, name: name}
	}
	name, like, _ := strings.Cut(heading, " like ")
	return &section{name: name, like: like}
}

// add takes in one line, and returns its exchange if it has one.
func (s *section) add(line string, number int) (e *exchange, err error) {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "reply":
		s.reply = rest
	case "resp3":
		s.resp3 = rest
	case "untested":
		s.untested = rest
	case "on":
		s.setup = rest
	case "-":
		names, text, _ := strings.Cut(rest, ": ")
		if text == "" {
			return nil, fmt.Errorf("%d: expected - NAME: text", number)
		}
		s.options = append(s.options, &option{strings.Fields(names), text})
	case ">", "~":
		e = &exchange{Step: Step{Command: rest, Varies: word == "~"}, line: number}
		s.steps = append(s.steps, e)
	case "!":
		command, cause, _ := strings.Cut(rest, " | ")
		if cause == "" {
			return nil, fmt.Errorf("%d: expected ! COMMAND | text", number)
		}
		e = &exchange{Step: Step{Command: command}, cause: cause, line: number}
		s.failures = append(s.failures, e)
	default:
		s.remarks = strings.TrimSpace(s.remarks + " " + line)
	}
	return e, nil
}
