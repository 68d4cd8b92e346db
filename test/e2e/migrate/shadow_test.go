package migrate

import (
	"encoding/json"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate/shadow"
	"sigrun/test/harness"
)

func TestShadowCommand(t *testing.T) {
	t.Parallel()
	old := harness.StartCluster(t, 2, harness.Valkey.OrSigrun(), harness.Valkey.OrSigrun()).Primaries()
	new := harness.Sigrun.Start(t)
	old[0].Run("SET b 1")
	old[1].Run("SET a 1")
	new.Run("MSET a 1 b 1")
	new.Run("ACL SETUSER shadow on >s3cret ~* +@all -@write")
	startShadow := func(options string) *harness.Tool {
		line := "migrate shadow --max-lag 1ms " + old[0].Addr + " redis://shadow:s3cret@" + new.Addr + " " + options
		return harness.StartTool(t, nil, testkit.SigrunBinary(t), strings.Fields(line)...)
	}
	readBoth := func(tool *harness.Tool) {
		tool.Await("dropped", 1) // the first line of progress
		old[0].Run("GET b")
		old[1].Run("GET a")
	}

	startShadow("--duration 1ms").ExpectExit(3, "No read was compared")
	startShadow("--duration 0").ExpectExit(2, "must be positive")

	tool := startShadow("--reads 2")
	readBoth(tool)
	tool.ExpectExit(0, "All 2 compared reads are equal")

	new.Run("SET a 2")
	tool = startShadow("--reads 2 --json")
	readBoth(tool)
	output := tool.ExpectExit(1, shadow.Cost)
	var last struct{ Report shadow.Report }
	for line := range strings.Lines(output) {
		testkit.NoError(t, json.Unmarshal([]byte(line), &last))
	}
	if last.Report.Equal != 1 || last.Report.Different != 1 || strings.Contains(output, "s3cret") {
		t.Errorf("want one equal read, one different read and no password:\n%s", output)
	}
}
