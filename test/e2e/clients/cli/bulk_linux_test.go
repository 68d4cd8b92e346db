package cli_test

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"github.com/creack/pty"

	"sigrun/internal/testkit"
)

func TestBulkDeleteAsksAndStops(t *testing.T) {
	testkit.Long(t, "it takes several seconds")
	const keys = 200_000
	server := testkit.StartSigrun(t, "--enable-debug-command", "yes")
	prepare(t, server, fmt.Sprint("DEBUG POPULATE ", keys))
	// converse takes pairs of a text to wait for and the keys to press. It returns the rest of the output.
	converse := func(args string, steps ...[2]string) string {
		cmd := ours(t).Command(t, server.Port, call{Args: args})
		tty, err := pty.Start(cmd)
		testkit.NoError(t, err)
		defer tty.Close()
		screen := running{t: t, out: bufio.NewReader(tty)}
		for _, step := range steps {
			screen.through(step[0])
			fmt.Fprint(tty, step[1])
		}
		rest := screen.through("Error: ") + screen.through("\n")
		same(t, args, fmt.Sprint(cmd.Wait()), "exit status 1")
		return strings.ReplaceAll(rest, ",", "")
	}

	contains(t, converse("--delete --prefix key:777", [2]string{"[y/N] ", "\n"}), "nothing was changed")
	same(t, "keys", server.Do("DBSIZE").Text, fmt.Sprint(keys))

	// With its pauses, the whole deletion would take more than five seconds.
	rest := converse("--delete --prefix key:7 -i 0.005", [2]string{"[y/N] ", "y\n"}, [2]string{"keys/s", ctrlC})
	contains(t, rest, fmt.Sprintf("Deleted %d key", keys-server.Do("DBSIZE").Int()))
	contains(t, rest, "stopped by Ctrl-C")
}
