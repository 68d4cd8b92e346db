// Package sentinel tests Sentinel with real processes of Sigrun, Valkey and Redis, on both sides.
//
// The tests of every run put no bound on time. `make sentinels` adds those that do: it gives
// each machine a network namespace, and kills, pauses and cuts off the primary.
package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// Name is what the Sentinels call their primary.
const Name = "main"

// Make is a kind of server or Sentinel.
type Make string

// The makes.
const (
	Sigrun Make = "Sigrun"
	Valkey Make = "Valkey"
	Redis  Make = "Redis" // 7.0
)

func (m Make) command(t testing.TB) []string {
	switch m {
	case Valkey:
		return []string{testkit.PeerBinary(t)}
	case Redis:
		return []string{testkit.RedisBinary(t, "7.0")}
	}
	return []string{testkit.SigrunBinary(t), "server"}
}

// machine is where a process runs. The zero value is the test's own.
type machine struct {
	host  string
	enter []string // a command that runs another one there
}

// Process is a server or a Sentinel with a config file.
type Process struct {
	*testkit.Server
	t    testing.TB
	file string
}

func (m machine) start(t testing.TB, kind Make, config string, args ...string) *Process {
	t.Helper()
	p := &Process{t: t, file: filepath.Join(t.TempDir(), "test.conf")}
	testkit.NoError(t, os.WriteFile(p.file, []byte(config+"\n"), 0o600))
	if kind == Sigrun {
		args = append(args, "--io-threads-always-active", "yes")
	}
	p.Server = testkit.Program{Name: string(kind), Host: m.host, Command: slices.Concat(m.enter, kind.command(t))}.Start(t, append([]string{p.file}, args...)...)
	return p
}

func (m machine) startServer(t testing.TB, kind Make, config string) *Process {
	t.Helper()
	return m.start(t, kind, "protected-mode no\nrepl-diskless-sync-delay 0\nrepl-timeout 3600\n"+config)
}

// startSentinel starts one that a stall of the machine does not put into TILT.
func (m machine) startSentinel(t testing.TB, kind Make, config string) *Process {
	t.Helper()
	p := m.start(t, kind, config, "--sentinel")
	p.Ask("SENTINEL DEBUG tilt-trigger 3600000 tilt-period 1")
	return p
}

// Ask runs a command line. It tries again if a Sentinel cuts the connection.
func (p *Process) Ask(line string) (r testkit.Reply) {
	p.t.Helper()
	await(p.t, "a reply to "+line, func() bool {
		c := p.Dial(p.t)
		defer c.Close()
		c.Timeout = time.Minute
		var err error
		r, err = c.TryDo(strings.Fields(line)...)
		return err == nil
	})
	return r
}

func (p *Process) shows(line, text string) bool {
	return strings.Contains(string(p.Ask(line).Raw), text)
}

func (p *Process) words() string { return p.Host + " " + strconv.Itoa(p.Port) }

func (p *Process) follows(primary *Process) bool {
	return p.shows("INFO replication", fmt.Sprintf("master_port:%d\r\nmaster_link_status:up", primary.Port))
}

// await is testkit.Eventually for conditions that open connections.
func await(t testing.TB, what string, cond func() bool) {
	t.Helper()
	testkit.Eventually(t, what, func() bool {
		holds := cond()
		if !holds {
			time.Sleep(25 * time.Millisecond)
		}
		return holds
	})
}

// Fleet is three machines, each with a server and a Sentinel.
type Fleet struct {
	t         testing.TB
	servers   []*Process
	Sentinels []*Process
}

// patient is a down-after-milliseconds that no stall reaches.
const patient = "600000"

// patientHandover keeps a stall from turning a planned failover into one that loses writes.
const patientHandover = "sentinel handover-timeout " + patient

// Start returns a settled fleet on loopback. It fails over only when it is told to.
func Start(t testing.TB, servers Make, sentinels [3]Make) *Fleet {
	t.Helper()
	f := startOn(t, [3]machine{}, servers, sentinels)
	f.tellAll("SENTINEL DEBUG publish-period 200 info-period 500")
	f.Settle()
	return f
}

