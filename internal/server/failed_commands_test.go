package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/persist"
	"sigrun/internal/storage/aof/aofcheck"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// commandsOf encodes command lines that are separated by semicolons.
func commandsOf(lines string) (text []byte) {
	for line := range strings.SplitSeq(lines, ";") {
		if words := strings.Fields(line); len(words) > 0 {
			text = testkit.AppendCommand(text, words...)
		}
	}
	return text
}

// diskWith returns a disk whose AOF has these command lines.
func diskWith(t *testing.T, lines string) vfs.FS {
	fsys := vfs.NewMem()
	writeAOF(t, fsys, commandsOf(lines))
	return fsys
}

// checkAOF does what check-aof does.
func checkAOF(t *testing.T, fsys vfs.FS) (report string, valid bool) {
	var out strings.Builder
	testkit.NoError(t, DryRun(func(r *persist.DryRun) {
		const manifest = "/appendonlydir/appendonly.aof.manifest"
		valid = aofcheck.Check(&aofcheck.Options{Path: manifest, FS: fsys, Out: &out, Clock: clock.Real, Load: r.Load})
	}))
	return out.String(), valid
}

// misunderstood lists commands that a newer server may write but this one cannot parse, each with its setup commands.
var misunderstood = []struct{ before, line string }{
	{"", "NEWCOMMAND k"},
	{"", "SET k v NEWOPTION"},
	{"", "INCR k 1"},
	{"", "XGROUP NEWSUBCOMMAND k g"},
	{"", "XADD k NEWOPTION 1-1 f v"},
	{"", "BITOP NEWOPERATOR k a b"},
	{"", "EXPIRE k 10 NEWOPTION"},
	{"", "ZADD k NEWOPTION x 1 m"},
	{"", "FUNCTION FLUSH NEWOPTION"},
	{"", "RESTORE k 0 payloadOfANewerVersion"},
	{"RPUSH k a", "LPOP k NEWOPTION"},
	{"HSET k f v", "HPEXPIREAT k 7000000000000 FIELDS 1 f NEWOPTION"},
	{"XGROUP CREATE k g 0 MKSTREAM", "XCLAIM k g c 0 1-1 NEWOPTION"},
	{"JSON.SET k $ [1]", "JSON.DEL k $[?new(@)]"},
	{"", "JSON.SET k $ 1 NEWOPTION"},
	{"", "TS.CREATE k ENCODING NEW"},
	{"", "BF.INSERT k OPTION ITEMS a"},
	{"", "CMS.INITBYDIM k 9 2 CELL_SIZE 8"},
	{"CMS.INITBYDIM k 9 2", "CMS.INCRBY k a -1"},
	{"", "VADD k VALUES 1 1 e NEWOPTION"},
	{"", "FT.SUGADD k word 1 NEWOPTION"},
}

func TestMisunderstoodCommandStopsTheStart(t *testing.T) {
	testkit.Slow(t)
	for i, c := range misunderstood {
		if !testkit.HasCommand(c.line) {
			continue
		}
		before, after := c.before+"; SET first 1;", "; SET last 1;"
		if i%2 == 1 {
			before, after = before+"MULTI;", after+"EXEC"
		}
		fsys := diskWith(t, before+c.line+after)
		name, offset := strings.Fields(c.line)[0], len(commandsOf(before))

		_, err := tryStart(t, fsys, clock.Real, "appendonly", "yes")
		want := fmt.Sprintf("a.1.incr.aof: command '%s' at offset %d", name, offset)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the start ends with %v, want %s", c.line, err, want)
			continue
		}

		report, valid := checkAOF(t, fsys)
		isNamed := strings.Contains(report, name) && strings.Contains(report, fmt.Sprintf("first_offset=%d)", offset))
		if valid || !isNamed || strings.Contains(report, "is valid") {
			t.Errorf("%s: check-aof says %s; want invalid, with %s at offset %d", c.line, report, name, offset)
		}

		s := startOn(t, fsys, clock.Real, "appendonly", "yes", "aof-skip-unknown-commands", "yes")
		skipping := client(t, s)
		if skipping.MustDo("EXISTS", "first", "last").Int() != 2 || skipping.Info("unexpected_error_replies") != "1" {
			t.Errorf("%s: want this command skipped and counted once, and the others applied", c.line)
		}
		testkit.NoError(t, s.Close())
	}
}

