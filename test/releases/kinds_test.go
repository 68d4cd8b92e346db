package releases

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var released = flag.String("released", "", "the absolute path of a released program, named sigrun-NAME")

// program is the path of a build of Sigrun.
type program string

func current(t *testing.T) program { return program(testkit.SigrunBinary(t)) }

func releasedProgram(t *testing.T) program {
	if *released == "" {
		t.Skip("it needs -released")
	}
	return program(*released)
}

// has reports whether the program's help on a subject has a word.
func (p program) has(subject, word string) bool {
	help, _ := exec.Command(string(p), "help", subject).CombinedOutput() // an unknown subject lacks the word
	return strings.Contains(string(help), word)
}

func (p program) kind(settings ...string) harness.Kind {
	k := harness.Sigrun.With(settings...)
	k.Command = func(testing.TB) []string { return []string{string(p), "server"} }
	return k
}

func (p program) start(t *testing.T, dir string, settings ...string) *harness.Node {
	t.Helper()
	return p.kind("dir "+testkit.Quote(dir)).Start(t, settings...)
}

// run runs a tool, which must succeed.
func (p program) run(t *testing.T, args ...string) string {
	t.Helper()
	return harness.StartTool(t, nil, string(p), args...).ExpectExit(0, "")
}

// kind is a kind of stored file. write has a release fill dir, and open checks dir with this tree.
type kind struct {
	name  string
	needs [2]string // the arguments of program.has, for what the first release lacks
	write func(t *testing.T, p program, dir string)
	open  func(t *testing.T, dir string)
}

var kinds = []kind{
	single("rdb", "save 3600 1"),
	single("aof", "appendonly yes"),
	single("aof-commands", "appendonly yes", "aof-use-rdb-preamble no", "aof-timestamp-enabled yes"),
	single("aof-checksums", "appendonly yes", "aof-checksum yes"),
	single("cluster-node", "save 3600 1", "cluster-enabled yes", "cluster-databases 16"),
	{name: "tier", needs: [2]string{"@sigrun", "tier-dir"}, write: writeTier, open: openTier},
	{name: "config", write: writeConfig, open: openConfig},
	{name: "group", write: writeGroup, open: openGroup},
	{name: "shards", needs: [2]string{"@sigrun", "quorum-sharded"}, write: writeShards, open: openShards},
	{name: "backup", write: writeBackup, open: openBackup},
	{name: "encrypted", needs: [2]string{"backup", "--recipient"}, write: writeEncrypted, open: openEncrypted},
	{name: "archive", needs: [2]string{"backup", "--follow"}, write: writeArchive, open: openArchive},
	{name: "export", needs: [2]string{"cli", "--export"}, write: writeExport, open: openExport},
}

// TestWrite adds the files of the program that -released names to testdata.
func TestWrite(t *testing.T) {
	p, dir := releasedProgram(t), t.TempDir()
	archive := filepath.Join("testdata", strings.TrimPrefix(filepath.Base(string(p)), "sigrun-")+archiveSuffix)
	if _, err := os.Stat(archive); err == nil {
		t.Skip(archive + " exists")
	}
	for _, k := range kinds {
		if k.needs[0] != "" && !p.has(k.needs[0], k.needs[1]) {
			t.Logf("%s cannot write the kind %s", p, k.name)
			continue
		}
		testkit.NoError(t, os.Mkdir(filepath.Join(dir, k.name), 0o700))
		t.Run(k.name, func(t *testing.T) { k.write(t, p, filepath.Join(dir, k.name)) })
	}
	if !t.Failed() {
		pack(t, dir, archive)
	}
}

func TestOpen(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	testkit.NeedModule(t, "bloom")
	archives, _ := filepath.Glob("testdata/*" + archiveSuffix) // the pattern is valid
	if len(archives) == 0 {
		t.Fatal("testdata has no release")
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), archiveSuffix), func(t *testing.T) {
			dir := unpack(t, archive)
			folders, err := os.ReadDir(dir)
			testkit.NoError(t, err)
			for _, folder := range folders {
				i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == folder.Name() })
				if i < 0 {
					t.Fatalf("nothing opens the kind %s", folder.Name())
				}
				t.Run(folder.Name(), func(t *testing.T) {
					t.Parallel()
					kinds[i].open(t, filepath.Join(dir, folder.Name()))
				})
			}
		})
	}
}

