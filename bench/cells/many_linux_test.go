package cells

import (
	"testing"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

// TestThings checks that the commands of the things without modules succeed. They follow one another on one server.
func TestThings(t *testing.T) {
	r := rig.WithoutPeer(t, rig.Options{Rounds: 1, Scale: 0.001})
	testkit.NoError(t, r.Try(func() {
		s := r.Start(r.Kind(ours), manyDatabases)
		for _, things := range [][]thing{dataThings, connectionThings, serverThings} {
			for _, kind := range things {
				c := &crowd{s: s, n: 3}
				for _, do := range kind.steps {
					do(c)
				}
				hangUp(c)
				s.Run("FLUSHALL")
			}
		}
		if out := dataThings[0].run(r); !(out.Ours > 0) {
			t.Errorf("got %+v, want a figure", out)
		}
	}))
}
