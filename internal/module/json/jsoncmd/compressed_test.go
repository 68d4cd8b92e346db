package jsoncmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// shapes are a document of one block, one with tables, trees and blobs, and one that a snapshot saves in parts.
func shapes() []string {
	nested := func(n int) string {
		var members []string
		for i := range n {
			members = append(members, fmt.Sprintf(`"m%d":%s`, i, testkit.Document(i)))
		}
		return fmt.Sprintf(`{"order":1,"status":"%s","items":[%s1],"customer":{%s}}`,
			strings.Repeat("long ", 300), strings.Repeat(`"item",`, 300), strings.Join(members, ","))
	}
	return []string{testkit.Document(1), nested(3), nested(80)}
}

// compressNow turns compression on, and waits until it has that many values.
func compressNow(t *testing.T, c *testkit.Client, values int) {
	t.Helper()
	c.MustDo("CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "0")
	testkit.Eventually(t, "compression", func() bool { return c.InfoInt("sigrun_compressed_values") >= values })
}

// TestCompressedDocuments runs each command on a compressed document K, and on a plain one.
func TestCompressedDocuments(t *testing.T) {
	lines := []string{
		"JSON.GET K", "JSON.GET K INDENT _ $..city $.items[-1] $.items[1:90:7]", "JSON.MGET K K K K K K $.order",
		"JSON.GET K $.customer[?(@.order==2)].status", "JSON.TYPE K $.*", "JSON.OBJKEYS K $.customer", "JSON.OBJLEN K",
		"JSON.ARRLEN K $.items", "JSON.ARRINDEX K $.items 1", "JSON.STRLEN K $.status", "JSON.RESP K",
		"JSON.DEBUG FIELDS K", "JSON.DEBUG DEPTH K", "JSON.SET K $ 1", "JSON.SET K $.customer.new [1]",
		"JSON.SET K $ 1 NX", "JSON.MSET K $..order 2 K $.status 3", `JSON.MERGE K $ {"customer":{"m1":null}}`,
		"JSON.DEL K $.customer.m0", "JSON.DEL K", "JSON.CLEAR K $.items", "JSON.NUMINCRBY K $..order 2",
		`JSON.STRAPPEND K $.status "x"`, "JSON.ARRINSERT K $.items 1 null", "JSON.ARRPOP K $.items 0",
		"JSON.ARRTRIM K $.items 1 200", "JSON.TOGGLE K $..newsletter", "TYPE K", "OBJECT ENCODING K", "DUMP K", "GET K",
		"APPEND K x", "SETBIT K 1 1", "COPY K K DB 1", "MOVE K 1", "UNLINK K", "PEXPIREAT K 99999999999999",
	}
	ours := testkit.StartSigrun(t, "--enable-debug-command", "yes", "--value-compression-cpu-percent", "100").Dial(t)
	plain := testkit.StartSigrun(t, "--enable-debug-command", "yes").Dial(t)
	var setup, commands [][]string
	for _, text := range shapes() {
		for _, line := range lines {
			key := strconv.Itoa(len(setup))
			setup = append(setup, []string{"JSON.SET", key, "$", text})
			args := strings.Fields(line)
			for i := range args {
				if args[i] == "K" {
					args[i] = key
				}
			}
			commands = append(commands, args, []string{"JSON.GET", key})
		}
	}
	plain.Pipeline(setup...)
	ours.Pipeline(setup...)
	compressNow(t, ours, len(setup))
	digest := []string{"DEBUG", "DIGEST"}
	for _, args := range append(commands, digest, []string{"DEBUG", "RELOAD"}, digest) {
		if got, want := ours.Do(args...).String(), plain.Do(args...).String(); got != want {
			t.Errorf("%q: %.200s, want %.200s", args, got, want)
		}
	}
}

// TestCompressionDuringSnapshot compresses a document that has changed since a snapshot started, and that the snapshot
// has yet to save.
func TestCompressionDuringSnapshot(t *testing.T) {
	c := testkit.StartSigrun(t, "--enable-debug-command", "yes", "--rdb-key-save-delay", "20000").Dial(t)
	const keys = 30
	large := shapes()[2]
	for i := range keys {
		c.MustDo("JSON.SET", strconv.Itoa(i), "$", large)
	}
	want := c.MustDo("DEBUG", "DIGEST").Text
	c.MustDo("BGSAVE")
	for i := range keys / 2 {
		c.MustDo("JSON.NUMINCRBY", strconv.Itoa(i), "$..order", "1")
	}
	compressNow(t, c, keys)
	testkit.Eventually(t, "the snapshot", func() bool { return c.InfoInt("rdb_bgsave_in_progress") == 0 })
	c.MustDo("DEBUG", "RELOAD", "NOSAVE")
	if got := c.MustDo("DEBUG", "DIGEST").Text; got != want {
		t.Errorf("the snapshot has the digest %s, want %s", got, want)
	}
}

// TestSnapshotOfCompressedDocuments changes and deletes compressed documents that a snapshot has yet to save.
func TestSnapshotOfCompressedDocuments(t *testing.T) {
	c := testkit.StartSigrun(t, "--enable-debug-command", "yes", "--rdb-key-save-delay", "20000").Dial(t)
	const keys = 30
	texts := shapes()
	var changes [][]string
	for i := range keys {
		key := strconv.Itoa(i)
		c.MustDo("JSON.SET", key, "$", texts[i%len(texts)])
		change := []string{"JSON.NUMINCRBY", key, "$..order", "1"}
		if i%2 == 0 {
			change = []string{"DEL", key}
		}
		changes = append(changes, change)
	}
	want := c.MustDo("DEBUG", "DIGEST").Text
	compressNow(t, c, keys)
	c.MustDo("BGSAVE")
	c.Pipeline(changes...)
	testkit.Eventually(t, "the snapshot", func() bool { return c.InfoInt("rdb_bgsave_in_progress") == 0 })
	c.MustDo("DEBUG", "RELOAD", "NOSAVE")
	if got := c.MustDo("DEBUG", "DIGEST").Text; got != want {
		t.Errorf("the snapshot has the digest %s, want %s", got, want)
	}
}