func TestExecWithConditionsStopsTheStart(t *testing.T) {
	fsys := diskWith(t, "MULTI; SET inside 1; EXEC NX k; SET last 1")
	_, err := tryStart(t, fsys, clock.Real, "appendonly", "yes")
	if err == nil || !strings.Contains(err.Error(), "command 'EXEC'") {
		t.Fatalf("Start returned %v, want an error about EXEC", err)
	}
	c := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes", "aof-skip-unknown-commands", "yes"))
	if c.MustDo("EXISTS", "inside").Int() != 0 || c.MustDo("EXISTS", "last").Int() != 1 {
		t.Error("want the transaction skipped, and the command after it applied")
	}
}

// Redis propagates numbers as the client wrote them, including in formats that Valkey rejects from clients.
func TestReplayTakesTheNumbersOfRedis(t *testing.T) {
	const before = "RPUSH list 17 0x10 2; ZADD z 1 a 2 b 20 c; GEOADD places 1 2 near 16 2 far;"
	settings := []string{"appendonly", "yes", "enable-debug-command", "yes"}
	for _, c := range []struct{ line, decimal string }{
		{"ZADD z 0x10 m -0X.8 n", "ZADD z 16 m -0.5 n"},
		{"ZINCRBY z 0x1p-1074 m", "ZINCRBY z 5e-324 m"},
		{"ZUNIONSTORE d 1 z WEIGHTS 0x1.8P3", "ZUNIONSTORE d 1 z WEIGHTS 12"},
		{"ZREMRANGEBYSCORE z (0x1 0x1p99999", "ZREMRANGEBYSCORE z (1 inf"},
		{"ZRANGESTORE d z 0x2 0xe BYSCORE", "ZRANGESTORE d z 2 14 BYSCORE"},
		{"GEOADD places 0x10 0xa m", "GEOADD places 16 10 m"},
		{"GEORADIUS places 0x1 0x2 0xa km STORE d", "GEORADIUS places 1 2 10 km STORE d"},
		{"GEOSEARCHSTORE d places FROMMEMBER far BYBOX 0xa 0xb km", "GEOADD d 16 2 far"},
		{"SORT list STORE d", "RPUSH d 2 0x10 17"},
	} {
		replayed := client(t, startOn(t, diskWith(t, before+c.line), clock.Real, settings...))
		exact := client(t, startOn(t, diskWith(t, before+c.decimal), clock.Real, settings...))
		if replayed.MustDo("DEBUG", "DIGEST").Text != exact.MustDo("DEBUG", "DIGEST").Text {
			t.Errorf("%s is not replayed as %s", c.line, c.decimal)
		}
		if !exact.Do(strings.Fields(c.line)...).IsError() {
			t.Errorf("%s from a client succeeded, want an error", c.line)
		}
	}
}

// A Redis node that imports slots writes RESTORE payloads without a checksum to its AOF.
func TestReplayTakesAPayloadWithoutChecksum(t *testing.T) {
	const payload = "\x00\x01v" + "\x0e\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00"
	c := client(t, startOn(t, diskWith(t, "RESTORE k 0 "+payload+" ABSTTL"), clock.Real, "appendonly", "yes"))
	if got := c.MustDo("GET", "k").Text; got != "v" {
		t.Errorf("GET k = %q, want v", got)
	}
	if !c.Do("RESTORE", "other", "0", payload).IsError() {
		t.Error("RESTORE accepted a payload without a checksum from a client")
	}
}

