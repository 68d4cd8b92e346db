package compress_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/memory"
	"sigrun/internal/testkit"
)

// collection is one way to keep documents.
type collection struct {
	name string
	// add, read and remove return the commands for document n. remove takes the documents in the order of add.
	add, read, remove func(n int) []string
}

func words(text string, more ...string) []string { return append(strings.Fields(text), more...) }

func numbered(prefix string, n int) string { return prefix + strconv.Itoa(n) }

// shortLists is the number of keys of the collections that consist of many small values.
const shortLists = 2000

var (
	oneQueue = collection{
		"queue",
		func(n int) []string { return words("RPUSH queue", testkit.Document(n)) },
		func(n int) []string { return words(numbered("LINDEX queue ", n)) },
		func(int) []string { return words("LPOP queue") },
	}
	oneStream = collection{
		"stream",
		func(n int) []string { return words(numbered("XADD events 1-", n), "body", testkit.Document(n)) },
		func(n int) []string { return words(numbered("XRANGE events 1-", n), "+", "COUNT", "1") },
		// Deleting in this order changes every block before it empties any.
		func(n int) []string { return words(numbered("XDEL events 1-", n%shortLists*10+n/shortLists)) },
	}
	manyLists = collection{
		"lists",
		func(n int) []string { return words(numbered("RPUSH list:", n/10), testkit.Document(n)) },
		func(n int) []string { return words(numbered("LINDEX list:", n/10), strconv.Itoa(n%10)) },
		func(n int) []string { return words(numbered("LPOP list:", n%shortLists)) },
	}
	manyStreams = collection{
		"streams",
		func(n int) []string {
			return words(numbered("XADD stream:", n/10), numbered("1-", n%10), "body", testkit.Document(n))
		},
		func(n int) []string {
			return words(numbered("XRANGE stream:", n/10), numbered("1-", n%10), "+", "COUNT", "1")
		},
		func(n int) []string {
			return words(numbered("XDEL stream:", n%shortLists), numbered("1-", n/shortLists))
		},
	}
	manyHashes = collection{
		"hashes",
		func(n int) []string {
			return words(numbered("HSET hash:", n), "state", "new", "data", testkit.Document(n))
		},
		func(n int) []string { return words(numbered("HGET hash:", n), "data") },
		func(n int) []string { return words(numbered("HDEL hash:", n), "state") },
	}
	// markedQueue has an element in each node that a single command removes.
	markedQueue = collection{
		"marked queue",
		func(n int) []string { return words("RPUSH queue", testkit.Document(n), numbered("mark", n%2)) },
		func(n int) []string { return words(numbered("LINDEX queue ", 2*n)) },
		func(n int) []string { return words([]string{"LREM queue 0 mark0", "LLEN queue"}[min(n, 1)]) },
	}
	collections = []collection{oneQueue, oneStream, manyLists, manyStreams, manyHashes, markedQueue}
)

// inBatches sends the commands for from..to-1, and passes the replies of each batch to check until that returns false.
func inBatches(c *testkit.Client, from, to int, command func(n int) []string, check func(n int, r testkit.Reply) bool) {
	const batch = 100
	for ; from < to; from += batch {
		var commands [][]string
		for n := from; n < min(from+batch, to); n++ {
			commands = append(commands, command(n))
		}
		for i, reply := range c.Pipeline(commands...) {
			if !check(from+i, reply) {
				return
			}
		}
	}
}

// fill adds up to n documents, and returns how many came before the first that was refused.
func (k collection) fill(c *testkit.Client, n int) (added int) {
	inBatches(c, 0, n, k.add, func(_ int, r testkit.Reply) bool {
		if !r.IsError() {
			added++
		}
		return !r.IsError()
	})
	return added
}

// documents take about twice the limit unless they are compressed.
const documents = 10 * shortLists

const smallLimit = 7 << 20

var smallLimited = []string{"--maxmemory", strconv.Itoa(smallLimit), "--value-compression-cpu-percent", "1"}

