package compat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sigrun/internal/testkit"
)

// pubsubCalls are what connections say in TestPubSub.
var pubsubCalls = []string{
	"SUBSCRIBE a", "SUBSCRIBE a b", "SUBSCRIBE b c b", "SUBSCRIBE",
	"PSUBSCRIBE a*", "PSUBSCRIBE * ?", "PSUBSCRIBE [bc] a",
	"SSUBSCRIBE a", "SSUBSCRIBE b c", "UNSUBSCRIBE a", "UNSUBSCRIBE b b nope",
	"UNSUBSCRIBE", "PUNSUBSCRIBE a*", "PUNSUBSCRIBE", "PUNSUBSCRIBE nope",
	"SUNSUBSCRIBE a", "SUNSUBSCRIBE", "SUNSUBSCRIBE nope", "PUBLISH a one",
	"PUBLISH a two", "PUBLISH b three", "PUBLISH c four", "PUBLISH abc five",
	"PUBLISH none six", "PUBLISH a", "SPUBLISH a seven", "SPUBLISH b eight", "SPUBLISH", "EXEC", "DISCARD", "RESET",
	"PING", "PING x", "PING x y", "GET k", "SET k v", "DEL k", "INCR k",
	"NOPE", "HELLO 2", "HELLO 3", "SELECT 1", "ECHO x", "CLIENT NO-TOUCH on",
	"CONFIG SET notify-keyspace-events KEA", "CONFIG SET notify-keyspace-events \"\"",
	"CONFIG SET notify-keyspace-events K$", "CONFIG SET notify-keyspace-events Egx",
	"PSUBSCRIBE __key*", "SUBSCRIBE __keyspace@0__:k", "SUBSCRIBE __keyevent@0__:set",
	"PUBSUB NUMSUB a b none", "PUBSUB NUMPAT", "PUBSUB CHANNELS",
	"PUBSUB CHANNELS [ab]*", "PUBSUB SHARDCHANNELS", "PUBSUB SHARDNUMSUB a b",
	"PUBSUB SHARDCHANNELS a", "PUBSUB", "PUBSUB NOPE", "PUBSUB NUMSUB",
	"PUBSUB SHARDNUMSUB", "PUBSUB CHANNELS a b", "PUBSUB NUMPAT x", "QUIT",
	"CLIENT LIST TYPE pubsub SKIPME yes", "CLIENT KILL TYPE pubsub SKIPME yes",
	"MONITOR", "AUTH secret", "AUTH user secret", "CLIENT SETNAME x", "LPUSH l 1", "FLUSHALL",
	`EVAL "redis.call('set','k','v') return redis.call('nope')" 0`,
	`EVAL_RO "return redis.pcall('get','k')" 0`, `EVAL bad 0`,
}

// chatter is a connection whose every byte counts.
type chatter struct {
	conn net.Conn
	in   *bufio.Reader
}

// talk is one of the servers and connections to it.
type talk struct {
	addr  string
	conns []*chatter
	asked int
	ids   []string // the CLIENT ID of each connection; nil if not needed
}

func (k *talk) connect(i int) error {
	conn, err := net.DialTimeout("tcp", k.addr, replyTimeout)
	if err != nil {
		return err
	}
	if old := k.conns[i]; old != nil {
		_ = old.conn.Close()
	}
	k.conns[i] = &chatter{conn: conn, in: bufio.NewReader(conn)}
	if k.ids == nil {
		return nil
	}
	heard, err := k.fence(i, testkit.AppendCommand(nil, "CLIENT", "ID"))
	id, _, _ := strings.Cut(string(heard), "\r\n")
	k.ids[i] = strings.TrimPrefix(id, ":")
	return err
}

func (k *talk) close() {
	for _, c := range k.conns {
		if c != nil {
			_ = c.conn.Close()
		}
	}
}

// say sends calls on connection i in one write, and returns what arrives on each
// connection up to the answer to a PING, which goes out behind the calls, and on
// the other connections when that has come.
func (k *talk) say(i int, calls [][]string) (heard [][]byte, err error) {
	heard = make([][]byte, len(k.conns))
	var out []byte
	for _, call := range calls {
		out = testkit.AppendCommand(out, k.withIDs(call)...)
	}
	order := append([]int{i}, slices.DeleteFunc(indices(len(k.conns)), func(j int) bool { return j == i })...)
	for _, j := range order {
		if heard[j], err = k.fence(j, out); err != nil {
			return nil, fmt.Errorf("connection %s: %w", clientName(j), err)
		}
		out = nil
	}
	return heard, nil
}