// The apply workers finish in any order, but the report is about the first failure in the file.
func TestFirstFailureOfAllWorkersIsReported(t *testing.T) {
	var lines strings.Builder
	for i := range 200 {
		fmt.Fprintf(&lines, "SET key%d v NEWOPTION;", i)
	}
	const before = "SET a 1; SET b 1;"
	fsys := diskWith(t, before+lines.String())
	_, err := tryStart(t, fsys, clock.Real, "appendonly", "yes")
	want := fmt.Sprintf("at offset %d:", len(commandsOf(before)))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the start ends with %v, want %s", err, want)
	}
	if report, _ := checkAOF(t, fsys); !strings.Contains(report, "count=200") {
		t.Errorf("check-aof says %s; want count=200", report)
	}
}

func TestOtherFailuresAreCounted(t *testing.T) {
	failing := []string{
		"LPUSH text a", "INCR text", "INCRBYFLOAT text 1", "HINCRBY hash f 1", "RENAME missing other",
		"LSET missing 0 a",
		"XADD stream 1-1 f v", "XGROUP CREATE missing g 0", "XCLAIM stream g c 0 1-1", "SET k v EX 0", "PFADD text a",
		"MOVE text 99", "JSON.SET missing $.a 1", "TS.ADD series 5 2", "BF.ADD text a",
		"EVAL return(redis.call('set','k','v','NEWOPTION')) 0",
	}
	failing = slices.DeleteFunc(failing, func(line string) bool { return !testkit.HasCommand(line) })
	before := "SET text a; HSET hash f a; XADD stream 5-5 f v;"
	if testkit.HasModule("timeseries") {
		before += "TS.ADD series 5 1;"
	}
	fsys := diskWith(t, before+strings.Join(failing, ";")+"; MULTI; LPUSH text a; EXEC")
	if report, valid := checkAOF(t, fsys); !valid || !strings.Contains(report, "fail when they run") {
		t.Errorf("check-aof says %s; want valid, with a note about failing commands", report)
	}
	if _, err := tryStart(t, fsys, clock.Real, "appendonly", "yes", "propagation-error-behavior", "panic"); err == nil {
		t.Fatal("the server starts although it should panic")
	}
	c := client(t, startOn(t, fsys, clock.Real, "appendonly", "yes", "propagation-error-behavior", "panic-on-replicas"))
	if got, want := c.Info("unexpected_error_replies"), fmt.Sprint(len(failing)+1); got != want {
		t.Errorf("%s failures, want %s", got, want)
	}
	c.MustDo("CONFIG", "RESETSTAT")
	if got := c.Info("unexpected_error_replies"); got != "0" {
		t.Errorf("unexpected_error_replies after a reset = %s, want 0", got)
	}
}

func TestCheckWarnsOfAnIndexThatIsLeftOut(t *testing.T) {
	report, valid := checkAOF(t, diskWith(t, "FT.CREATE i SCHEMA a NEWTYPE; SET k v"))
	if !valid || !strings.Contains(report, "WARNING: 1 commands") {
		t.Errorf("check-aof says %s; want valid, with a warning about 1 command", report)
	}
}

// XCLAIM parses its options only if the group exists, and here the group is in the AOF's base file.
func TestCheckLoadsTheBase(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "appendonly", "yes")
	c := client(t, s)
	c.MustDo("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	c.MustDo("BGREWRITEAOF")
	testkit.Eventually(t, "the rewrite ends", idle(s))
	testkit.NoError(t, s.Close())
	if report, valid := checkAOF(t, fsys); !valid {
		t.Errorf("check-aof says %s; want valid", report)
	}
	incr := commandsOf("XCLAIM k g c 0 1-1 NEWOPTION")
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, "/appendonlydir/appendonly.aof.2.incr.aof", incr, 0o600))
	if report, valid := checkAOF(t, fsys); valid || !strings.Contains(report, "XCLAIM") {
		t.Errorf("check-aof says %s; want invalid because of XCLAIM", report)
	}
}

func TestCheckRefusesWhatTheServerRefuses(t *testing.T) {
	fsys := vfs.NewMem()
	writeAOF(t, fsys, []byte("*0\r\n"))
	_, err := tryStart(t, fsys, clock.Real, "appendonly", "yes")
	if report, valid := checkAOF(t, fsys); valid || err == nil {
		t.Errorf("Start returned %v, and check-aof says %s; want both to fail", err, report)
	}
}
