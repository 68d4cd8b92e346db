package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/testkit"
)

// recount visits all sessions, and replies with the totals that INFO maintains incrementally.
func recount(c *command.Ctx, _ command.Handler) error {
	var memory, watching int
	for _, s := range exec.EngineOf(c).Sessions.Snapshot() {
		memory += s.Usage.Memory
		watching += min(s.Multi.Watched(), 1)
	}
	c.W.BulkString(fmt.Sprint(memory, watching))
	return nil
}

func TestKeptSumsEqualARecount(t *testing.T) {
	lines := []string{
		"WATCH a", "WATCH b", "WATCH a b c", "UNWATCH", "SET a 1", "DEL b", "SET c 1", "FLUSHALL", "MULTI", "EXEC",
		"DISCARD", "RESET", "CLIENT SETNAME a-name", "CLIENT INFO", "SELECT 1", "QUIT",
	}
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.wrap("dbsize", recount)
		chance := rng.New(1)
		clients := []*testkit.Client{r.dial(), r.dial(), r.dial(), r.dial(), r.dial()}
		for step := range testkit.Cases(300, 5000) {
			who, line := chance.Uint64n(uint64(len(clients))), lines[chance.Uint64n(uint64(len(lines)))]
			clients[who].Do(strings.Fields(line)...)
			if line == "QUIT" {
				clients[who] = r.dial()
			}
			r.shuffle(step)
			// The administrative command keeps the loops from running between the other two.
			got := r.transaction("INFO clients memory", "DBSIZE", "SLOWLOG LEN")
			info := testkit.ParseInfo(got[0].Text)
			if kept := info["mem_clients_normal"] + " " + info["watching_clients"]; kept != got[1].Text {
				t.Fatalf("step %d, %s: kept %s, recounted %s", step, line, kept, got[1].Text)
			}
		}
	})
}

// shuffle moves clients in one direction or the other, if the server has two loops for sockets.
func (r *slowRig) shuffle(step int) {
	if r.net.Active() > 1 && r.net.Loops()[1].Thread() != 0 {
		r.transfer(step%2, 1-step%2)
	}
}

// transaction returns the replies to command lines that run between MULTI and EXEC.
func (r *slowRig) transaction(lines ...string) []testkit.Reply {
	r.look.MustDo("MULTI")
	for _, line := range lines {
		r.look.MustDo(strings.Fields(line)...)
	}
	return r.look.MustDo("EXEC").Elems
}

func TestLargestBuffersRiseAndFall(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		const input, output = "client_recent_max_input_buffer", "client_recent_max_output_buffer"
		writer, reader := r.dial(), r.dial()
		testkit.NoError(t, writer.SendRaw([]byte("ECHO "+strings.Repeat("x", 995))))
		r.await(input, 1000)
		send(t, reader, "SETRANGE k 1000000 x", "MGET"+strings.Repeat(" k", 50))
		testkit.Eventually(t, "a backlog", func() bool { return r.look.InfoInt(output) > 1e6 })
		testkit.NoError(t, writer.SendRaw([]byte("\r\n")))
		reader.Close()
		r.await(input, 0)
		r.await(output, 0)
	}, "hz", "100")
}

// listedIDs returns the IDs in a reply of CLIENT LIST.
func listedIDs(reply testkit.Reply) (ids []string) {
	for line := range strings.Lines(reply.Text) {
		ids = append(ids, strings.TrimPrefix(strings.Fields(line)[0], "id="))
	}
	return ids
}

func TestLongClientList(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		ids := []string{r.look.MustDo("CLIENT", "ID").Text}
		for range 300 {
			ids = append(ids, r.dial().MustDo("CLIENT", "ID").Text)
		}
		expect := func(what string, reply testkit.Reply, want ...string) {
			if got := listedIDs(reply); !slices.Equal(got, want) {
				t.Fatalf("%s: listed %v, want %v", what, got, want)
			}
		}
		const rounds = 20
		for step := range rounds {
			r.shuffle(step)
			expect("while clients move", r.look.MustDo("CLIENT", "LIST"), ids...)
		}
		if n := r.look.InfoInt("sigrun_hand_overs"); n < rounds {
			t.Errorf("sigrun_hand_overs = %d, want at least %d, one per CLIENT LIST", n, rounds)
		}
		expect("by ID", r.look.MustDo("CLIENT", "LIST", "ID", ids[9], ids[2], ids[9], "99999"), ids[2], ids[9])
		expect("filtered", r.look.MustDo("CLIENT", "LIST", "NOT-ID", ids[1], "SKIPME", "yes"), ids[2:]...)
		expect("in a transaction", r.transaction("SET k v", "CLIENT LIST")[1], ids...)

		for _, name := range []string{"smembers", "keys"} {
			slow := r.trap(name)
			c := r.start(slow, "CLIENT SETNAME slow", name+" x")
			expect("beside "+name, r.look.MustDo("CLIENT", "LIST", "NOT-NAME", "slow"), ids...)
			slow.letGo()
			c.Close()
		}
	})
}

func TestServedCommandCountsOnceForItsClient(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		c := r.park("BLMOVE from to LEFT LEFT 0")
		r.look.MustDo("RPUSH", "from", "x")
		receive(t, c, "x")
		if line := c.MustDo("CLIENT", "INFO").Text; !strings.HasSuffix(line, " tot-cmds=2\n") {
			t.Errorf("CLIENT INFO after CLIENT ID and BLMOVE = %q, want tot-cmds=2", line)
		}
	})
}