func TestCollectionsShrink(t *testing.T) {
	testkit.Slow(t)
	for _, k := range collections {
		c := start(t).Dial(t)
		k.fill(c, documents/4)
		plain, digest := c.InfoInt("sigrun_data_bytes"), c.MustDo("DEBUG", "DIGEST").Text
		estimate := c.InfoInt("sigrun_uncompressed_bytes")
		c.MustDo("CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "0")
		testkit.Eventually(t, k.name+" to shrink", func() bool { return c.InfoInt("sigrun_data_bytes") < plain/3 })
		if got := c.MustDo("DEBUG", "DIGEST").Text; got != digest {
			t.Errorf("%s: the digest is %s, want %s", k.name, got, digest)
		}
		if got := c.InfoInt("sigrun_uncompressed_bytes"); got < estimate*85/100 || got > estimate*115/100 {
			t.Errorf("%s: sigrun_uncompressed_bytes is %d, want about %d", k.name, got, estimate)
		}
		c.MustDo("CONFIG", "SET", "value-compression", "no")
		awaitInfo(t, c, "sigrun_compressed_values", 0)
	}
}

// TestFullServerIsReadAndDrained sets the limit to the size of the compressed data.
func TestFullServerIsReadAndDrained(t *testing.T) {
	testkit.Long(t, "it compresses 14 MB six times")
	documentBytes := 0
	for n := range documents {
		documentBytes += len(testkit.Document(n))
	}
	for _, k := range collections {
		c := start(t, smallLimited...).Dial(t)
		if added := k.fill(c, documents); added < documents {
			t.Fatalf("%s: only %d of %d documents fit", k.name, added, documents)
		}
		c.MustDo("CONFIG", "SET", "value-compression", "yes", "value-compression-idle-seconds", "0",
			"value-compression-cpu-percent", "100")
		testkit.Eventually(t, "compression", func() bool {
			const ends = 32 << 10
			return c.InfoInt("sigrun_compressed_plain_bytes") > documentBytes-ends
		})
		limit := c.InfoInt("used_memory")
		c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "9999", "value-compression-cpu-percent", "1",
			"maxmemory", strconv.Itoa(limit))

		peak := 0
		run := func(command func(n int) []string, want func(n int) string) {
			inBatches(c, 0, documents, command, func(n int, r testkit.Reply) bool {
				if r.IsError() || !strings.Contains(r.String(), want(n)) {
					t.Fatalf("%.60q = %.60v, want a reply with %s", command(n), r, want(n))
				}
				if n%100 == 0 {
					peak = max(peak, c.InfoInt("sigrun_data_bytes"))
				}
				return true
			})
		}
		run(k.read, func(n int) string { return numbered(":", n) + "," })
		run(k.remove, func(int) string { return "" })
		if peak > limit {
			t.Errorf("%s: the data has grown to %d bytes, want at most %d", k.name, peak, limit)
		}
	}
}

// TestLongValuesLoadCompressed loads a single key that fits only compressed.
func TestLongValuesLoadCompressed(t *testing.T) {
	testkit.Long(t, "it loads 30 MB eight times")
	for _, k := range []collection{oneQueue, oneStream} {
		primary := start(t)
		c := primary.Dial(t)
		k.fill(c, 2*documents)
		c.MustDo("SAVE")
		digest := c.MustDo("DEBUG", "DIGEST").Text
		settings := slices.Concat(limited, words("--value-compression-idle-seconds 9999"),
			words("--value-compression-cpu-percent 1"))
		expect := func(what string, c *testkit.Client) {
			// The pages that the allocator has taken show the peak, because it returns them only after a second.
			if mapped := c.InfoInt("sigrun_data_mapped_bytes"); mapped > limit*7/4 {
				t.Errorf("%s: %s takes %d bytes, want at most %d", k.name, what, mapped, limit*7/4)
			}
			if got := c.MustDo("DEBUG", "DIGEST").Text; got != digest {
				t.Errorf("%s: %s has the digest %s, want %s", k.name, what, got, digest)
			}
		}
		expect("a full sync", follow(t, start(t, settings...), primary))
		expect("a full sync with a tier", follow(t, start(t, append(settings, "--tier-dir", "tier")...), primary))
		primary.Stop()
		primary.Restart(settings...)
		expect("a snapshot", primary.Dial(t))
	}
}

// A long list cannot go to the tier, so replaying its commands has to compress it.
func TestQueueIsReplayedCompressedWithATier(t *testing.T) {
	testkit.Long(t, "it replays 30 MB")
	s := start(t, words("--appendonly yes --auto-aof-rewrite-percentage 0")...)
	oneQueue.fill(s.Dial(t), 2*documents)
	s.Stop()
	s.Restart(slices.Concat(limited, words("--appendonly yes --tier-dir tier --value-compression-cpu-percent 1"))...)
	if mapped := s.Dial(t).InfoInt("sigrun_data_mapped_bytes"); mapped > limit*7/4 {
		t.Errorf("the queue takes %d bytes, want at most %d", mapped, limit*7/4)
	}
}

// TestStreamIsDecodedOnce reads a compressed stream entry by entry.
func TestStreamIsDecodedOnce(t *testing.T) {
	const entries = 500
	c := start(t, "--debug-compression-always", "yes").Dial(t)
	oneStream.fill(c, entries)
	c.MustDo("XGROUP", "CREATE", "events", "group", "0")
	blocks, before := c.InfoInt("sigrun_compressed_values"), c.InfoInt("sigrun_decompressions")
	c.Pipeline(repeated(entries, words("XREADGROUP GROUP group me COUNT 1 STREAMS events >")...)...)
	if decodes := c.InfoInt("sigrun_decompressions") - before; decodes < blocks/2 || decodes > 3*blocks/2 {
		t.Errorf("%d decodes for %d blocks, want about one each", decodes, blocks)
	}
}

