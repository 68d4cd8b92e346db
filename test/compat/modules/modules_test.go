package modules

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func field(r testkit.Reply, name string) testkit.Reply {
	v, _ := r.Get(name)
	return v
}

// TestAnnouncements: every place that names the modules agrees with MODULE LIST.
func TestAnnouncements(t *testing.T) {
	Suite{}.Run(t, func(p *Pair) {
		peer, ours := p.Both("MODULE", "LIST")
		if hello := field(p.Ours.Hello(p.Proto), "modules"); Show(hello) != Show(ours) {
			p.T.Errorf("HELLO has %s, MODULE LIST %s", Show(hello), Show(ours))
		}
		for _, m := range ours.Elems {
			name, version := field(m, "name").Text, field(m, "ver").Text
			inPeer := slices.ContainsFunc(peer.Elems, func(o testkit.Reply) bool { return field(o, "name").Text == name })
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
