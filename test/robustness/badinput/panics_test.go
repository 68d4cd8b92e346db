package badinput

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/variants"
)

func TestInjectedPanics(t *testing.T) {
	variants.Use(t, variants.Panics...)
	for name, test := range map[string]func(*testing.T){
		"every read fails alone":               everyReadFailsAlone,
		"nested reads fail alone":              nestedReadsFailAlone,
		"a reply that has left is cut off":     replyThatHasLeftIsCutOff,
		"queries release their locks":          queriesReleaseTheirLocks,
		"a query fails alone in a cluster":     queryFailsAloneInACluster,
		"a document fails alone":               documentFailsAlone,
		"a damaged index is disabled":          damagedIndexIsDisabled,
		"vectors outlive their graph":          vectorsOutliveTheirGraph,
		"forged content does not stop a start": forgedContentDoesNotStopAStart,
		"a change ends the process":            changeEndsTheProcess,
	} {
		t.Run(name, test)
	}
}

func startPanicking(t *testing.T, settings ...string) *rig {
	r := start(t, settings...)
	r.server.Process.ExpectPanics()
	return r
}

// run sends the commands of text, which must succeed, and returns the last reply.
func (r *rig) run(text string) (last testkit.Reply) {
	r.t.Helper()
	for _, words := range lines(text) {
		last = r.MustDo(words...)
	}
	return last
}

// want sends a command, and wants some text in the bytes of its reply.
func (r *rig) want(line, part string) {
	r.t.Helper()
	if reply := r.Do(strings.Fields(line)...); !strings.Contains(string(reply.Raw), part) {
		r.t.Errorf("%s: got %q, want %q in it", line, reply.Raw, part)
	}
}

// restart kills the server and starts it again. The settings apply to this run only.
func (r *rig) restart(settings ...string) {
	r.server.Kill()
	r.server.Restart(settings...)
	r.Client = r.server.Dial()
}

// wantPanics checks the count in INFO, and how many stacks the log has.
func (r *rig) wantPanics(counted, logged int) {
	r.t.Helper()
	r.server.ExpectNumber("sigrun_contained_panics", counted)
	r.run("DEBUG LOG panics-end-" + strconv.Itoa(counted))
	r.server.Process.WaitLog("panics-end-" + strconv.Itoa(counted))
	if got := strings.Count(r.server.Process.Log(), "Contained a panic"); got != logged {
		r.t.Errorf("the log has %d stacks, want %d", got, logged)
	}
}

var panicReply = "-" + command.ErrPanicked.Error() + "\r\n"

func everyReadFailsAlone(t *testing.T) {
	r := startPanicking(t)
	failed := 0
	for _, spec := range r.commands() {
		if !spec.Is(command.ReadOnly) || spec.Group == "scripting" {
			continue
		}
		calls := r.validCalls(spec)
		// The first PFCOUNT writes its cache.
		setup := lines("RESET; DEL k;" + sampleFor(spec) + "; PFCOUNT k; CLIENT SETNAME read")
		replies := r.Pipeline(slices.Concat(setup, atOnce(calls[0].line(), []string{"ECHO", "next"}))...)
		if got := string(replies[len(replies)-1].Raw); got != "*2\r\n"+panicReply+"$4\r\nnext\r\n" {
			t.Errorf("%q: got %q, want the panic error and then the next reply", calls[0].line(), got)
		}
		failed++
	}
	r.wantPanics(failed, 1)
	r.wantNoLeak()
}

