package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// TestReplaySeesTheDead checks that nothing expires during AOF replay. Keys and fields whose expiry was lifted just in
// time must survive a restart after the original expiry.
func TestReplaySeesTheDead(t *testing.T) {
	t.Parallel()
	args := []string{"--appendonly", "yes", "--aof-use-rdb-preamble", "no"}
	s := testkit.StartSigrun(t, args...)
	c := s.Dial(t)
	c.MustDo("MULTI") // no time passes within a transaction
	c.MustDo("SET", "key", "v", "PX", "300")
	c.MustDo("PERSIST", "key")
	c.MustDo("HSET", "hash", "field", "v", "other", "v", "gone", "v")
	c.MustDo("HPEXPIRE", "hash", "300", "FIELDS", "2", "field", "gone")
	c.MustDo("HPERSIST", "hash", "FIELDS", "1", "field")
	c.MustDo("EXEC")
	testkit.Eventually(t, "the field to expire", func() bool { return c.MustDo("HLEN", "hash").Int() == 2 })
	c.MustDo("HEXPIRE", "hash", "1000", "FIELDS", "1", "other")
	c.MustDo("COPY", "hash", "copy")
	s.Kill9()
	s.Restart(args...)
	c = s.Dial(t)
	if got := c.MustDo("GET", "key").Text; got != "v" {
		t.Errorf("GET key = %q, want v", got)
	}
	for _, key := range []string{"hash", "copy"} {
		if got := c.MustDo("HKEYS", key).Texts(); len(got) != 2 || slices.Contains(got, "gone") {
			t.Errorf("HKEYS %s = %q, want 2 fields without %q", key, got, "gone")
		}
	}
}

// TestFieldsGoByThemselves checks that active expiry deletes hash fields, records that in the AOF, and deletes a key
// with its last field.
func TestFieldsGoByThemselves(t *testing.T) {
	t.Parallel()
	args := []string{"--appendonly", "yes"}
	s := testkit.StartSigrun(t, args...)
	c := s.Dial(t)
	c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	const fields = 5000
	line := []string{"HSETEX", "all", "PX", "1", "FIELDS", fmt.Sprint(fields)}
	for i := range fields {
		line = append(line, fmt.Sprint("f", i), "v")
	}
	c.MustDo(line...)
	line[1] = "most"
	c.MustDo(line...)
	c.MustDo("HSET", "most", "stays", "v", "later", "v")
	c.MustDo("HEXPIRE", "most", "1000", "FIELDS", "1", "later")
	c.MustDo("SELECT", "3")
	c.MustDo("HSETEX", "elsewhere", "PX", "1", "FIELDS", "1", "f", "v")
	c.MustDo("SELECT", "0")
	c.MustDo("DEBUG", "SLEEP", "0.05")
	if n := c.MustDo("HLEN", "most").Int(); n != fields+2 {
		t.Errorf("with active expiry off %d fields are left of %d", n, fields+2)
	}
	if got := c.MustDo("INFO", "keyspace").Text; !strings.Contains(got, "keys_with_volatile_items=2") {
		t.Errorf("INFO keyspace = %q, want keys_with_volatile_items=2", got)
	}
	c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "1")
	testkit.Eventually(t, "expired fields deleted", func() bool {
		return c.MustDo("HLEN", "most").Int() == 2 && c.MustDo("EXISTS", "all").Int() == 0 &&
			!strings.Contains(c.MustDo("INFO", "keyspace").Text, "db3")
	})
	if n := info(t, c, "expired_fields"); n != 2*fields+1 {
		t.Errorf("expired_fields is %d, want %d", n, 2*fields+1)
	}
	if got := c.MustDo("INFO", "keyspace").Text; !strings.Contains(got, "keys_with_volatile_items=1") {
		t.Errorf("INFO keyspace = %q, want keys_with_volatile_items=1", got)
	}
	want := c.MustDo("DEBUG", "DIGEST").Text
	s.Kill9()
	s.Restart(args...)
	if got := s.Dial(t).MustDo("DEBUG", "DIGEST").Text; got != want {
		t.Errorf("after a restart the digest is %s, not %s", got, want)
	}
}

