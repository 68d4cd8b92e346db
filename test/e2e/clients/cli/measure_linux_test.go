package cli_test

import (
	"bufio"
	"strings"
	"testing"

	"github.com/creack/pty"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/clitest"
)

// TestMeasuringModes compares the form of the output. It needs a terminal, because valkey-cli
// does not flush these lines into a pipe.
func TestMeasuringModes(t *testing.T) {
	testkit.Long(t, "it needs valkey-cli")
	const info = "loading:0\r\nconnected_clients:3\r\nblocked_clients:1\r\nused_memory:1234567\r\n" +
		"rdb_bgsave_in_progress:1\r\naof_rewrite_in_progress:0\r\ntotal_connections_received:7\r\n" +
		"total_commands_processed:99\r\ndb0:keys=5,x=1\r\ndb3:keys=6,x=1\r\n"
	frozen := clitest.Fake(t, func(requests [][]string) string {
		if requests[0][0] == "CONFIG" {
			return "*2\r\n" + clitest.Bulk("databases") + clitest.Bulk("16")
		}
		return clitest.Bulk(info)
	})
	server := testkit.StartSigrun(t).Port
	for _, c := range []struct {
		port              int
		args, end, varies string
	}{
		{frozen, "--stat", "SAVE\r\n", "^"},
		{server, "--latency", "samples)", `\d+`},
		{server, "--latency --raw -i 0.02", "\n", `\d+`},
		{server, "--latency --csv -i 0.02", "\n", `\d+`},
		{server, "--latency --json -i 0.02", "\n", `\d+`},
		{server, "--latency-history -i 0.02", "\n", `.*\[2K|\d+`},
		{server, "--latency-dist -i 0.02", "?\x1b[0m\r\n", `\d+m[^ ]`},
		{server, "--latency-dist --mono -i 0.02", "?\x1b[0m\r\n", `\d+m[^ ]`},
		{server, "--lru-test 100", "\n", `\d+`},
		{server, "--intrinsic-latency 0", "average latency.", `(Max.*\n)*\r\n\d+|\d+|inf`},
	} {
		output := func(cli tool) string {
			cmd := cli.Command(t, c.port, call{Args: c.args})
			tty, err := pty.Start(cmd)
			testkit.NoError(t, err)
			defer tty.Close()
			defer kill(cmd)
			return strings.TrimSpace(mask(running{t: t, out: bufio.NewReader(tty)}.through(c.end), c.varies, "N"))
		}
		same(t, c.args, output(ours(t)), output(theirs(t)))
	}
}