// TestOftenReadNodesExpand reads more nodes than the cache of decoded frames holds.
func TestOftenReadNodesExpand(t *testing.T) {
	for _, k := range []collection{oneQueue, oneStream} {
		const entries = 1500
		c := start(t, eager...).Dial(t)
		k.fill(c, entries)
		testkit.Eventually(t, "compression", func() bool { return c.InfoInt("sigrun_compressed_values") > 100 })
		c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "9999")
		testkit.Eventually(t, k.name+" to expand", func() bool {
			inBatches(c, 0, entries, k.read, func(int, testkit.Reply) bool { return true })
			return c.InfoInt("sigrun_compressed_values") <= 4
		})
	}
}

// A full cache would evict keys for them.
func TestDigestsExpandNoNodes(t *testing.T) {
	c := start(t, eager...).Dial(t)
	oneQueue.fill(c, 1500)
	oneStream.fill(c, 1500)
	testkit.Eventually(t, "compression", func() bool { return c.InfoInt("sigrun_compressed_values") > 200 })
	before := c.InfoInt("sigrun_compression_expansions")
	c.Pipeline(repeated(2*memory.SteadyUses, "DEBUG", "DIGEST")...)
	if n := c.InfoInt("sigrun_compression_expansions") - before; n > 0 {
		t.Errorf("digests have expanded %d nodes", n)
	}
}

// TestCopiesOfCollectionsAreFreed reads many compressed values in one command, and in one script.
func TestCopiesOfCollectionsAreFreed(t *testing.T) {
	const keys = 300
	c := start(t, "--debug-compression-always", "yes").Dial(t)
	union := words("SUNION")
	for n := range keys {
		c.MustDo("SADD", numbered("set:", n), testkit.Document(n))
		union = append(union, numbered("set:", n))
	}
	awaitInfo(t, c, "sigrun_compressed_values", keys)
	before := c.InfoInt("sigrun_data_bytes")
	if got := len(c.MustDo(union...).Texts()); got != keys {
		t.Errorf("SUNION returns %d members, want %d", got, keys)
	}
	const script = "for i = 0, 299 do redis.call('SCARD', 'set:' .. i) end " +
		"return string.match(redis.call('info', 'sigrun'), 'sigrun_data_bytes:(%d+)')"
	if during := c.MustDo("EVAL", script, "0").Int(); int(during) > before {
		t.Errorf("the data takes %d bytes at the end of a script, want %d", during, before)
	}
}

// TestPatternsReadCompressedHashes covers both encodings of a hash, because SORT reads them in their flat forms.
func TestPatternsReadCompressedHashes(t *testing.T) {
	ours, plain := start(t, "--debug-compression-always", "yes").Dial(t), start(t).Dial(t)
	var commands [][]string
	for n := range 50 {
		id := strconv.Itoa(n)
		commands = append(commands, words("RPUSH ids", id),
			words("HSET h:"+id, "rank", strconv.Itoa(n*7%50), "name", "n"+id, "text", strings.Repeat("x", 3*n)))
	}
	commands = append(commands,
		words("SORT ids BY h:*->rank GET h:*->name GET h:*->text GET h:*->none"),
		words("SORT ids BY h:*->name ALPHA GET h:*->rank STORE sorted"), words("LRANGE sorted 0 -1"))
	for _, args := range commands {
		if got, want := ours.MustDo(args...).String(), plain.MustDo(args...).String(); got != want {
			t.Errorf("%q: %.200s, want %.200s", args, got, want)
		}
	}
	if n := ours.InfoInt("sigrun_compressed_values"); n != 52 {
		t.Errorf("%d values are compressed, want 52", n)
	}
}

func TestTrimThatRemovesNothingExpandsNothing(t *testing.T) {
	c := start(t, eager...).Dial(t)
	manyStreams.fill(c, 3)
	awaitInfo(t, c, "sigrun_compressed_values", 1)
	c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "9999")
	before := c.InfoInt("sigrun_compressions")
	c.MustDo("XTRIM", "stream:0", "MINID", "1-0")
	info := c.ReadInfo("sigrun")
	if info.Int(t, "sigrun_compressed_values") != 1 || info.Int(t, "sigrun_compressions") != before {
		t.Error("XTRIM has expanded the stream")
	}
}

// TestQueueIsCompressedWhileItIsSaved pushes twice the limit onto a value that a snapshot has frozen.
func TestQueueIsCompressedWhileItIsSaved(t *testing.T) {
	testkit.Long(t, "it compresses 14 MB twice")
	for _, k := range []collection{oneQueue, oneStream} {
		c := start(t, append(smallLimited, "--rdb-key-save-delay", "1000000000")...).Dial(t)
		const saved = 1000
		k.fill(c, saved)
		c.MustDo("DEBUG", "POPULATE", "1000") // the snapshot stalls at one of these keys
		c.MustDo("BGSAVE")
		inBatches(c, saved, documents, k.add, func(n int, r testkit.Reply) bool {
			if r.IsError() {
				t.Fatalf("%s: document %d: %v", k.name, n, r)
			}
			return true
		})
	}
}
