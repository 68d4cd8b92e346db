package test

import (
	"strings"
	"testing"
)

func TestReleaseNotes(t *testing.T) {
	version := shell(t, "dpkg-deb --field old/*.deb Version")
	shell(t, `mkdir tagged; cd "$tests/../.."
		cp --parents packaging/release-notes packaging/helm/sigrun/Chart.yaml internal/base/version/*.go "$0/tagged"`)
	for _, c := range []struct {
		heading, tag, want string
		fails              bool
	}{
		{heading: version, tag: version, want: "### New\n"},
		{heading: "Unreleased", tag: version, want: "CHANGELOG.md lacks the line: ## " + version + "\n", fails: true},
		{heading: "999.0.0", tag: "999.0.0", want: "Sigrun = \"999.0.0\"\n", fails: true},
	} {
		shell(t, `printf '# Changelog\n## %s\n### New\n## 0.0.1\n### Old\n' `+c.heading+" >tagged/CHANGELOG.md")
		out, err := script("tagged/packaging/release-notes v" + c.tag).CombinedOutput()
		if (err != nil) != c.fails || !strings.HasSuffix(string(out), c.want) {
			t.Errorf("%+v: got %q and error %v, want %q and failure = %t", c, out, err, c.want, c.fails)
		}
	}
}
