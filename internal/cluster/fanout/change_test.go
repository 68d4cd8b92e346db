package fanout

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

func primary(hasSlots bool) *topology.Node {
	n := new(topology.Node)
	if hasSlots {
		n.Slots.Add(0)
	}
	return n
}

func TestConcludeChange(t *testing.T) {
	const incomplete = ". Other nodes have made the change; repeat the command to complete it"
	rule := gather.Rule{Already: "ERR exists"}
	// Each map key lists three replies: from this node, from a node with slots, and from a node without slots.
	for replies, want := range map[string]string{
		"OK,OK,OK":                         "+OK\r\n",
		"ERR exists,OK,ERR exists":         "+OK\r\n",
		"OK,OK,ERR full":                   "+OK\r\n",
		"ERR exists,ERR exists,ERR exists": "ERR exists",
		"OK,ERR full,OK":                   "ERR full (on node 1)" + incomplete,
	} {
		var answers []*answer
		for i, text := range strings.Split(replies, ",") {
			a := &answer{node: primary(i < 2), own: i == 0, reply: client.Reply{Kind: resp.SimpleString, Text: text}}
			a.node.ID = strconv.Itoa(i)
			if text != "OK" {
				a.reply = client.Reply{Kind: resp.Error, Err: client.Error(text)}
			}
			answers = append(answers, a)
		}

		c := &command.Ctx{W: new(resp.Writer)}
		err := concludeChange(c, rule, answers[0], answers[1:])
		got := string(c.W.Buf)
		if err != nil {
			got += err.Error()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", replies, got, want)
		}
	}
}

func TestWhoNeedsDefinitions(t *testing.T) {
	replica := &topology.Node{Replica: true}
	for name, c := range map[string]struct {
		old, now *topology.Node
		want     bool
	}{
		"a new primary":      {nil, primary(false), true},
		"its first slot":     {primary(false), primary(true), true},
		"further slots":      {primary(true), primary(true), false},
		"still no slot":      {primary(false), primary(false), false},
		"a new replica":      {nil, replica, false},
		"a promoted replica": {replica, primary(true), false},
	} {
		if needsDefinitions(c.old, c.now) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
