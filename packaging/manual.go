package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"
)

// A file in man/ is a man page without its title line. The program's own help replaces helpMarker, so a page cannot
// fall behind the options.
const helpMarker = "@HELP@\n"

// manPages returns the finished pages, with names such as man/man1/sigrun-cli.1. To get the help, it builds the program
// for this machine.
func (r *release) manPages() (pages []entry, err error) {
	host := &build{release: r, os: runtime.GOOS, arch: runtime.GOARCH}
	if host.dir, err = os.MkdirTemp("", "sigrun-manual-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(host.dir)
	if err := host.compile(); err != nil {
		return nil, err
	}
	files, err := os.ReadDir("man")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		page, err := host.manPage(file.Name())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
		pages = append(pages, page)
	}
	return pages, nil
}

func (b *build) manPage(file string) (entry, error) {
	source, err := os.ReadFile(filepath.Join("man", file))
	if err != nil {
		return entry{}, err
	}
	name, section, _ := strings.Cut(file, ".")
	text := string(source)
	if strings.Contains(text, helpMarker) {
		help, err := b.help(name)
		if err != nil {
			return entry{}, err
		}
		text = strings.Replace(text, helpMarker, helpToRoff(help), 1)
	}
	// Hyphenation and justification would tear options and URLs apart.
	const format = ".TH %s %s %s \"Sigrun %s\" \"Sigrun Manual\"\n.nh\n.ad l\n%s"
	content := fmt.Appendf(nil, format, strings.ToUpper(name), section, b.date.Format(time.DateOnly), b.version, text)
	return entry{name: "man/man" + section + "/" + file, mode: 0o644, content: content}, nil
}

// help returns the program's help for a page such as sigrun or sigrun-cli.
func (b *build) help(page string) (string, error) {
	cmd := exec.Command(filepath.Join(b.dir, "sigrun"), "help")
	cmd.Args[0] = "sigrun" // the help prints this name
	if applet, ok := strings.CutPrefix(page, "sigrun-"); ok {
		cmd.Args = append(cmd.Args, applet)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// usageLines matches a line that begins with "Usage:", and the further forms aligned below it.
var usageLines = regexp.MustCompile(`(?m)^Usage: (.*\n(?: {7}sigrun .*\n)*)`)

// lineFormats turn a line of help into roff. The first match applies. Other lines are running text.
var lineFormats = []struct {
	pattern *regexp.Regexp
	roff    string
}{
	{regexp.MustCompile(`^$`), ".PP"},
	{regexp.MustCompile(`^(\S.*):$`), ".SS $1"},                          // a heading
	{regexp.MustCompile(`^  (\S.*?)  +(.*)$`), ".TP\n\\fB$1\\fR\n\\&$2"}, // an option and its meaning
	{regexp.MustCompile(`^  (\S.*)$`), ".PP\n\\fB$1\\fR"},                // an option alone, or an example
	{regexp.MustCompile(`^ +([A-Z].*)$`), ".br\n$1"},                     // a further sentence about an option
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
