package migrate

import (
	"bytes"
	"fmt"
	"testing"

	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

// These tests move a whole server into database 3 of a server that other applications use.

// sharedTarget returns a server with a neighbour's keys, library and user, and a check that all of those are unchanged.
func sharedTarget(t *testing.T, lines ...string) (to *harness.Node, requireUntouched func()) {
	to = configured(t, harness.Sigrun, lines...)
	do(t, to, `MSET k theirs hot theirs; SELECT 1; SET k theirs; ACL SETUSER app on >theirs ~* +@all;
		FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 'theirs' end)"`)
	state := func() string {
		return fmt.Sprint(do(t, to, "MGET k hot"), do(t, to, "DBSIZE"), do(t, to, "SELECT 1; KEYS *"),
			do(t, to, "SELECT 1; GET k"), do(t, to, "FCALL f 0"), do(t, to, "ACL GETUSER app"),
			do(t, to, "CONFIG GET maxmemory"), do(t, to, "CONFIG GET maxmemory-policy"),
			do(t, to, "CONFIG GET timeout"))
	}
	before := state()
	return to, func() {
		t.Helper()
		if after := state(); after != before {
			t.Errorf("the neighbours have\n%s\nand had\n%s", after, before)
		}
		for _, name := range []string{"flushall", "flushdb", "swapdb", "client|pause", "function|flush"} {
			if calls := to.Info()["cmdstat_"+name]; calls != "" {
				t.Errorf("the target has run %s: %s", name, calls)
			}
		}
	}
}

func intoDatabase(t *testing.T, from, to *harness.Node) *migration {
	m := between(t, from, to)
	m.WholeSource, m.Selection.OneDB, m.Selection.TargetDB = true, true, 3
	return m
}

func requireText(t *testing.T, s *harness.Node, commands, want string) {
	t.Helper()
	if got := do(t, s, commands); got.Text != want {
		t.Errorf("%s = %v, want %q", commands, got, want)
	}
}

func TestInteropWholeServerIntoADatabaseAndBack(t *testing.T) {
	t.Parallel()
	from := configured(t, oldKind, "maxmemory 50mb", "maxmemory-policy allkeys-lru", "timeout 7000")
	run := remembering(t)
	to, requireUntouched := sharedTarget(t, "maxmemory 200mb")
	do(t, from, `SELECT 2; SET k ours; ACL SETUSER app on >ours ~* +@all;
		FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 'ours' end)"`)

	contains(t, run(2, "%s %s/3 --yes", from.Addr, to.Addr),
		"gives only that database the source's limit and policy", "pass --copy-settings")
	contains(t, run(2, "%s %s/3 --yes --copy-settings", from.Addr, to.Addr), `libraries ["lib"]`, "nothing was changed")
	const options = "--yes --copy-settings --copy-users --accept functions"
	contains(t, run(0, "%s %s/3 "+options, from.Addr, to.Addr),
		"Copied the memory limit of database 3", "Compared 1 keys in database 2", "must SELECT 3", "with /3 and /2")
	from.Expect("-NOREPLICAS", "SET", "k", "late")
	requireText(t, to, "SELECT 3; GET k", "ours")
	contains(t, fmt.Sprint(do(t, to, "CONFIG GET database-maxmemory database-maxmemory-policy")),
		"3 52428800", "3 allkeys-lru")
	contains(t, run(3, "verify %s %s/3", from.Addr, to.Addr), "1 keys equal, 0 different", `libraries ["lib"]`)
	contains(t, run(0, "%s %s/3 "+options, from.Addr, to.Addr), "Nothing to do")

	do(t, to, "SELECT 3; SET k newer")
	run(0, "%s/3 %s/2 --yes --writers-stopped --accept definitions,access", to.Addr, from.Addr)
	requireText(t, from, "SET new 1; SELECT 2; GET k", "newer")
	requireUntouched()
}

func TestInteropStreamReachesOnlyItsDatabase(t *testing.T) {
	t.Parallel()
	from := peer(t)
	to, requireUntouched := sharedTarget(t)
	do(t, from, "SET k first")
	do(t, to, "SELECT 3; SET old 1")
	m := intoDatabase(t, from, to)
	m.fails(t, "Pass --replace to delete its keys in database 3")

	var w *writer
	m.Replace = true
	m.onAsk = func() { // all at once, so that the run never sees keys in database 1
		do(t, from, `MULTI; FLUSHALL; MSET k ours gone 1; COPY k k DB 1; MOVE gone 1; SWAPDB 0 1; SWAPDB 0 1;
			SELECT 1; SET k stray; FLUSHDB; EXEC`)
		w = write(t, from, "hot")
	}
	m.succeeds(t)
	contains(t, m.output.String(), "has to start over")
	w.lost(from)
	requireText(t, to, "SELECT 3; GET hot", fmt.Sprint(w.acked.Load()))
	requireText(t, to, "SELECT 3; GET k", "ours")
	requireText(t, to, "SELECT 3; DBSIZE", "2")
	requireUntouched()
}

func TestIndexesMoveIntoTheDatabase(t *testing.T) {
	t.Parallel()
	from, to := stack(t), sigrun(t)
	define(t, from)
	do(t, to, `FT.CREATE people SCHEMA theirs TAG; FT.ALIASADD folks people; FT.DICTADD slang theirs;
		SELECT 3; FT.CREATE stale SCHEMA a TEXT`)
	m := intoDatabase(t, from, to)
	m.fails(t, "not empty")
	m.Replace = true
	m.fails(t, `--accept "dictionary:slang"`)
	m.Accept = append(m.Accept, "dictionary:slang")
	m.succeeds(t)

	harness.Await(t, "the document", func() bool {
		return do(t, to, "SELECT 3; FT.SEARCH folks @n:mayer").Elems[0].Int() == 1
	})
	contains(t, do(t, to, "FT.INFO folks").String(), "theirs")
	if words := do(t, to, "FT.DICTDUMP slang").Elems; len(words) != 1 {
		t.Errorf("the neighbour's dictionary has %v", words)
	}
	m.verifies(t, nil)
	do(t, to, "SELECT 3; FT.DROPINDEX docs")
	m.verifies(t, migrate.ErrDifferent)
}

func TestDatabasesOfTheSourceAreNotMerged(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k zero")
	m := intoDatabase(t, from, to)
	m.Source.Addr = intercept(t, from, func(request []byte) bool {
		if bytes.Contains(request, []byte("\r\n1000000\r\n")) { // the last write before the fence
			do(t, from, "SELECT 4; SET k four")
		}
		return true
	})
	m.fails(t, "also has keys in the databases [4]")
	inCharge(t, from)

	contains(t, moveNow(t, 2, from.Addr, to.Addr+"/5"), `--accept "other-databases"`, "nothing was changed")
	contains(t, runMigrate(t, 3, "", "verify", from.Addr, to.Addr+"/3"), `--accept "other-databases"`)
}

func TestDatabaseThatIsInUseIsAProblem(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k v")
	worker := to.Dial()
	worker.MustDo("SELECT", "3")
	m := intoDatabase(t, from, to)
	m.onAsk = func() { worker.MustDo("LPOP", "jobs") }
	m.fails(t, `--accept "target-writers"`)
	inCharge(t, from)
	contains(t, moveNow(t, 2, from.Addr, to.Addr+"/3", "--replace"), "cmd=lpop", "nothing was changed")
}

func TestNeighbourThatFlushesAllStopsTheCutOver(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k v")
	m := intoDatabase(t, from, to)
	m.onAsk = func() { do(t, to, "FLUSHALL") }
	m.fails(t, "hold different data")
	inCharge(t, from)
}
