package modules

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// TestAnnouncements: every place that names the modules agrees with MODULE LIST.
func TestAnnouncements(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	for _, proto := range []int{2, 3} {
		hello := moduletest.Field(c.Hello(proto), "modules")
		list := c.MustDo("MODULE", "LIST")
		if len(list.Elems) == 0 || testkit.Show(hello) != testkit.Show(list) {
			t.Errorf("HELLO has %s, MODULE LIST %s, want the same non-empty list",
				testkit.Show(hello), testkit.Show(list))
		}

		info := c.MustDo("INFO", "modules").Text
		for _, m := range list.Elems {
			name := moduletest.Field(m, "name").Text
			version := moduletest.Field(m, "ver").Text
			if !strings.Contains(info, "module:name="+name+",ver="+version+",") {
				t.Errorf("INFO lacks version %s of %s", version, name)
			}
			if len(c.MustDo("COMMAND", "LIST", "FILTERBY", "MODULE", name).Elems) == 0 {
				t.Errorf("%s has no commands", name)
			}
		}
	}
}

// TestNamesAreThePeers: clients detect a module by its name. Only vector sets are newer than the peer.
func TestNamesAreThePeers(t *testing.T) {
	known := append(moduleNames(testkit.StartModulePeer(t)), "vectorset")
	for _, name := range moduleNames(testkit.StartSigrun(t)) {
		if !slices.Contains(known, name) {
			t.Errorf("the peer has no module %s", name)
		}
	}
}

func moduleNames(s *testkit.Server) []string {
	var names []string
	for _, m := range s.Do("MODULE", "LIST").Elems {
		names = append(names, moduletest.Field(m, "name").Text)
	}
	return names
}

func TestLoadModuleLines(t *testing.T) {
	s := testkit.StartSigrun(t,
		"--loadmodule", "/opt/redis-stack/lib/rejson.so", "UNHEARD", "1",
		"--loadmodule", "/lib/other.so", "--skip-unknown-modules", "yes")
	for _, want := range []string{"rejson.so is built in", "UNHEARD 1", "Modules can't be loaded"} {
		if !strings.Contains(s.Log(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}