func indices(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// fence sends out and a PING on connection i and reads up to the answer to that.
// A connection that was closed is opened anew.
func (k *talk) fence(i int, out []byte) ([]byte, error) {
	c := k.conns[i]
	k.asked++
	mark := "fence" + strconv.Itoa(1_000_000+k.asked)
	_, err := c.conn.Write(testkit.AppendCommand(slices.Clip(out), "PING", mark))
	_ = c.conn.SetReadDeadline(time.Now().Add(replyTimeout))
	var heard []byte
	for err == nil {
		var line []byte
		line, err = c.in.ReadBytes('\n')
		heard = append(heard, line...)
		if string(line) == mark+"\r\n" {
			return fences.ReplaceAll(heard, []byte("fence")), nil
		}
	}
	if testkit.IsClosed(err) || errors.Is(err, io.ErrUnexpectedEOF) {
		return append(heard, closedMark...), k.connect(i)
	}
	return nil, fmt.Errorf("%w after %q", err, heard)
}

var fences = regexp.MustCompile(`fence\d{7}`)

// remark is one step of a conversation: calls of one connection in one write.
type remark struct {
	client int
	calls  [][]string
}

// String is the step as one could type it.
func (r remark) String() string {
	var b strings.Builder
	for _, call := range r.calls {
		fmt.Fprintf(&b, "%s> %s\n", clientName(r.client), testkit.ShowArgs(call))
	}
	return b.String()
}

const chatters = 3

// monitoring is the one connection that may see all commands. It has no transactions:
// the real server would tell it of each command in the midst of EXEC's reply, which no
// client could read.
const monitoring = chatters - 1

// remarks generates conversations: single calls, several at once, and transactions.
var remarks = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) remark {
	r := remark{client: rapid.IntRange(0, chatters-1).Draw(t, "client")}
	n := 1
	if oneIn(t, 4) {
		n = rapid.IntRange(2, 5).Draw(t, "calls")
	}
	for range n {
		call, err := testkit.SplitArgs(rapid.SampledFrom(pubsubCalls).Draw(t, "call"))
		if err != nil {
			t.Fatal(err)
		}
		if call[0] == "MONITOR" {
			r.client = monitoring
		}
		r.calls = append(r.calls, call)
	}
	if r.client != monitoring && oneIn(t, 4) {
		r.calls = slices.Concat([][]string{{"MULTI"}}, r.calls, [][]string{{"EXEC"}})
	}
	return r
}), 1, 40)

// TestPubSub compares what connections that subscribe, publish and watch each other
// hear: every byte, and when.
func TestPubSub(t *testing.T) {
	t.Parallel()
	p := startPair(t, testkit.StartSigrun)
	rapid.Check(t, func(rt *rapid.T) {
		conversation := remarks.Draw(rt, "conversation")
		proto := rapid.SampledFrom([]string{"2", "3"}).Draw(rt, "proto")
		if diff := p.chat(conversation, proto); diff != "" {
			rt.Fatalf("RESP%s: %s", proto, diff)
		}
	})
}

// chat holds a conversation with both servers and says what differs first.
func (p *pair) chat(conversation []remark, proto string) string {
	var heard [2][][][]byte
	var errs [2]error
	var both sync.WaitGroup
	for i, s := range []*side{p.peer, p.ours} {
		both.Go(func() { heard[i], errs[i] = s.chat(conversation, proto) })
	}
	both.Wait()
	said := ""
	for i, r := range conversation {
		said += r.String()
		if errs[0] != nil || errs[1] != nil {
			if i < min(len(heard[0]), len(heard[1])) {
				continue
			}
			return fmt.Sprintf("it broke off:\nvalkey: %v\nsigrun: %v\nafter\n%s", errs[0], errs[1], said)
		}
		for j := range chatters {
			if a, b := heard[0][i][j], heard[1][i][j]; !sameChatter(a, b) && !(j != r.client && bothKilled(a, b)) {
				return fmt.Sprintf("connection %s hears\nvalkey: %q\nsigrun: %q\nafter\n%s", clientName(j), a, b, said)
			}
		}
	}
	return ""
}

// chat returns what each connection hears in each step.
func (s *side) chat(conversation []remark, proto string) (heard [][][]byte, err error) {
	c := s.server.Dial(s.t)
	defer c.Close()
	c.Do("FLUSHALL")
	c.Do("CONFIG", "SET", "notify-keyspace-events", "")
	// Those of the last conversation could still be listed, or be told something.
	testkit.Eventually(s.t, "connections are closed", func() bool {
		return strings.Count(c.Do("CLIENT", "LIST").Text, "id=") == 1
	})
	k := &talk{addr: s.addr, conns: make([]*chatter, chatters), ids: make([]string, chatters)}
	defer k.close()
	for i := range k.conns {
		if err := k.connect(i); err != nil {
			return nil, err
		}
	}
	for i := range k.conns {
		if _, err := k.say(i, [][]string{{"HELLO", proto}}); err != nil {
			return nil, err
		}
	}
	for _, r := range conversation {
		bytes, err := k.say(r.client, r.calls)
		if err != nil {
			return heard, err
		}
		heard = append(heard, bytes)
	}
	return heard, nil
}

