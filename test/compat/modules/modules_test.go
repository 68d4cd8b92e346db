package modules

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit/moduletest"

	"sigrun/internal/testkit"
)

// TestAnnouncements: every place that names the modules agrees with MODULE LIST.
func TestAnnouncements(t *testing.T) {
	moduletest.Suite{}.Run(t, func(p *moduletest.Pair) {
		peer, ours := p.Both("MODULE", "LIST")
		if hello := moduletest.Field(p.Ours.Hello(p.Proto), "modules"); testkit.Show(hello) != testkit.Show(ours) {
			p.T.Errorf("HELLO has %s, MODULE LIST %s", testkit.Show(hello), testkit.Show(ours))
		}
		for _, m := range ours.Elems {
			name, version := moduletest.Field(m, "name").Text, moduletest.Field(m, "ver").Text
			inPeer := slices.ContainsFunc(peer.Elems, func(o testkit.Reply) bool { return moduletest.Field(o, "name").Text == name })
			inInfo := strings.Contains(p.Ours.Do("INFO", "modules").Text, "module:name="+name+",ver="+version+",")
			commands := p.Ours.Do("COMMAND", "LIST", "FILTERBY", "MODULE", name).Texts()
			if !inPeer && name != "vectorset" || !inInfo || len(commands) == 0 {
				p.T.Errorf("%s: the peer has it: %v; INFO has it: %v; commands: %v", name, inPeer, inInfo, commands)
			}
		}
	})
}

func TestLoadModuleLines(t *testing.T) {
	s := testkit.StartSigrun(t, "--loadmodule", "/opt/redis-stack/lib/rejson.so", "UNHEARD", "1", "--loadmodule", "/lib/other.so")
	for _, want := range []string{"rejson.so is built in", "UNHEARD 1", "Modules can't be loaded"} {
		if !strings.Contains(s.Log(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}
