package container

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// format is a kind of file that a server can start from.
type format struct {
	setting string
	persist []string // the command that gets all earlier writes of its connection into the file
}

var (
	aof = format{"appendonly yes", []string{"WAITAOF", "1", "0", "0"}}
	rdb = format{"appendonly no", []string{"SAVE"}}
)

// forEachLimit runs a subtest for each limit. The share does not matter to a server without maxmemory.
func forEachLimit(t *testing.T, test func(t *testing.T, z size)) {
	needCgroups(t)
	for _, z := range slices.CompactFunc(slices.Clone(sizes()), func(a, b size) bool { return a.limit == b.limit }) {
		t.Run(fmt.Sprint(z.limit/mb, "MiB"), func(t *testing.T) { test(t, z) })
	}
}

// TestRestart kills a server that has filled its container, and starts it there again.
func TestRestart(t *testing.T) {
	forEachLimit(t, func(t *testing.T, z size) {
		cells := []cell{{"restart-aof", aof.restart}, {"restart-rdb", rdb.restart}}
		playAll(t, z, allKeysLRU, cells)
		playAll(t, z, noEviction, append(cells,
			cell{"restart-json", restartWithDocument},
			cell{"restart-queue", restartWithQueue},
			cell{"restart-functions", restartWithFunctions},
			cell{"restart-expiries", restartWithExpiries},
		))
	})
}

// TestStartWithTooMuchData starts servers on files that were written without a limit.
func TestStartWithTooMuchData(t *testing.T) {
	forEachLimit(t, func(t *testing.T, z size) {
		playAll(t, z, noEviction, []cell{
			{"refusal-aof", aof.refusal}, {"refusal-rdb", rdb.refusal}, {"refusal-json", refusalOfDocument},
			{"refusal-aof-base", refusalOfRewrittenAOF},
		})
		playAll(t, z, allKeysLRU, []cell{{"eviction-rdb", evictionAtStart}})
	})
}

func (f format) restart(tr *trial) {
	s := overfill(tr, f.setting)
	digest, keys := f.persisted(s), s.count()
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()

	// The same data takes a little more or less memory after a load, so a full cache may have to evict a few keys.
	var evicted int
	s.Await("the same data, less the evicted keys", func() bool {
		evicted = s.Number("evicted_keys")
		if evicted == 0 {
			return s.Digest() == digest
		}
		return s.count()+evicted == keys
	})
	if evicted > keys/100 {
		tr.Errorf("the start has evicted %d of %d keys", evicted, keys)
	}
}

// persisted returns the digest of what is in the file. A cache may still be evicting after its last write.
func (f format) persisted(s *server) (digest string) {
	s.Await("the end of evictions", func() bool {
		keys := s.count()
		s.ordinary.MustDo(f.persist...)
		digest = s.Digest()
		return s.count() == keys
	})
	return digest
}

func (s *server) expectDigest(want string) {
	if got := s.Digest(); got != want {
		s.tr.Errorf("after the start, %d keys have the digest %s, want %s", s.count(), got, want)
	}
}

// files is a folder with more data than fits in the container.
type files struct {
	dir, digest string
	settings    []string // for a server that starts from them
}

func (f format) writeTooMuch(tr *trial) files {
	return f.write(tr, func(s *server) { s.add(tr.tooMuch(), valueSize) })
}

// write has a server without a container save what fill stores.
func (f format) write(tr *trial, fill func(*server)) files {
	dir := tr.TempDir()
	settings := []string{f.setting, "maxmemory 0", "dir " + testkit.Quote(dir)}
	s := tr.startOutside(settings...)
	fill(s)
	s.AwaitSaves()
	digest := f.persisted(s)
	s.Shutdown()
	tr.servers = nil // it has ended as it should
	return files{dir, digest, settings}
}

var neededLimit = regexp.MustCompile(`needs a memory limit of about (\d+) MB`)

func (f format) refusal(tr *trial) {
	data := f.writeTooMuch(tr)
	data.expectRefusal(tr).expectDigest(data.digest)
}

// refusalOfRewrittenAOF runs out of memory in the snapshot that the AOF begins with.
func refusalOfRewrittenAOF(tr *trial) {
	data := aof.write(tr, func(s *server) {
		s.add(tr.tooMuch(), valueSize)
		s.AwaitSaves()
		s.Do("BGREWRITEAOF")
	})
	data.expectRefusal(tr).expectDigest(data.digest)
}

// Elements of a document. textual is about as large in memory as in a file, and numeric twice as large.
var (
	textual = fmt.Sprintf(`{"a":"%0200d"}`, 0)
	numeric = "[0.1" + strings.Repeat(",0.1", 50) + "]"
)

// addDocument stores one JSON document whose text has about size bytes.
func (s *server) addDocument(element string, size int) {
	const batch = 1000
	appendBatch := append([]string{"JSON.ARRAPPEND", "document", "$"}, slices.Repeat([]string{element}, batch)...)
	s.write([]string{"JSON.SET", "document", "$", "[]"})
	for range size / batch / len(element) {
		s.write(appendBatch)
	}
}