// What of the bytes hangs on the moment, and on who else has connected.
var moments = regexp.MustCompile(strings.Join([]string{
	`\+\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]`, // the time and the client in a line of MONITOR
	`(\bid|\bredirect|\btracking-redir-broken)\r\n:[1-9]\d*`,
	`[$=]\d+\r\n(txt:)?(id=[^\r]*\r\n)`, // a list of clients
	`modules\r\n\*\d\r\n([*%]\d\r\n\$4\r\nname\r\n\$\d+\r\n\w+\r\n\$3\r\nver\r\n:\d+\r\n` +
		`\$4\r\npath\r\n\$\d\r\n\w*\r\n\$4\r\nargs\r\n\*0\r\n)*`,
}, "|"))

const closedMark = "<closed>"

// bothKilled reports whether a connection was closed by another one. What it had not
// been sent yet is lost.
func bothKilled(a, b []byte) bool {
	return bytes.HasSuffix(a, []byte(closedMark)) && bytes.HasSuffix(b, []byte(closedMark))
}

// sameChatter compares what a connection hears, but for the order of what comes
// out of hash tables: patterns that fit one message, channels that are listed or
// left all at once.
func sameChatter(a, b []byte) bool {
	return bytes.Equal(a, b) || slices.Equal(chatterLines(a), chatterLines(b))
}

// chatterLines are the replies in a form to compare.
func chatterLines(b []byte) []string {
	b = moments.ReplaceAllFunc(b, maskMoment)
	in := bufio.NewReader(bytes.NewReader(b))
	var lines []string
	for {
		r, err := testkit.ReadReply(in)
		if err != nil {
			rest, _ := io.ReadAll(in)
			return sortRuns(append(lines, string(rest)))
		}
		lines = appendChatter(lines, r)
	}
}

// maskMoment keeps the kind of a reply.
func maskMoment(b []byte) []byte {
	switch b[0] {
	case '+':
		return append([]byte("+["), bytes.Fields(b)[1]...)
	case 'i', 'r', 't':
		word, _, _ := bytes.Cut(b, []byte("\r"))
		return slices.Concat(word, []byte("\r\n:9999")) // not in place, for b is part of what was heard
	case 'm':
		return []byte("modules\r\n*0\r\n") // each server lists its own
	}
	clients := clientFields.ReplaceAll(b[bytes.Index(b, []byte("id=")):], []byte("$1=*"))
	return fmt.Appendf(nil, "+%d clients: %s",
		bytes.Count(clients, []byte("id=")), bytes.ReplaceAll(clients, []byte("\n"), nil))
}

// appendChatter appends a reply: one line, or if it is a list of replies one for
// each. What is only a list of names is sorted, and the count cut off confirmations
// of an end, for it tells which of several came first.
func appendChatter(lines []string, r testkit.Reply) []string {
	flat := !slices.ContainsFunc(r.Elems, func(e testkit.Reply) bool { return len(e.Elems) > 0 })
	switch {
	case !flat:
		lines = append(lines, fmt.Sprintf("%c %d", r.Kind, len(r.Elems)))
		for _, elem := range r.Elems {
			lines = appendChatter(lines, elem)
		}
		return lines
	case len(r.Elems) == 3 && strings.HasSuffix(r.Elems[0].Text, "unsubscribe"):
		r.Elems = r.Elems[:2]
	case isListOfNames(r):
		r.Elems = sorted(r.Elems)
	}
	return append(lines, fmt.Sprintf("%c %s", r.Kind, r))
}

func isListOfNames(r testkit.Reply) bool {
	isNoName := func(e testkit.Reply) bool { return e.Kind != testkit.Bulk || strings.HasSuffix(e.Text, "message") }
	return r.Kind == testkit.Array && !slices.ContainsFunc(r.Elems, isNoName)
}

// sortRuns sorts lines that follow each other and are of one sort.
func sortRuns(lines []string) []string {
	sortOf := func(line string) string {
		for _, word := range []string{"pmessage", "unsubscribe", "punsubscribe", "sunsubscribe"} {
			if strings.Contains(line, "\""+word+"\"") {
				return word
			}
		}
		return ""
	}
	for i := 0; i < len(lines); {
		end := i + 1
		for sortOf(lines[i]) != "" && end < len(lines) && sortOf(lines[end]) == sortOf(lines[i]) {
			end++
		}
		slices.Sort(lines[i:end])
		i = end
	}
	return lines
}
