package servercmd_test

import (
	"testing"

	"sigrun/internal/testkit/scripttest"
)

// TestScripts runs the commands in testdata, and expects the replies recorded from a reference server.
func TestScripts(t *testing.T) { scripttest.Run(t, "testdata/*.txt") }
