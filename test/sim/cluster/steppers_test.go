package cluster

import (
	"testing"

	"sigrun/test/robustness/variants"
)

// The other controls break the model around the steppers. These break the server's own code, and so show that the
// simulation depends on it.
func TestBrokenSteppers(t *testing.T) {
	t.Run("packets overtake nodes.conf", func(t *testing.T) {
		variants.BreakTest(t, "TestFleets", string(keepsPromises), variants.SendBeforeSave...)
	})
	t.Run("the source does not pause", func(t *testing.T) {
		variants.BreakTest(t, "TestMigrations", string(losesNothing), variants.NoHandoverPause...)
	})
}
