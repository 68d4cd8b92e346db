//go:build clients

package clients

import (
	"testing"

	"sigrun/internal/testkit"
)

func TestSketches(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	checks := []string{"bloom", "cuckoo", "counts", "top", "digest"}
	for name, start := range moduleServers {
		for _, protocol := range []string{"2", "3"} {
			t.Run(name+"/RESP"+protocol, func(t *testing.T) {
				said := python("sketches.py").run(t, nil, "redis://"+start(t).Addr, protocol)
				t.Log(verdict(t, len(checks), judge(t, checks, said)))
			})
		}
	}
}
