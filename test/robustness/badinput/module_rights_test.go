package badinput

import (
	"bufio"
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
)

// moduleCommands returns the commands of the modules that match.
func moduleCommands(match func(*command.Spec) bool) []*command.Spec {
	return slices.DeleteFunc(slices.Clone(builtin.Commands()), func(spec *command.Spec) bool {
		return spec.Module == nil || !match(spec)
	})
}

// ways returns the ways to send a command line: alone, in a transaction and from a script.
func ways(line []string) [][][]string {
	scripted := append([]string{"EVAL", "return server.call(unpack(ARGV))", "0"}, line...)
	return [][][]string{{line}, atOnce(line), {scripted}}
}

func anyHas(replies []testkit.Reply, text string) bool {
	return slices.ContainsFunc(replies, func(r testkit.Reply) bool { return strings.Contains(r.String(), text) })
}

// The search module marks its forms for replicas with an underscore.
func TestClientsCannotSendFormsForReplicas(t *testing.T) {
	r := start(t)
	forms := moduleCommands(func(spec *command.Spec) bool {
		return strings.Contains(spec.Name, "._") && spec.Is(command.Write)
	})
	if len(forms) == 0 {
		t.Fatal("found no form for replicas")
	}
	for _, spec := range forms {
		line := append([]string{spec.Name}, slices.Repeat([]string{"i"}, max(spec.Arity, -spec.Arity)-1)...)
		for _, way := range ways(line) {
			if replies := r.Pipeline(way...); !anyHas(replies, "only from a primary") {
				t.Errorf("%q = %s, want an error that only a primary may send it", way, replies)
			}
		}
	}
}

// People restore an AOF by piping it into a server, so no effect may need the rights of a replay.
func TestClientCanSendTheEffectsOfModules(t *testing.T) {
	writer, reader := start(t, "appendonly yes", "aof-checksum no"), start(t)
	const temporary = "FT.CREATE brief TEMPORARY 1000 SCHEMA t TEXT; FT.ALIASADD a brief; FT.DROPINDEX a"
	for _, words := range moduleExamples {
		if moduleSpecs[strings.ToLower(words[0])].Is(command.Write) {
			writer.Pipeline(slices.Concat(moduleData, [][]string{words})...)
		}
	}
	writer.run(temporary + "; SET end reached")
	reader.run("FUNCTION FLUSH") // the log has that of the rig
	log := bufio.NewReader(bytes.NewReader(writer.readFile("appendonlydir/appendonly.aof.1.incr.aof")))
	for effect, err := testkit.ReadReply(log); err == nil; effect, err = testkit.ReadReply(log) {
		if words := effect.Texts(); words[0] != "MULTI" && words[0] != "EXEC" { // EXEC would hide an error
			reader.MustDo(words...)
		}
	}
	reader.want("FT.INFO brief", "Unknown index")
	reader.want("GET end", "reached")
}

// An index of another user's keys with an alias, a dictionary, and a series with labels.
const foreignSetup = "RESET; FLUSHALL; FT.CREATE theirs PREFIX 1 their: SCHEMA t TEXT g TAG " +
	"v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2; FT.ALIASADD their:alias theirs;" +
	"HSET their:1 t secret g secret; FT.DICTADD their:words secret; TS.ADD their:series 1 1 LABELS l secret;" +
	"FT.CREATE mine PREFIX 1 my: SCHEMA t TEXT"

// keylessCalls has valid calls on foreignSetup for each module command that names no key.
var keylessCalls = map[string]string{
	"ft.create":      "FT.CREATE new TEMPORARY 1000 PREFIX 1 their: SCHEMA t TEXT",
	"ft.alter":       "FT.ALTER theirs SCHEMA ADD n NUMERIC; FT.ALTER their:alias SCHEMA ADD n NUMERIC",
	"ft.dropindex":   "FT.DROPINDEX theirs; FT.DROPINDEX theirs DD; FT.DROPINDEX their:alias",
	"ft.aliasadd":    "FT.ALIASADD new theirs",
	"ft.aliasupdate": "FT.ALIASUPDATE new theirs; FT.ALIASUPDATE their:alias mine",
	"ft.dropmarked":  "FT.DROPMARKED theirs",
	"ft.aliasdel":    "FT.ALIASDEL their:alias",
	"ft.synupdate":   "FT.SYNUPDATE theirs group a b",
	"ft.dictadd":     "FT.DICTADD their:words new; FT.DICTADD their:new word",
	"ft.dictdel":     "FT.DICTDEL their:words secret",

	"ft.info":       "FT.INFO theirs",
	"ft._idle":      "FT._IDLE theirs; FT._IDLE theirs MARK; FT._IDLE theirs RESET",
	"ft.search":     "FT.SEARCH theirs *",
	"ft.aggregate":  "FT.AGGREGATE theirs * LOAD *",
	"ft.hybrid":     "FT.HYBRID theirs SEARCH secret VSIM @v $v PARAMS 2 v abcd",
	"ft.cursor":     "FT.CURSOR GC theirs 0",
	"ft.profile":    "FT.PROFILE theirs SEARCH QUERY *",
	"ft.explain":    "FT.EXPLAIN theirs a",
	"ft.explaincli": "FT.EXPLAINCLI theirs a",
	"ft.tagvals":    "FT.TAGVALS theirs g",
	"ft.aliaslist":  "FT.ALIASLIST theirs",
	"ft.syndump":    "FT.SYNDUMP theirs",
	"ft.dictdump":   "FT.DICTDUMP their:words",
	"ft.spellcheck": "FT.SPELLCHECK theirs secrex; FT.SPELLCHECK mine secrex TERMS INCLUDE their:words;" +
		"FT.SPELLCHECK mine secret TERMS EXCLUDE their:words",
	"ts.mget":      "TS.MGET FILTER l=secret",
	"ts.mrange":    "TS.MRANGE - + FILTER l=secret",
	"ts.mrevrange": "TS.MREVRANGE - + FILTER l=secret",

	// Even the owner may not run it; see TestDefinitionsNeedAllKeys.
	"ft._definitions": "",
	// These show what the user may see, and refuse nobody.
	"ft._list": "", "ts.queryindex": "", "ts.querylabels": "",
}

