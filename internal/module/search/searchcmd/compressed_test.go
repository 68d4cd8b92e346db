package searchcmd_test

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestCompressedDocuments indexes, queries and changes JSON documents that are compressed, and plain ones.
func TestCompressedDocuments(t *testing.T) {
	ours := testkit.StartSigrun(t, "--value-compression", "yes", "--value-compression-idle-seconds", "0").Dial(t)
	plain := testkit.StartSigrun(t).Dial(t)
	const docs = 50
	for i := range docs {
		ours.MustDo("JSON.SET", strconv.Itoa(i), "$", testkit.Document(i))
		plain.MustDo("JSON.SET", strconv.Itoa(i), "$", testkit.Document(i))
	}
	testkit.Eventually(t, "compression", func() bool { return ours.InfoInt("sigrun_compressed_values") == docs })
	for _, c := range []*testkit.Client{ours, plain} {
		c.MustDo(strings.Fields("FT.CREATE ix ON JSON SCHEMA $.order AS n NUMERIC $.status AS status TAG")...)
		testkit.Eventually(t, "the index", func() bool {
			return c.MustDo("FT.SEARCH", "ix", "*", "LIMIT", "0", "0").Texts()[0] == strconv.Itoa(docs)
		})
	}
	for _, line := range []string{
		`JSON.SET 1 $.status "shipped"`, "RENAME 2 other", "PERSIST 3", "EXPIRE 4 9999", "DEL 5",
		"FT.SEARCH ix @status:{shipped} SORTBY n LIMIT 0 99",
		"FT.AGGREGATE ix * LOAD 4 @n $.customer.name AS name SORTBY 2 @n ASC MAX 99",
	} {
		args := strings.Fields(line)
		if got, want := ours.MustDo(args...).String(), plain.MustDo(args...).String(); got != want {
			t.Errorf("%s: %.200s, want %.200s", line, got, want)
		}
	}
}

// TestCompressedHashes indexes and queries hashes of both encodings that are compressed, and plain ones.
func TestCompressedHashes(t *testing.T) {
	ours := testkit.StartSigrun(t, "--debug-compression-always", "yes", "--hash-seed", "same").Dial(t)
	plain := testkit.StartSigrun(t, "--hash-seed", "same").Dial(t)
	const docs = 50
	for _, c := range []*testkit.Client{ours, plain} {
		for i := range docs {
			c.MustDo("HSET", strconv.Itoa(i), "n", strconv.Itoa(i*7%docs), "text", strings.Repeat("word ", i))
		}
		c.MustDo(strings.Fields("FT.CREATE ix SCHEMA n NUMERIC text TEXT")...)
		testkit.Eventually(t, "the index", func() bool {
			return c.MustDo("FT.SEARCH", "ix", "*", "LIMIT", "0", "0").Texts()[0] == strconv.Itoa(docs)
		})
	}
	if n := ours.InfoInt("sigrun_compressed_values"); n != docs {
		t.Errorf("%d hashes are compressed, want %d", n, docs)
	}
	for _, line := range []string{
		"HSET 1 text other", "RENAME 20 other", "EXPIRE 4 9999", "DEL 5",
		"FT.SEARCH ix word SORTBY n LIMIT 0 99", "FT.SEARCH ix other RETURN 2 text missing",
		"FT.AGGREGATE ix * LOAD * SORTBY 2 @n ASC MAX 99",
	} {
		args := strings.Fields(line)
		if got, want := ours.MustDo(args...).String(), plain.MustDo(args...).String(); got != want {
			t.Errorf("%s: %.200s, want %.200s", line, got, want)
		}
	}
}
