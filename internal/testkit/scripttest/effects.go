package scripttest

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// EffectLines returns the log and event lines for a step that ran at now, in Unix milliseconds. It wrote the commands
// in logged, and raised the events, each of the form "set:key".
func (s *Step) EffectLines(logged [][]string, events []string, now int64) []string {
	var lines []string
	for _, command := range logged {
		words := slices.Clone(command)
		for i, word := range words {
			if !slices.Contains(s.Args, word) { // a time that the script spells out does not move with the clock
				words[i] = relative(word, now)
			}
		}
		lines = append(lines, logPrefix+testkit.ShowArgs(words))
	}
	if len(events) > 0 {
		lines = append(lines, eventPrefix+testkit.ShowArgs(events))
	}
	return lines
}

// observerArgs make a server show its effects.
var observerArgs = []string{"--appendonly", "yes", "--appendfsync", "no", "--notify-keyspace-events", "EAmn"}

// observer reads the AOF of a server, and listens to its keyspace events.
type observer struct {
	t        testing.TB
	aof      *bufio.Reader
	listener *testkit.Client
}

func newObserver(t testing.TB, server *testkit.Server) *observer {
	// Disable active expiry, so that every expiration is caused by a step.
	server.Do("DEBUG", "SET-ACTIVE-EXPIRE", "0")

	file, err := os.Open(filepath.Join(server.Dir, "appendonlydir", "appendonly.aof.1.incr.aof"))
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = file.Close() })

	listener := server.Dial(t)
	listener.MustDo("PSUBSCRIBE", "__keyevent@*")
	return &observer{t: t, aof: bufio.NewReader(file), listener: listener}
}

// logged returns the commands appended to the AOF since the last call, except SELECT, MULTI and EXEC. A server writes
// them before it replies.
func (o *observer) logged() [][]string {
	var commands [][]string
	for {
		if next, _ := o.aof.Peek(1); string(next) == "#" { // an annotation
			_, err := o.aof.ReadString('\n')
			testkit.NoError(o.t, err)
			continue
		}
		command, err := testkit.ReadReply(o.aof)
		if errors.Is(err, io.EOF) {
			return commands
		}
		testkit.NoError(o.t, err)

		args := command.Texts()
		if !slices.Contains([]string{"SELECT", "MULTI", "EXEC"}, strings.ToUpper(args[0])) {
			commands = append(commands, args)
		}
	}
}

// events returns the keyspace events since the last call. Events outside the selected database end in "@" and their
// database number.
func (o *observer) events(selected string) []string {
	var events []string
	o.listener.Send("PING")
	for {
		message, err := o.listener.Receive()
		testkit.NoError(o.t, err)
		texts := message.Texts()
		if texts[0] == "pong" {
			return events
		}

		channel, key := texts[2], texts[3]
		db, name, _ := strings.Cut(strings.TrimPrefix(channel, "__keyevent@"), "__:")
		event := name + ":" + key
		if db != selected {
			event += "@" + db
		}
		events = append(events, event)
	}
}
