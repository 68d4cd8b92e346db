package test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestLintian(t *testing.T) {
	t.Parallel()
	shell(t, "lintian --allow-root --fail-on error,warning old/*.deb")
}

func TestManPagesCoverEveryCommandAndOption(t *testing.T) {
	shell(t, "dpkg-deb --extract old/*.deb manual")
	commands := strings.Split(shell(t, `for command in $(manual/usr/bin/sigrun __complete '' | grep -v ^: | cut -f1); do
		echo $command
		manual/usr/bin/sigrun __complete help $command '' | sed -n "s/^[a-z]/$command &/p"
	done`), "\n")
	if !slices.Contains(commands, "backup verify") {
		t.Fatalf("found only the commands %q", commands)
	}
	for _, command := range commands {
		help := shell(t, "manual/usr/bin/sigrun help "+command+" 2>&1")
		page := shell(t, "LC_ALL=C man --manpath manual/usr/share/man sigrun-"+strings.ReplaceAll(command, " ", "-"))
		for _, option := range regexp.MustCompile(`--[a-z][\w-]*`).FindAllString(help, -1) {
			if !strings.Contains(page, option) {
				t.Errorf("the page of %s lacks %s", command, option)
			}
		}
	}
}

func TestCompletionIsShipped(t *testing.T) {
	shell(t, `dpkg-deb --extract old/*.deb shells; cd shells/usr
		same() {
			bin/sigrun completion $1 | cmp - share/$2
			tar -xzOf ../../old/*.tar.gz --wildcards "*/completions/$3" | cmp - share/$2
		}
		same bash bash-completion/completions/sigrun sigrun.bash
		same zsh zsh/vendor-completions/_sigrun _sigrun
		same fish fish/vendor_completions.d/sigrun.fish sigrun.fish`)
}

func TestProgramKnowsItsCommit(t *testing.T) {
	commit, err := exec.Command("git", "rev-parse", "HEAD").Output()
	if err != nil {
		t.Skip("the source is not in a repository")
	}
	got := shell(t, "dpkg-deb --extract old/*.deb commit; commit/usr/bin/sigrun version")
	if !strings.Contains(got, strings.TrimSpace(string(commit))) {
		t.Errorf("got %q, want the commit %s", got, commit)
	}
}

func TestCopyrightNamesEveryModule(t *testing.T) {
	inArchive := shell(t, `tar -xzOf old/*.tar.gz --wildcards '*/LICENSES' | grep '^==== '`)
	inPackage := shell(t, `dpkg-deb --fsys-tarfile old/*.deb | tar -xO ./usr/share/doc/sigrun/copyright | grep '^==== '`)
	if inPackage != inArchive {
		t.Errorf("the Debian package names:\n%s\nthe archive names:\n%s", inPackage, inArchive)
	}
}
