package main

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sigrun/internal/config"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		walk(sub, visit)
	}
}

func isGroup(cmd *cobra.Command) bool { return strings.HasSuffix(cmd.Use, " COMMAND") }

// invocation matches the arguments of sigrun in a line for a shell, up to a comment, a pipe or the like.
var invocation = regexp.MustCompile(`(?:^|^\$ |sudo (?:-u \w+ )?|-- |&& |^\w+=\S+ )(?:bin/)?sigrun ` +
	`((?:"[^"]*"|'[^']*'|[^#|>;&<])+)`)

// placeholders matches the words in the docs that stand for a position in an archive.
var placeholders = regexp.MustCompile(`--before [A-Z]+`)

// expectParses runs the sigrun command in a line, if it has one, in a tree whose commands do nothing.
func expectParses(t *testing.T, where, line string) (found bool) {
	t.Helper()
	match := invocation.FindStringSubmatch(strings.TrimSpace(line))
	if match == nil {
		return false
	}
	var output strings.Builder
	env := &cmdline.Env{Out: report.New(&output, &output), Getenv: os.Getenv}
	root := commandTree(env)
	walk(root, func(cmd *cobra.Command) {
		if !isGroup(cmd) {
			cmd.RunE = func(*cobra.Command, []string) error { return nil }
		}
		if findApplet(cmd.Name()) != nil {
			cmd.SetHelpFunc(func(*cobra.Command, []string) {})
		}
	})
	words, ok := config.SplitWords(placeholders.ReplaceAllString(match[1], "--before 9f3a61c2-1"))
	if !ok {
		words = strings.Fields(match[1])
	}
	if env.Execute(root, words) == 2 && !isVersion(words[0]) {
		t.Errorf("%s: %s\n%s", where, line, &output)
	}
	return true
}

func TestEachCommandHasHelp(t *testing.T) {
	sigrun := tool{testkit.SigrunBinary(t)}
	walk(commandTree(&cmdline.Env{}), func(cmd *cobra.Command) {
		path := cmd.CommandPath()
		help, _, status := sigrun.run(t, "", append([]string{"help"}, strings.Fields(path)[1:]...)...)
		if status != 0 || cmd.Short == "" || !strings.Contains(help, "Usage: "+path) {
			t.Errorf("%s: got status %d and the help\n%s", path, status, help)
		}
		hasExample := false
		for line := range strings.Lines(cmd.Example) {
			if expectParses(t, path, line) && strings.Contains(line, path) && strings.Contains(help, line) {
				hasExample = true
			}
		}
		if !hasExample {
			t.Errorf("the help of %s has no example", path)
		}
		printsOnlyText := findApplet(cmd.Name()) != nil || slices.Contains([]string{"help", "completion"}, cmd.Name())
		if !printsOnlyText && !isGroup(cmd) && !strings.Contains(help, "--json") {
			t.Errorf("%s lacks --json", path)
		}
		if option := regexp.MustCompile(`--\S+ (string\w*|int|duration|func)  `).FindString(help); option != "" {
			t.Errorf("%s: %s needs a name for its value, in backquotes", path, option)
		}
		if strings.Contains(help, "[=true") {
			t.Errorf("%s shows a value for a switch", path)
		}
	})
}

func TestCommandLinesInTheDocsParse(t *testing.T) {
	root := os.DirFS("../..")
	pages := []string{"README.md"}
	for _, pattern := range []string{"docs/guides/*.md", "docs/operating/*.md", "docs/tools/*.md", "docs/using/*.md"} {
		found, err := fs.Glob(root, pattern)
		testkit.NoError(t, err)
		pages = append(pages, found...)
	}
	count := 0
	for _, page := range pages {
		text, err := fs.ReadFile(root, page)
		testkit.NoError(t, err)
		for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
			if expectParses(t, page, line) {
				count++
			}
		}
	}
	if count < 50 {
		t.Errorf("found only %d command lines", count)
	}
}