func startOn(t testing.TB, machines [3]machine, servers Make, sentinels [3]Make) *Fleet {
	t.Helper()
	primary := machines[0].startServer(t, servers, "appendonly yes")
	f := &Fleet{t: t, servers: []*Process{primary}}
	for _, m := range machines[1:] {
		s := m.startServer(t, servers, "appendonly yes\nreplicaof "+primary.words())
		await(t, "the first sync", func() bool { return s.follows(primary) })
		f.servers = append(f.servers, s)
	}
	for i, m := range machines {
		config := "sentinel monitor main " + primary.words() + " 2\nsentinel failover-timeout main 20000\n" +
			"sentinel down-after-milliseconds main " + patient
		if sentinels[i] == Sigrun {
			config += "\n" + patientHandover
		}
		f.Sentinels = append(f.Sentinels, m.startSentinel(t, sentinels[i], config))
	}
	return f
}

func (f *Fleet) tellAll(line string) {
	f.t.Helper()
	for _, s := range f.Sentinels {
		if r := s.Ask(line); r.IsError() {
			f.t.Fatalf("%s: %v", line, r)
		}
	}
}

// named returns the server that a Sentinel sends clients to.
func (f *Fleet) named(by *Process) *Process {
	words := strings.Join(by.Ask("SENTINEL GET-MASTER-ADDR-BY-NAME main").Texts(), " ")
	return f.servers[slices.IndexFunc(f.servers, func(s *Process) bool { return s.words() == words })]
}

// Settle waits until the Sentinels know everybody and name one primary, which all other
// running servers follow.
func (f *Fleet) Settle() (primary *Process) {
	f.t.Helper()
	await(f.t, "agreement on one primary", func() bool {
		primary = f.named(f.Sentinels[0])
		replicas := slices.DeleteFunc(slices.Clone(f.servers), func(s *Process) bool { return s == primary || s.Exited() })
		unsure := func(s *Process) bool {
			return f.named(s) != primary || s.flagged("MASTERS", "master") != 1 ||
				s.flagged("SENTINELS main", "sentinel") != 2 || s.flagged("SLAVES main", "slave") != len(replicas)
		}
		return !primary.Exited() && primary.shows("ROLE", "master") && !slices.ContainsFunc(f.Sentinels, unsure) &&
			!slices.ContainsFunc(replicas, func(s *Process) bool { return !s.follows(primary) })
	})
	return primary
}

// flagged counts the instances in a list that have told their run ID, and have just one flag.
// It ignores master_down, which Valkey 9.1 does not clear.
func (p *Process) flagged(list, flag string) (n int) {
	for _, instance := range p.Ask("SENTINEL " + list).Elems {
		flags, _ := instance.Get("flags")
		if id, _ := instance.Get("runid"); strings.TrimSuffix(flags.Text, ",master_down") == flag && id.Text != "" {
			n++
		}
	}
	return n
}

// Failover has the first Sentinel replace the primary.
func (f *Fleet) Failover(option string) (primary *Process) {
	f.t.Helper()
	f.Settle()
	f.Sentinels[0].lead(option)
	return f.Settle()
}

// lead asks a Sentinel for failovers until one has happened. A stall can abort any of them.
func (p *Process) lead(option string) {
	p.t.Helper()
	const ask = "SENTINEL GET-MASTER-ADDR-BY-NAME main"
	old := string(p.Ask(ask).Raw)
	await(p.t, "a planned failover", func() bool {
		idle := p.flagged("MASTERS", "master") == 1
		if !p.shows(ask, old) {
			return true
		}
		if idle {
			p.Ask("SENTINEL FAILOVER main " + option)
		}
		return false
	})
}

// KillPrimary waits until the replicas have all data, kills the primary, and waits for its successor.
func (f *Fleet) KillPrimary() (primary *Process) {
	f.t.Helper()
	old := f.Settle()
	f.awaitSameData(old)
	old.Kill9()
	f.tellAll("SENTINEL SET main down-after-milliseconds 2000 failover-timeout 3000")
	return f.Settle()
}

func (f *Fleet) awaitSameData(primary *Process) {
	f.t.Helper()
	for _, s := range f.servers {
		await(f.t, "the same data", func() bool { return s.Ask("DEBUG DIGEST").Text == primary.Ask("DEBUG DIGEST").Text })
	}
}