// Key specs cannot guard a command that names no key. Each has to ask for the rights itself.
func TestKeylessCommandsRespectKeyPatterns(t *testing.T) {
	r := start(t)
	for user, patterns := range map[string]string{"owner": "~their:*", "reader": "%R~their:*", "stranger": ""} {
		r.MustDo(strings.Fields("ACL SETUSER " + user + " on nopass +@all ~my:* " + patterns)...)
	}
	for _, spec := range moduleCommands(func(spec *command.Spec) bool {
		return len(spec.Keys) == 0 && spec.Any(command.Write|command.ReadOnly) && !spec.Is(command.ReplayOnly)
	}) {
		calls, listed := keylessCalls[spec.Name]
		if !listed {
			t.Errorf("%s names no key, so it needs a line in keylessCalls", spec.Name)
		}
		for _, line := range lines(calls) {
			mayRun := map[string]bool{"owner": true, "reader": !spec.Is(command.Write), "stranger": false}
			for user, allowed := range mayRun {
				for _, way := range ways(line) {
					r.Pipeline(lines(foreignSetup + "; AUTH " + user + " x")...)
					replies := r.Pipeline(way...)
					if denied := anyHas(replies, "NOPERM"); denied == allowed {
						t.Errorf("%q as %s = %s, want allowed = %t", way, user, replies, allowed)
					}
				}
			}
		}
	}
}

func TestDefinitionsNeedAllKeys(t *testing.T) {
	r := start(t)
	replies := r.Pipeline(lines("ACL SETUSER owner on nopass +@all ~their:*; AUTH owner x; FT._DEFINITIONS")...)
	if !anyHas(replies, "NOPERM") {
		t.Errorf("got %v, want NOPERM", replies)
	}
}

// Otherwise anybody could catch the queries that are meant for another user's index.
func TestIndexesAndAliasesShareOneNamespace(t *testing.T) {
	r := start(t)
	r.Pipeline(lines(foreignSetup)...)
	const clashes = "FT.CREATE their:alias SCHEMA t TEXT; FT.ALIASADD theirs mine; FT.ALIASUPDATE theirs mine"
	for _, line := range lines(clashes) {
		if reply := r.Do(line...); !strings.Contains(reply.Text, "conflicts with an existing") {
			t.Errorf("%q = %s, want a name conflict", line, reply)
		}
	}
}

// Commands that take another command line never run it, so it cannot mark its secrets.
func TestQuotedCommandsHideTheirSecrets(t *testing.T) {
	r := start(t, "slowlog-log-slower-than 0", "audit-file audit.log", "audit-events admin")
	const secretLines = "AUTH hush; HELLO 3 AUTH default hush; ACL SETUSER u >hush; CONFIG SET requirepass hush;" +
		"MIGRATE host 1 k 0 1 AUTH hush; MISSPELT hush; ACL DRYRUN default AUTH hush"
	for _, quoting := range lines("ACL DRYRUN default; ACL DRYRUN nobody; COMMAND GETKEYS; COMMAND GETKEYSANDFLAGS") {
		for _, line := range lines(secretLines) {
			r.Do(slices.Concat(quoting, line)...)
		}
	}
	slowLog := r.MustDo("SLOWLOG", "GET", "-1").String()
	r.server.Process.Stop()
	audit, err := os.ReadFile(filepath.Join(r.server.Process.Dir, "audit.log"))
	testkit.NoError(t, err)
	for name, text := range map[string]string{"slow log": slowLog, "audit file": string(audit)} {
		if strings.Contains(text, "hush") || !strings.Contains(text, "MIGRATE") {
			t.Errorf("want MIGRATE without its password in the %s, got:\n%s", name, text)
		}
	}
}
