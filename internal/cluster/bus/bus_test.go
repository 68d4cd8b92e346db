package bus_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/peer"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The decisions are tested in test/sim/cluster. These tests are about sockets and files.

// dialBus connects to the bus of n as an unknown node.
func dialBus(t *testing.T, n *harness.Node) net.Conn {
	conn, err := net.Dial("tcp", net.JoinHostPort(n.Host, n.BusPort))
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	// shorter than the server's timeout for unknown nodes
	testkit.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute/2)))
	return conn
}

func ping() []byte {
	header := wire.Header{Sender: strings.Repeat("f", wire.IDLength), Slots: new(topology.SlotSet)}
	return wire.Append(nil, &wire.Packet{Type: wire.Ping, Header: header})
}

// The offsets of some fields in a packet.
const lengthAt, versionAt = 4, 8

func TestUnknownNode(t *testing.T) {
	t.Parallel()
	n := harness.StartClusterNode(t, harness.Sigrun)

	conn := dialBus(t, n)
	otherVersion := ping()
	binary.BigEndian.PutUint16(otherVersion[versionAt:], 2)
	_, err := conn.Write(append(otherVersion, ping()...))
	testkit.NoError(t, err)
	answer := make([]byte, wire.HeaderLength)
	_, err = io.ReadFull(conn, answer)
	testkit.NoError(t, err)
	if p, err := wire.Parse(answer); err != nil || p.Type != wire.Pong || p.Sender != n.ID {
		t.Errorf("PING after a dropped packet = %+v, %v; want a PONG from %s", p, err, n.ID)
	}
	for _, line := range []string{"cluster_known_nodes:1\r", "cluster_stats_messages_ping_received:1\r"} {
		if !n.Shows("CLUSTER INFO", line) {
			t.Errorf("CLUSTER INFO lacks %q", line)
		}
	}

	long := ping()[:wire.PrefixLength]
	binary.BigEndian.PutUint32(long[lengthAt:], 2<<20)
	for name, input := range map[string][]byte{"a long packet": long, "no packet": []byte("GET somekey\r\nPING\r\n")} {
		conn := dialBus(t, n)
		_, err := conn.Write(input)
		testkit.NoError(t, err)
		if _, err := conn.Read(answer); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after %s the link stays open: %v", name, err)
		}
	}
}

func TestStrangersAreBounded(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	n, member := c.Nodes[0], c.Nodes[1]
	member.Kill() // so that the test can impersonate this member
	exchange := func(conn net.Conn, sender string) error {
		header := wire.Header{Sender: sender, Slots: new(topology.SlotSet)}
		// If the write fails, so does the read below.
		_, _ = conn.Write(wire.Append(nil, &wire.Packet{Type: wire.Ping, Header: header}))
		var prefix [wire.PrefixLength]byte
		if _, err := io.ReadFull(conn, prefix[:]); err != nil {
			return err
		}
		length, _ := wire.Length(prefix)
		_, err := io.CopyN(io.Discard, conn, length-wire.PrefixLength)
		return err
	}
	known, oldest := dialBus(t, n), dialBus(t, n)
	for range 2 { // the first answer may leave before the connection is admitted
		testkit.NoError(t, exchange(known, member.ID))
	}
	testkit.NoError(t, exchange(oldest, strings.Repeat("f", wire.IDLength)))

	for range peer.MaxUnidentified {
		dialBus(t, n)
	}
	if _, err := oldest.Read(make([]byte, 1)); !testkit.IsClosed(err) {
		t.Fatalf("the oldest stranger got %v, want its connection closed", err)
	}
	if err := exchange(known, member.ID); err != nil {
		t.Errorf("a member's link got %v, want it to stay", err)
	}
	if err := exchange(dialBus(t, n), member.ID); err != nil {
		t.Errorf("a member's new link got %v, want an answer", err)
	}
}

func TestMessagesCrossTheBus(t *testing.T) {
	t.Parallel()
	var c harness.Cluster
	here, there := harness.StartClusterNode(t, harness.Sigrun), harness.StartClusterNode(t, harness.Sigrun)
	c.Add(here)
	c.Add(there)
	for _, n := range c.Nodes {
		n.Await("both links", func() bool { return len(n.Run("CLUSTER LINKS").Elems) == 2 })
		n.Await("the end of the handshake", func() bool { return !n.Shows("CLUSTER NODES", "handshake") })
	}
	c.Drain()

	subscriber := there.Dial()
	subscriber.MustDo("SUBSCRIBE", "channel")
	for _, message := range []string{"short", strings.Repeat("longer than an unknown node may send ", 30_000)} {
		here.Do("PUBLISH", "channel", message)
		push, err := subscriber.ReceiveAny()
		testkit.NoError(t, err)
		if push.Elems[2].Text != message {
			t.Errorf("got %.40q, want %.40q", push.Elems[2].Text, message)
		}
	}

	here.Run("CONFIG SET cluster-link-sendbuf-limit 1")
	here.Process.WaitLog("due to exceeding send buffer memory limit")
}

func TestStartTakesUnassignedSlotsWithKeys(t *testing.T) {
	t.Parallel()
	standalone := harness.Sigrun.Start(t)
	standalone.Run("SET b 1") // in slot 3300
	standalone.Shutdown("SAVE")

	dir := standalone.Process.Dir
	n := harness.StartClusterNode(t, harness.Sigrun, "dir "+testkit.Quote(dir))
	n.AwaitReply("CLUSTER NODES", " connected 3300\n")
	file, err := os.ReadFile(filepath.Join(dir, "nodes.conf"))
	testkit.NoError(t, err)
	if !strings.Contains(string(file), " connected 3300\n") {
		t.Errorf("nodes.conf is\n%s\nwant this node to own slot 3300", file)
	}
}