// single is the directory of a server that has shut down.
func single(name string, settings ...string) kind {
	isCluster := slices.Contains(settings, "cluster-enabled yes")
	write := func(t *testing.T, p program, dir string) {
		n := p.start(t, dir, settings...)
		if isCluster {
			n.Run("CLUSTER ADDSLOTSRANGE 0 16383")
			n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
		}
		writeAll(t, n, func() {
			if n.Field("aof_enabled") == "1" {
				n.AwaitSaves()
				n.Do("BGREWRITEAOF")
				n.AwaitSaves()
			}
		})
		r := recordAll(t, n)
		if isCluster {
			r.ask("CLUSTER MYID", "CLUSTER MYSHARDID")
		}
		r.save(filepath.Join(dir, repliesFile))
		n.Shutdown()
	}
	open := func(t *testing.T, dir string) {
		expectReplies(t, current(t).start(t, dir, settings...), filepath.Join(dir, repliesFile))
	}
	return kind{name: name, write: write, open: open}
}

func startWithTier(t *testing.T, p program, dir string, settings ...string) *harness.Node {
	tierDir := testkit.Quote(filepath.Join(dir, "tier"))
	own := []string{"maxmemory 256mb", "tier-min-value-size 64", "tier-dir " + tierDir}
	return p.start(t, dir, append(own, settings...)...)
}

func writeTier(t *testing.T, p program, dir string) {
	n := startWithTier(t, p, dir, "debug-tier-always yes")
	writeAll(t, n, func() {})
	recordAll(t, n).save(filepath.Join(dir, repliesFile))
	n.Await("cold values", func() bool { return n.Number("tier_values") >= 10 })
	n.Shutdown("SAVE")
}

func openTier(t *testing.T, dir string) {
	n := startWithTier(t, current(t), dir)
	if !strings.Contains(n.Process.Log(), "values that have stayed in the tier") {
		t.Error("the start has not used the kept tier")
	}
	expectReplies(t, n, filepath.Join(dir, repliesFile))
}

// changedSettings differ from their defaults in the config files. Those that a release lacks are left out.
var changedSettings = []string{
	"maxmemory 100mb", "maxmemory-policy allkeys-lru", "notify-keyspace-events Ex", "command-work-limit 1000000",
	`client-output-buffer-limit pubsub 1mb 512kb 30`, `primaryauth "two words"`, "hash-max-listpack-entries 64",
}

// removedSettings were in some release, and have no effect in this tree.
var removedSettings = []string{"audit-queue-bytes 8mb", "command-extra-memory 16mb", "maxmemory-uncompressed 1gb"}

// configFiles are rewritten by these commands. The second writes every setting that a release has.
var configFiles = map[string]string{"changed.conf": "CONFIG REWRITE", "all.conf": "DEBUG CONFIG-REWRITE-FORCE-ALL"}

// ownLines are about the machine that wrote a config file.
var ownLines = regexp.MustCompile(`(?m)^(dir|port) .*\n`)

func writeConfig(t *testing.T, p program, dir string) {
	settings := slices.DeleteFunc(slices.Concat(changedSettings, removedSettings), func(line string) bool {
		name, _, _ := strings.Cut(line, " ")
		return slices.Contains(removedSettings, line) && !p.has("@sigrun", name)
	})
	for name, rewrite := range configFiles {
		n := p.kind().StartWithFile(t, "# by hand", settings...)
		n.Run("ACL SETUSER app on >secret ~app:* &news +@read (~log:* +xadd)")
		n.Run("%s", rewrite)
		writeFile(t, filepath.Join(dir, name), ownLines.ReplaceAllString(readFile(t, n.ConfigFile), ""))
		r := (&recording{t: t, n: n}).ask("ACL USERS", "AUTH app secret", "AUTH default any", "ACL GETUSER app")
		for _, line := range changedSettings {
			r.ask("CONFIG GET " + strings.Fields(line)[0])
		}
		r.save(filepath.Join(dir, repliesFile))
	}
}

func openConfig(t *testing.T, dir string) {
	for name := range configFiles {
		text := readFile(t, filepath.Join(dir, name))
		n := harness.Sigrun.StartWithFile(t, text)
		expectReplies(t, n, filepath.Join(dir, repliesFile))
		n.Run("CONFIG REWRITE")
		n.Shutdown()
		n.Restart()
		expectReplies(t, n, filepath.Join(dir, repliesFile))

		for _, line := range removedSettings {
			setting, _, _ := strings.Cut(line, " ")
			if strings.Contains(text, setting) && !strings.Contains(n.Process.Log(), "Skipping '"+setting+"'") {
				t.Errorf("%s: the log does not say that %s is skipped", name, setting)
			}
		}
	}
}
