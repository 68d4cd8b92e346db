package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// gatherManual returns the man pages, with names such as man/man1/sigrun-cli.1, and the shells' completion scripts.
// They come from the program itself, so they cannot fall behind its options. It builds that for this machine.
func (r *release) gatherManual() (files []entry, err error) {
	host := &build{release: r, os: runtime.GOOS, arch: runtime.GOARCH}
	if host.dir, err = os.MkdirTemp("", "sigrun-manual-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(host.dir)
	if err := host.compile(); err != nil {
		return nil, err
	}
	for _, script := range [][2]string{{"bash", "sigrun.bash"}, {"zsh", "_sigrun"}, {"fish", "sigrun.fish"}} {
		text, err := host.output("completion", script[0])
		if err != nil {
			return nil, err
		}
		files = append(files, entry{name: "completions/" + script[1], mode: 0o644, content: []byte(text)})
	}
	takeover, err := os.ReadFile("man/sigrun-takeover.8")
	if err != nil {
		return nil, err
	}
	pages, err := host.manPages(nil, strings.ToLower(summary[:1])+summary[1:], `sigrun\-takeover (8)`)
	return append(append(files, pages...), r.manPage("sigrun-takeover", "8", string(takeover))), err
}

var (
	commandList = regexp.MustCompile(`(?m)^Commands:\n(?:  [a-z].*\n)+`) // not the options of the benchmark
	commandLine = regexp.MustCompile(`(?m)^  (\S+) +(.*)$`)
)

// manPages returns the pages of a command and of all below it. related names a page to refer to, in roff.
func (b *build) manPages(words []string, summary, related string) (pages []entry, err error) {
	help, err := b.output(append([]string{"help"}, words...)...)
	if err != nil {
		return nil, err
	}
	name := strings.Join(append([]string{"sigrun"}, words...), "-")
	roffName, seeAlso := roffEscapes.Replace(name), ""
	for _, sub := range commandLine.FindAllStringSubmatch(commandList.FindString(help), -1) {
		below, err := b.manPages(slices.Concat(words, sub[1:2]), sub[2], roffName+" (1)")
		if err != nil {
			return nil, err
		}
		pages = append(pages, below...)
		seeAlso += ".BR " + roffEscapes.Replace(name+"-"+sub[1]) + " (1),\n"
	}
	text := fmt.Sprintf(".SH NAME\n%s \\- %s\n%s.SH SEE ALSO\n%s.BR %s\n",
		roffName, roffEscapes.Replace(summary), helpToRoff(help), seeAlso, related)
	return append(pages, b.manPage(name, "1", text)), nil
}

func (r *release) manPage(name, section, text string) entry {
	// Hyphenation and justification would tear options and URLs apart.
	const format = ".TH %s %s %s \"Sigrun %s\" \"Sigrun Manual\"\n.nh\n.ad l\n%s"
	content := fmt.Appendf(nil, format, strings.ToUpper(name), section, r.date.Format(time.DateOnly), r.version, text)
	return entry{name: "man/man" + section + "/" + name + "." + section, mode: 0o644, content: content}
}

func (b *build) output(args ...string) (string, error) {
	out, err := exec.Command(filepath.Join(b.dir, "sigrun"), args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("sigrun %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// usageLines matches a line that begins with "Usage:", and the further forms aligned below it.
var usageLines = regexp.MustCompile(`(?m)^Usage: (.*\n(?: {7}sigrun .*\n)*)`)

// lineFormats turn a line of help into roff. The first match applies. Other lines are running text.
var lineFormats = []struct {
	pattern *regexp.Regexp
	roff    string
}{
	{regexp.MustCompile(`^$`), ".PP"},
	{regexp.MustCompile(`^Commands:$`), ".SH COMMANDS"},
	{regexp.MustCompile(`^Examples:$`), ".SH EXAMPLES"},
	{regexp.MustCompile(`^Options:$`), ".SH OPTIONS"},
	{regexp.MustCompile(`^Environment:$`), ".SH ENVIRONMENT"},
	{regexp.MustCompile(`^Exit status:$`), ".SH EXIT STATUS"},
	{regexp.MustCompile(`^(\S.*):$`), ".SS $1"},                                   // any other heading
	{regexp.MustCompile(`^  (?: {4})?(\S.*?)  +(.*)$`), ".TP\n\\fB$1\\fR\n\\&$2"}, // an option and its meaning
	{regexp.MustCompile(`^  (\S.*)$`), ".PP\n\\fB$1\\fR"},                         // an option alone, or an example
	{regexp.MustCompile(`^ +([A-Z].*)$`), ".br\n$1"},                              // a further sentence about an option
	{regexp.MustCompile(`^Rarely .*`), ".PP\n$0"},                                 // a remark after the options
}

var roffEscapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, `"`, `\(dq`, "`", "")

// helpToRoff returns the sections SYNOPSIS and DESCRIPTION. It drops the version that some tools print first.
func helpToRoff(help string) string {
	help = roffEscapes.Replace(help)
	lines := []string{".SH SYNOPSIS"}
	for _, usage := range usageLines.FindAllStringSubmatch(help, -1) {
		for form := range strings.Lines(usage[1]) {
			lines = append(lines, lineToRoff("  "+strings.TrimSpace(form)))
		}
	}
	lines = append(lines, ".SH DESCRIPTION")
	description := strings.Join(usageLines.Split(help, -1)[1:], "")
	for line := range strings.Lines(description) {
		lines = append(lines, lineToRoff(strings.TrimRight(line, " \n")))
	}
	return strings.Join(lines, "\n") + "\n"
}

func lineToRoff(line string) string {
	for _, format := range lineFormats {
		if format.pattern.MatchString(line) {
			return format.pattern.ReplaceAllString(line, format.roff)
		}
	}
	return `\&` + strings.TrimSpace(line) // the escape keeps a leading dot from starting a request
}
