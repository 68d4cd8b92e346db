package server

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const emptyTheRoot = `JSON.SET k $ {"a":1}; PEXPIREAT k 7000000000000; JSON.DEL k $.a;`

// snapshotOf returns an empty snapshot of that version of Redis, or nothing for "".
func snapshotOf(version string) []byte {
	if version == "" {
		return nil
	}
	return append(rdb.AppendAux([]byte("REDIS0009"), "redis-ver", version), "\xff\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

// describeKey returns the type of k, its content if it is a document, and whether it expires.
func describeKey(c *testkit.Client) string {
	text := c.MustDo("TYPE", "k").Text
	if text == "ReJSON-RL" {
		text = c.MustDo("JSON.GET", "k").Text
	}
	if c.MustDo("TTL", "k").Int() > 0 {
		text += " expires"
	}
	return text
}

func TestReplayOfEmptiedJSON(t *testing.T) {
	const old, eight, unknown = "7.4.1", "8.2.3", ""
	for _, c := range []struct{ writer, then, want string }{
		{old, "", "{} expires"},
		{old, "JSON.SET k $.b 2", `{"b":2} expires`},
		{old, "JSON.SET k $ 2 XX", "2 expires"},
		{eight, "", "none"},
		{eight, "JSON.SET k $ 2", "2"},
		{eight, `JSON.MERGE k $ {"b":null}`, `{"b":null}`},
		{eight, `JSON.SET k $ {"b":2} NX`, `{"b":2}`},
		// These commands imply that the AOF's writer had deleted the emptied key.
		{unknown, `JSON.SET k $ {"b":2} NX`, `{"b":2}`},
		{old, "MULTI; JSON.SET k . 2 NX; EXEC", "2"},
		{old, "SET k v NX", "string"},
		{old, "SETNX k v", "string"},
		{old, "MSETNX j v k v", "string"},
		{old, "RPUSH k a", "list"},
		{old, "APPEND k a", "string"},
		{old, "TS.CREATE k", "TSDB-TYPE"},
		{old, "SADD j a; RENAMENX j k", "set"},
		{old, "SADD j a; COPY j k", "set"},
		{old, "SELECT 1; SADD k a; MOVE k 0", "set"},
		{old, "SELECT 1; SADD j a; COPY j k DB 0", "set"},
		// These commands imply that the AOF's writer had kept the emptied key.
		{eight, "JSON.SET k $.b 2", `{"b":2}`},
		{eight, "JSON.SET k $ 2 XX", "2"},
		// Other conditional writes behave as usual.
		{old, "JSON.SET k $.b 2; JSON.SET k $ 3 NX; SETNX k v", `{"b":2} expires`},
		{old, "EVAL redis.call('set','k','v','nx') 0", "{} expires"},
		{old, "JSON.CLEAR k $; SET j v; RENAMENX k j", "{} expires"},
	} {
		if !testkit.HasCommand(c.then) {
			continue
		}
		fsys := vfs.NewMem()
		writeAOF(t, fsys, append(snapshotOf(c.writer), commandsOf(emptyTheRoot+c.then)...))
		s := startOn(t, fsys, clock.Real, "appendonly", "yes", "propagation-error-behavior", "panic")
		if got := describeKey(client(t, s)); got != c.want {
			t.Errorf("%q of version %q: got %s, want %s", c.then, c.writer, got, c.want)
		}
		testkit.NoError(t, s.Close())
	}
}

func TestInferenceAboutEmptiedJSONIsLogged(t *testing.T) {
	fsys := vfs.NewMem()
	writeAOF(t, fsys, commandsOf(emptyTheRoot+"RPUSH k a"))
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, errors.Join(cfg.Assign(config.Port, "0"), cfg.Assign(config.AppendOnly, "yes")))
	var log logged
	s, err := Start(Options{Config: cfg, FS: fsys, Logf: log.add})
	testkit.NoError(t, err)
	testkit.NoError(t, s.Close())
	if !strings.Contains(log.text(), "A replayed rpush came from") {
		t.Errorf("the log does not mention the replayed RPUSH:\n%s", log.text())
	}
}

// Sigrun's own commands may be appended to an AOF base written by Redis 7, or sent to a Redis 7 replica.
func TestOwnEmptiedJSONIsDeleted(t *testing.T) {
	fsys := vfs.NewMem()
	writeAOF(t, fsys, snapshotOf("7.4.1"))
	s := startOn(t, fsys, clock.Real, "appendonly", "yes")
	c := client(t, s)
	for line := range strings.SplitSeq(strings.TrimSuffix(emptyTheRoot, ";"), ";") {
		c.MustDo(strings.Fields(line)...)
	}
	testkit.NoError(t, s.Close())
	text, err := vfs.ReadFile(fsys, "/appendonlydir/a.1.incr.aof")
	testkit.NoError(t, err)
	got := describeKey(client(t, startOn(t, fsys, clock.Real, "appendonly", "yes")))
	if got != "none" || bytes.Contains(text, []byte("JSON.DEL")) {
		t.Errorf("got %s from the AOF %q, want none and no JSON.DEL", got, text)
	}
}

// servePrimary answers the handshake of one replica, and sends it a snapshot and a stream.
func servePrimary(ln net.Listener, snapshot, stream []byte) {
	conn, err := ln.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	in := bufio.NewReader(conn)
	for {
		request, err := testkit.ReadReply(in)
		if err != nil {
			return
		}
		switch words := request.Texts(); strings.ToUpper(words[0]) {
		case "PING":
			fmt.Fprint(conn, "+PONG\r\n")
		case "PSYNC":
			fmt.Fprintf(conn, "+FULLRESYNC %040d 0\r\n$%d\r\n%s%s", 1, len(snapshot), snapshot, stream)
			_, _ = io.Copy(io.Discard, in)
		default:
			fmt.Fprint(conn, "+OK\r\n")
		}
	}
}

// A replica passes its primary's commands on to its own AOF, behind a base that it wrote itself.
func TestReplicaOfEmptiedJSON(t *testing.T) {
	for _, c := range []struct{ writer, then, want string }{
		{"8.2.3", "", "none"}, {"7.4.1", "", "{} expires"}, {"7.4.1", "RPUSH k a", "list"},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		testkit.NoError(t, err)
		defer ln.Close()
		go servePrimary(ln, snapshotOf(c.writer), commandsOf("SELECT 0;"+emptyTheRoot+c.then+"; SET done 1"))
		fsys := vfs.NewMem()
		s := startOn(t, fsys, clock.Real, "appendonly", "yes")
		replica := client(t, s)
		host, port, _ := net.SplitHostPort(ln.Addr().String())
		replica.MustDo("REPLICAOF", host, port)
		testkit.Eventually(t, "the stream is applied and stored", func() bool {
			return replica.Do("GET", "done").Text == "1" && s.persist.AOF.State() == aof.On
		})
		live := describeKey(replica)
		testkit.NoError(t, s.Close())
		restarted := describeKey(client(t, startOn(t, fsys, clock.Real, "appendonly", "yes")))
		if live != c.want || restarted != c.want {
			t.Errorf("%+v: got %s, and %s after a restart", c, live, restarted)
		}
	}
}
