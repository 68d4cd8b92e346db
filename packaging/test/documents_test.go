package test

import (
	"regexp"
	"strings"
	"testing"
)

func TestLintian(t *testing.T) {
	t.Parallel()
	shell(t, "lintian --allow-root --fail-on error,warning old/*.deb")
}

func TestManPagesCoverEveryAppletAndOption(t *testing.T) {
	overview := shell(t, "dpkg-deb --extract old/*.deb manual; manual/usr/bin/sigrun help")
	applets := regexp.MustCompile(`(?m)^  ([a-z-]+)  `).FindAllStringSubmatch(overview, -1)
	if len(applets) == 0 {
		t.Fatalf("found no applets in:\n%s", overview)
	}
	for _, match := range applets {
		applet := match[1]
		if applet == "entrypoint" { // only the image uses it, and the image has no manual
			continue
		}
		help := shell(t, "manual/usr/bin/sigrun help "+applet+" 2>&1")
		page := shell(t, "LC_ALL=C man --manpath manual/usr/share/man sigrun-"+applet)
		for _, option := range regexp.MustCompile(`--[a-z][\w-]*`).FindAllString(help, -1) {
			if !strings.Contains(page, option) {
				t.Errorf("the page of %s lacks %s", applet, option)
			}
		}
	}
}

func TestCopyrightNamesEveryModule(t *testing.T) {
	inArchive := shell(t, `tar -xzOf old/*.tar.gz --wildcards '*/LICENSES' | grep '^==== '`)
	inPackage := shell(t, `dpkg-deb --fsys-tarfile old/*.deb | tar -xO ./usr/share/doc/sigrun/copyright | grep '^==== '`)
	if inPackage != inArchive {
		t.Errorf("the Debian package names:\n%s\nthe archive names:\n%s", inPackage, inArchive)
	}
}