// storeHashes makes hashes of all forms; some fields expire in years.
func storeHashes(c *testkit.Client, r *rng.Source, n int) {
	values := []string{
		"", "0", "-1", "12345", "9223372036854775807", "007", "short", strings.Repeat("long ", 20),
		strings.Repeat("x", 9000),
	}
	var batch [][]string
	for range n {
		key := fmt.Sprintf("hash:%d", r.Uint64n(40))
		fields := []uint64{5, 100, 1000}[key[len(key)-1]%3]
		field := fmt.Sprint(r.Uint64n(fields))
		value := values[r.Uint64n(uint64(len(values)))]
		if key[len(key)-1]%2 == 0 {
			value = value[:min(len(value), 60)]
		}
		switch r.Uint64n(40) {
		case 0:
			batch = append(batch, []string{"HPEXPIREAT", key, "4102444800123", "FIELDS", "1", field})
		case 1:
			batch = append(batch, []string{"HSETEX", key, "PXAT", "4102444800999", "FIELDS", "1", field, value})
		case 2:
			batch = append(batch, []string{"HPERSIST", key, "FIELDS", "1", field})
		case 3, 4, 5:
			batch = append(batch, []string{"HDEL", key, field, "1", "2"})
		case 6:
			batch = append(batch, []string{"HINCRBY", key, "counter", "3"})
		case 7:
			batch = append(batch, []string{"HINCRBYFLOAT", key, "float", "0.1"})
		case 8:
			batch = append(batch, []string{"DEL", key})
		case 9:
			batch = append(batch, []string{"HGETEX", key, "EX", "1000000", "FIELDS", "1", field})
		default:
			batch = append(batch, []string{"HSET", key, field, value})
		}
	}
	c.Pipeline(batch...)
}

// hashDigest returns the digest and the field expiries of a server's hashes.
func hashDigest(c *testkit.Client) string {
	var b strings.Builder
	b.WriteString(c.MustDo("DEBUG", "DIGEST").Text)
	for i := range 40 {
		key := fmt.Sprintf("hash:%d", i)
		line := []string{"HPEXPIRETIME", key, "FIELDS", "1000"}
		for f := range 1000 {
			line = append(line, fmt.Sprint(f))
		}
		fmt.Fprintf(&b, "\n%s %v", key, c.MustDo(line...))
	}
	return b.String()
}

// TestHashesGoBothWays checks that Valkey and Sigrun load the same hashes from each other's files.
func TestHashesGoBothWays(t *testing.T) {
	testkit.SkipUnderRace(t, "it is a long test of file formats")
	testkit.Long(t, "it needs a real Valkey")
	starts := map[string]func(testing.TB, ...string) *testkit.Server{
		"peer": testkit.StartPeer, "sigrun": testkit.StartSigrun,
	}
	for from, to := range map[string]string{"peer": "sigrun", "sigrun": "peer"} {
		for i, kind := range kinds {
			t.Run(kind.name+" from "+from, func(t *testing.T) {
				maker := starts[from](t, kind.args...)
				c := maker.Dial(t)
				storeHashes(c, rng.New(uint64(i)), 6000)
				c.MustDo(kind.command)
				testkit.Eventually(t, "the file", func() bool {
					return info(t, c, "aof_rewrite_in_progress")+info(t, c, "aof_rewrite_scheduled") == 0
				})
				want := hashDigest(c)
				maker.Stop()
				c = starts[to](t, append(kind.args, "--dir", maker.Dir)...).Dial(t)
				if got := hashDigest(c); got != want {
					t.Errorf("%s has other hashes than %s had", to, from)
				}
			})
		}
	}
}

// TestHashDumps restores hashes from one server on the other.
func TestHashDumps(t *testing.T) {
	peer, ours := testkit.StartPeer(t).Dial(t), testkit.StartSigrun(t).Dial(t)
	storeHashes(peer, rng.New(5), 8000)
	storeHashes(ours, rng.New(5), 8000)
	for i := range 40 {
		key := fmt.Sprintf("hash:%d", i)
		for _, way := range [][2]*testkit.Client{{peer, ours}, {ours, peer}} {
			dump := way[0].MustDo("DUMP", key)
			if dump.Nil {
				continue
			}
			way[1].MustDo("RESTORE", "restored", "0", dump.Text, "REPLACE")
			want := way[0].MustDo("DEBUG", "DIGEST-VALUE", key).String()
			if got := way[1].MustDo("DEBUG", "DIGEST-VALUE", "restored").String(); got != want {
				t.Errorf("%s: %s, not %s", key, got, want)
			}
			way[0].MustDo("RESTORE", "restored", "0", dump.Text, "REPLACE")
		}
		a, b := peer.MustDo("OBJECT", "ENCODING", "restored"), ours.MustDo("OBJECT", "ENCODING", "restored")
		if a.String() != b.String() {
			t.Errorf("%s is restored as %s, not %s", key, b, a)
		}
	}
}
