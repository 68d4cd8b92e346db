package console

import (
	"strings"
	"testing"

	"sigrun/internal/tools/shared/gateway"
	"sigrun/test/harness"
)

func TestConsoleNameHidesOnlyPolls(t *testing.T) {
	n := harness.Sigrun.Start(t, "slowlog-log-slower-than 0")
	impostor := n.Dial()
	impostor.MustDo("CLIENT", "SETNAME", gateway.ClientName)
	impostor.MustDo("CLIENT", "NO-TOUCH", "ON")
	longPoll := "CONFIG GET " + strings.Repeat("*a", 100)
	for line, want := range map[string]bool{
		"INFO": false, "CONFIG GET *": false, "KEYS *": true, "EVAL return 0": true, "CONFIG SET hz 11": true,
		longPoll: true,
	} {
		n.Run("SLOWLOG RESET")
		impostor.MustDo(strings.Fields(line)...)
		if logged := n.Shows("SLOWLOG GET", gateway.ClientName); logged != want {
			t.Errorf("%s: logged = %v, want %v", line, logged, want)
		}
	}
}

func TestWhySlowNamesTheScriptThatStopsAllCores(t *testing.T) {
	n, p := openServer(t)
	sha := n.Do("SCRIPT", "LOAD", "local n = 1\nreturn redis.call('SCAN', n)").Text
	n.Do("EVALSHA", sha, "0")
	p.visit("slow").sees("What stops all cores", "Script "+sha, "line 2 calls SCAN", "1 by scripts")
}

func TestOverviewShowsTheAccountsOfMemory(t *testing.T) {
	_, p := openServer(t, "maxmemory 1gb")
	p.visit("overview").sees("Memory accounts", "snapshots", "shared")
}

func TestPollsStayOutOfTheSlowLog(t *testing.T) {
	n, p := openServer(t, "slowlog-log-slower-than 0", "slowlog-max-len 10000")
	for _, screen := range []string{"overview", "slow", "clients"} {
		p.visit(screen).settled()
	}
	for _, entry := range n.Run("SLOWLOG GET -1").Elems {
		line, name := entry.Elems[3].Elems, entry.Elems[5].Text
		isLogin := line[0].Text == "HELLO" // HELLO comes before CLIENT NO-TOUCH
		if name == gateway.ClientName && !isLogin {
			t.Errorf("the slow log has %v, want no polls from the console", line)
		}
	}
}

func TestPollsAreNotBlamed(t *testing.T) {
	n, p := openServer(t, "slowlog-max-len 10000")
	n.Run("CLIENT SETNAME " + gateway.ClientName) // without NO-TOUCH, Sigrun logs polls as other servers do
	// logOnly uses a transaction, so that no other client's command is logged.
	logOnly := func(line string) {
		const setThreshold = "CONFIG SET slowlog-log-slower-than "
		for _, step := range []string{"MULTI", setThreshold + "0", line, setThreshold + "-1", "EXEC"} {
			n.Ask(step)
		}
	}
	for range 50 {
		logOnly("INFO everything")
	}
	p.visit("slow").sees("own monitoring was also logged", "INFO (").lacks("INFO took the most time")
	p.sees("Monitoring by the console and other clients").lacks("INFO\t")

	logOnly("KEYS impostor:*")
	n.Run("CLIENT SETNAME exporter")
	logOnly("INFO keyspace")
	p.visit("slow").sees("KEYS impostor:*", "exporter", "INFO keyspace")
}

func TestStatusCallsInfoOnce(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("CONFIG RESETSTAT")
	start(t, n.Addr).owner().post("status", nil).has(ok, `"version":"Sigrun`, "used_memory")
	if !n.Shows("INFO commandstats", "cmdstat_info:calls=1,") {
		t.Errorf("want exactly one INFO call, got:\n%s", n.Run("INFO commandstats").Text)
	}
}

func TestOtherServersShowNoRawErrors(t *testing.T) {
	needBrowser(t)
	for _, kind := range []harness.Kind{harness.Valkey, harness.Redis88} {
		t.Run(kind.Name, func(t *testing.T) {
			n := kind.Start(t)
			n.Run("XGROUP CREATE orders billing 0 MKSTREAM")
			p := start(t, n.Addr, "--backups", t.TempDir()).open()
			for _, screen := range screens {
				if screen == "reference" { // the reference quotes error messages
					continue
				}
				p.visit(screen).withoutProblems().lacks("ERR ").lacks("undefined").lacks("NaN")
				p.shoot(kind.Name + "-" + screen)
			}
			p.visit("trace").click("Start").sees("does not support").withoutProblems()
		})
	}
}
