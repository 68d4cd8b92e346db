package debugcmd_test

import (
	"testing"

	"sigrun/internal/testkit/scripttest"
)

// TestScripts plays conversations whose replies a real server gave.
func TestScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }
