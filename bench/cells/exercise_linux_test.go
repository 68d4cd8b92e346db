package cells

import (
	"testing"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

// TestExercise checks that all commands of the compiler's profile succeed.
func TestExercise(t *testing.T) {
	testkit.Long(t, "it fills a server thirty times")
	r := rig.WithoutPeer(t, rig.Options{Scale: 0.001})
	testkit.NoError(t, r.Try(func() { Exercise(r.Start(r.Kind(ours)), r.Options) }))
}