func nestedReadsFailAlone(t *testing.T) {
	r := startPanicking(t, "appendonly yes")
	r.run("CLIENT SETNAME read; MULTI; SET a 1; GET a; SET b 2")
	r.want("EXEC", "*3\r\n+OK\r\n"+panicReply+"+OK\r\n")
	r.want("GET a", panicReply)
	r.want("KEYS *", panicReply)
	r.want("EVAL return{server.call('SET','c',3),server.pcall('GET','c')} 0", "*2\r\n+OK\r\n"+panicReply)
	r.want("EVAL_RO pcall(function()server.call('panic')end) 0", panicReply)
	r.want("EVAL coroutine.wrap(function()server.call('panic')end)() 0", panicReply)
	r.want("EVAL return{pcall(error,'x')} 0", "$1\r\nx\r\n")

	r.Send("XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	r.server.AwaitField("blocked_clients", "1")
	r.server.Do("XADD", "s", "1", "f", "v")
	if reply, err := r.Receive(); err != nil || string(reply.Raw) != panicReply {
		t.Errorf("the blocked reader got %q, error %v, want %q", reply.Raw, err, panicReply)
	}
	r.restart()
	r.want("EXISTS a b c s", ":4")
}

func replyThatHasLeftIsCutOff(t *testing.T) {
	r := startPanicking(t)
	r.run("SETRANGE big 200000 x; SET small 1; CLIENT SETNAME read")
	r.Send("MGET", "big", "small")
	if reply, err := r.Receive(); err == nil {
		t.Errorf("got the whole reply %.80q, want a closed connection", reply.Raw)
	}
	r.Client = r.server.Dial()
	r.want("DEL big small", ":2")
}

func queriesReleaseTheirLocks(t *testing.T) {
	r := startPanicking(t)
	r.run("FT.CREATE i SCHEMA n NUMERIC; HSET a n 1 x 1; HSET b n 2 x 2; HSET c n 3 x 3")
	const steps = "FT.AGGREGATE i * LOAD 1 @x APPLY @x<3||panic() AS y"
	r.want(steps, panicReply) // panics with the index and one partition locked
	r.run("HSET c n 4")
	cursor := r.run(steps + " WITHCURSOR COUNT 1").Elems[1].Text
	r.want("FT.CURSOR READ i "+cursor+" COUNT 9", panicReply) // panics with all partitions locked
	r.want("FT.CURSOR READ i "+cursor, "Cursor not found")
	r.run("HSET c n 5; MULTI; HSET a n 6;" + steps)
	r.want("EXEC", "*2\r\n:0\r\n"+panicReply)
	r.want("FT.SEARCH i @n:[5,6] LIMIT 0 0", ":2")
	r.wantPanics(3, 1)
	r.wantNoLeak()
}

func queryFailsAloneInACluster(t *testing.T) {
	c := harness.StartCluster(t, 2, patient, patient)
	for _, n := range c.Nodes {
		n.Process.ExpectPanics()
	}
	here, there := attach(t, c.Nodes[0]), attach(t, c.Nodes[1])
	here.run("FT.CREATE i SCHEMA n NUMERIC SORTABLE; HSET b n 1")
	there.run("HSET a n 2")
	failure := strings.TrimSpace(panicReply)
	here.want("FT.AGGREGATE i * FILTER @n==2||panic() GROUPBY 1 @n", failure) // the local part panics
	here.want("FT.AGGREGATE i * FILTER @n==1||panic() GROUPBY 1 @n", failure+" (on node")
	here.want("FT.AGGREGATE i * GROUPBY 1 @n FILTER panic()", failure) // the merge
	here.run("HSET b n 3")
	there.run("HSET a n 4")
	here.want("FT.SEARCH i @n:[3,4] LIMIT 0 0", ":2")
}

func documentFailsAlone(t *testing.T) {
	r := startPanicking(t, "appendonly yes", "repl-diskless-sync-delay 0")
	replica := startPanicking(t)
	replica.server.ReplicaOf(r.server.Port)
	const create = " FILTER @t!='filtered'||panic() SCHEMA g TAG t TEXT"
	r.run("FT.CREATE live" + create + "; HSET good t word; HSET half t word g x; HSET none t word")
	r.run("HSET half t word,new,poison; HSET none t filtered; DEBUG POPULATE 1000; FT.CREATE scanned" + create)
	check := func(r *rig, indexes ...string) {
		t.Helper()
		for _, index := range indexes {
			r.want("FT.SEARCH "+index+" word|new|@g:{x}|-word NOCONTENT DIALECT 2", "*2\r\n:1\r\n$4\r\ngood\r\n")
			r.want("FT.INFO "+index, "hash_indexing_failures\r\n:2")
		}
	}
	check(r, "live", "scanned")
	r.wantPanics(4, 2)
	testkit.Eventually(t, "the replica", func() bool { return !replica.Do("FT.INFO", "scanned").IsError() })
	check(replica, "live", "scanned")
	r.restart()
	check(r, "live", "scanned")
	r.run("HSET half t word,new")
	r.want("FT.SEARCH live new NOCONTENT", ":1\r\n$4\r\nhalf")
	r.wantNoLeak()
}

func damagedIndexIsDisabled(t *testing.T) {
	r := startPanicking(t)
	r.run("FT.CREATE i SCHEMA g TAG; FT.CREATE other PREFIX 1 a SCHEMA g TAG; HSET a g x; HSET fatal g x; HSET a g y")
	for range 2 {
		for _, line := range []string{
			"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.TAGVALS i g", "FT.INFO i", "FT.DROPINDEX i DD",
		} {
			r.want(line, "disabled after an internal error")
		}
		r.want("FT.SEARCH other @g:{y} NOCONTENT", ":1")
		r.run("SAVE")
		r.restart()
	}
	r.run("FT.DROPINDEX i; DEL fatal; FT.CREATE i SCHEMA g TAG")
	r.want("FT.SEARCH i @g:{y} NOCONTENT", ":1")
	if code := r.server.Process.Stop(); code != 0 {
		t.Errorf("exit code = %d, want 0", code)
	}
}

func vectorsOutliveTheirGraph(t *testing.T) {
	r := startPanicking(t)
	r.run("FT.CREATE i SCHEMA v VECTOR HNSW 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2")
	vector := func(n int) string { return string([]byte{byte('A' + n/26), byte('A' + n%26)}) }
	for n := range 600 {
		r.MustDo("HSET", vector(n), "v", vector(n))
	}
	r.server.Process.WaitLog("Contained a panic in building a vector graph")
	for n := 0; n < 600; n += 2 {
		r.MustDo("DEL", vector(n))
	}
	for range 2 {
		for n := 1; n < 600; n += 2 {
			r.want("FT.SEARCH i *=>[KNN,1,@v,$v] PARAMS 2 v "+vector(n)+" NOCONTENT DIALECT 2", vector(n))
		}
		r.run("DEBUG RELOAD")
	}
	r.wantNoLeak()
}

func changeEndsTheProcess(t *testing.T) {
	for _, text := range []string{
		"CLIENT SETNAME write; SET k 1",
		"CLIENT SETNAME write; MULTI; GET k; SET k 1; EXEC",
		"CLIENT SETNAME write; EVAL server.pcall('SET','k',1) 0",
		"EVAL server.call('SET','k',1)server.call('panic') 0",
		"PFADD k a; CLIENT SETNAME read; PFCOUNT k",
		"DEBUG SET-ACTIVE-EXPIRE 0; SET doomed 1 PX 1; DEBUG SLEEP 0.01; GET doomed",
	} {
		s := testkit.StartSigrun(t)
		c, commands := s.Dial(t), lines(text)
		for _, words := range commands[:len(commands)-1] {
			c.MustDo(words...)
		}
		c.Send(commands[len(commands)-1]...)
		if code := s.WaitExit(time.Minute); code == 0 || !strings.Contains(s.Log(), "panic: injected") {
			t.Errorf("%s: exit code %d, want a crash with the injected panic in the log", text, code)
		}
	}
}