// A JSON document exists twice while it is loaded.
func restartWithDocument(tr *trial) {
	var want testkit.Reply
	data := rdb.write(tr, func(s *server) {
		s.addDocument(textual, tr.limit*2/5)
		want = s.Do("JSON.ARRLEN", "document")
	})
	tr.start(data.settings...).Expect(fmt.Sprint(":", want.Int()), "JSON.ARRLEN", "document")
}

// A single queue may fit only because its nodes are compressed.
func restartWithQueue(tr *trial) {
	const batch = 100
	var want testkit.Reply
	data := rdb.write(tr, func(s *server) {
		for size := 0; size < tr.limit*3/2; size += batch * len(testkit.Document(0)) {
			push := []string{"RPUSH", "queue"}
			for i := range batch {
				push = append(push, testkit.Document(size+i))
			}
			s.write(push)
		}
		want = s.Do("LLEN", "queue")
	})
	s := tr.start(append(data.settings, "value-compression auto", fmt.Sprint("maxmemory ", tr.limit/2))...)
	s.Expect(fmt.Sprint(":", want.Int()), "LLEN", "queue")
	s.expectDigest(data.digest)
}

func restartWithFunctions(tr *trial) {
	const library = "#!lua name=l%d\nserver.register_function('f%d', function() return '%0100000d' end)"
	s := tr.start()
	var libraries int
	for !s.ordinary.Do("FUNCTION", "LOAD", fmt.Sprintf(library, libraries, libraries, libraries)).IsError() {
		libraries++
	}
	s.Expect("+OK", "SAVE")
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.Expect("+OK", "FUNCTION", "DELETE", fmt.Sprint("l", libraries-1))
	s.Expect("+OK", "FUNCTION", "FLUSH", "SYNC")
}

// restartWithExpiries fills the container with tiny keys, and then gives them expiries, which maxmemory does not stop.
// Each record grows and leaves a gap, also when the AOF is loaded.
func restartWithExpiries(tr *trial) {
	tr.limit = 128 * mb // enough for millions of keys
	s := tr.start(aof.setting, "maxmemory 0")
	for _, name := range []string{"SET", "EXPIRE"} {
		batch := make([][]string, 1000)
		for key, refused := 0, false; !refused; {
			if key > tr.limit/10 {
				tr.Fatalf("%s is never refused", name)
			}
			for i := range batch {
				batch[i] = []string{name, fmt.Sprint("k", key), "99999"}
				key++
			}
			refused = slices.ContainsFunc(s.write(batch...), testkit.Reply.IsError)
		}
	}
	digest := aof.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)
}

func refusalOfDocument(tr *trial) {
	data := rdb.write(tr, func(s *server) { s.addDocument(numeric, tr.limit/3) })
	data.expectRefusal(tr).Expect(":1", "EXISTS", "document") // a digest would need several copies of the text
}

// expectRefusal checks that the start fails, leaves the files alone, and names a limit. It returns a server
// that has started under that limit.
func (data files) expectRefusal(tr *trial) *server {
	before := hashFiles(tr, data.dir)
	log := failToStart(tr, data.settings)
	if after := hashFiles(tr, data.dir); !maps.Equal(before, after) {
		tr.Errorf("the failed start has changed the files from %v to %v", before, after)
	}

	if strings.Contains(log, "Unexpected EOF") {
		tr.Error("the log calls an intact file truncated")
	}
	match := neededLimit.FindStringSubmatch(log)
	if match == nil {
		tr.Fatal("the log does not name the limit that the data needs")
	}
	needed := atoi(match[1]) * mb
	if needed > 2*tr.tooMuch() {
		tr.Errorf("the server asks for %d MB to hold %d MB of values", needed/mb, tr.tooMuch()/mb)
	}
	tr.limit = needed
	return tr.start(data.settings...)
}

// failToStart returns the log of a server that must exit with an error.
func failToStart(tr *trial, settings []string) string {
	k := tr.newBox(tr.limit).Confine(tr.kind().With(settings...))
	program := testkit.Program{Name: k.Name, Command: k.Command(tr)}
	process, err := program.TryStart(tr, harness.Options(tr, k.Settings...)...)
	if !errors.Is(err, testkit.ErrExited) || process.State().ExitCode() <= 0 {
		tr.Fatalf("the start must fail with an exit code, and its error is: %v", err)
	}
	return process.Log()
}

// hashFiles returns the SHA-256 of each file below dir.
func hashFiles(t testing.TB, dir string) map[string]string {
	hashes := map[string]string{}
	testkit.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = fmt.Sprintf("%x", sha256.Sum256(content))
		return err
	}))
	return hashes
}

// evictionAtStart checks that a cache keeps what fits of a snapshot, and counts the rest.
func evictionAtStart(tr *trial) {
	var saved int
	data := rdb.write(tr, func(s *server) {
		s.add(tr.tooMuch(), valueSize)
		saved = s.count()
	})
	s := tr.start(data.settings...)
	s.expectWellUsed()
	// The cache may still be evicting, which can only raise the sum.
	if left, evicted := s.count(), s.Number("evicted_keys"); left+evicted < saved {
		tr.Errorf("%d of %d keys are left, but evicted_keys is %d", left, saved, evicted)
	}
}
