package shell

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/syntax"
)

// Preferences are what ":set" changes. They matter only on a terminal. The zero value has
// everything switched on.
type Preferences struct {
	NoHints, NoPretty, NoPager, NoConfirm, NoScan bool
	Production                                    []string // glob patterns for host:port
}

// Apply runs a line that starts with a colon. words must not be empty. An error names the program.
func (p *Preferences) Apply(program string, words []string) error {
	if len(words) < 2 || !syntax.Is(words, ":set") {
		return fmt.Errorf("unknown %s internal command '%s'", program, words[0])
	}
	name, off := strings.CutPrefix(strings.ToLower(words[1]), "no")
	if name == "production" {
		p.setProduction(off, words[2:])
		return nil
	}

	switches := map[string]*bool{
		"hints":   &p.NoHints,
		"pretty":  &p.NoPretty,
		"pager":   &p.NoPager,
		"confirm": &p.NoConfirm,
		"scan":    &p.NoScan,
	}
	if switches[name] == nil {
		return fmt.Errorf("unknown %s preference '%s'", program, words[1])
	}
	*switches[name] = off
	return nil
}

func (p *Preferences) setProduction(off bool, patterns []string) {
	switch {
	case off:
		p.Production = nil
	case len(patterns) == 0:
		p.Production = []string{"*"}
	default:
		p.Production = append(p.Production, patterns...)
	}
}

// Load applies the rc files, and writes their mistakes to out. Sigrun's own file is for the
// preferences that valkey-cli would complain about.
func (p *Preferences) Load(out io.Writer) {
	p.loadFile(out, ".valkeyclirc", Getenv("RCFILE"))
	p.loadFile(out, ".sigrunclirc", os.Getenv("SIGRUNCLI_RCFILE"))
}

func (p *Preferences) loadFile(out io.Writer, name, override string) {
	text, _ := vfs.ReadFile(vfs.OS(""), Dotfile(name, override)) // the file is optional
	lines, err := textfile.Lines(text)
	if err != nil {
		fmt.Fprintf(out, "%s: %v\n", name, err)
	}
	for i, line := range lines {
		words, ok := syntax.Split(line)
		if !ok && !strings.HasPrefix(line, "#") {
			fmt.Fprintf(out, "%s: line %d has an open quote\n", name, i+1)
			continue
		}
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		if err := p.Apply("sigrun cli", words); err != nil {
			fmt.Fprintf(out, "%s: %v\n", name, err)
		}
	}
}

// Getenv returns the variable VALKEYCLI_name, or else REDISCLI_name.
func Getenv(name string) string {
	return cmp.Or(os.Getenv("VALKEYCLI_"+name), os.Getenv("REDISCLI_"+name))
}

// Dotfile returns override if that is set, or else the path of a file in the home directory.
// Without a home, it returns the null device.
func Dotfile(name, override string) string {
	home, err := os.UserHomeDir()
	if err != nil {
		return cmp.Or(override, os.DevNull)
	}
	return cmp.Or(override, filepath.Join(home, name))
}
