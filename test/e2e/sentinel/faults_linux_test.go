package sentinel

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const insideMark = "SIGRUN_IN_NAMESPACE"

// inNamespace reports whether the test has a network namespace to itself. If not, it runs the
// test again in a new one.
func inNamespace(t *testing.T) bool {
	if os.Getenv(insideMark) != "" {
		return true
	}
	testkit.Long(t, "it needs network namespaces")
	if out, err := exec.Command("unshare", "--net", "ip", "link", "add", "type", "veth").CombinedOutput(); err != nil {
		testkit.NotRun(t, fmt.Errorf("no network namespaces: %w: %s", err, out))
	}
	thisTest := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	again := exec.Command("unshare", "--net", os.Args[0], "-test.v", "-test.run", thisTest)
	again.Env = append(os.Environ(), insideMark+"=1", "SIGRUN_BIN="+testkit.SigrunBinary(t))
	again.Stdout, again.Stderr = t.Output(), t.Output()
	testkit.NoError(t, again.Run())
	return false
}

// machine is a network namespace. The zero value is the test's own.
type machine struct {
	host  string
	enter []string // a command that runs another one there
}

var here machine

// hosting returns k as it runs on the machine.
func (m machine) hosting(k harness.Kind) harness.Kind {
	command := k.Command
	k.Command = func(t testing.TB) []string { return slices.Concat(m.enter, command(t)) }
	k.Host = m.host
	return k
}

func (m machine) ip(t *testing.T, format string, args ...any) {
	t.Helper()
	words := slices.Concat(m.enter, []string{"ip"}, strings.Fields(fmt.Sprintf(format, args...)))
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", words, err, out)
	}
}

// newMachines returns namespaces on a bridge in the test's own.
func newMachines(t *testing.T) (machines [3]machine) {
	here.ip(t, "link set lo up")
	here.ip(t, "link add name switch up type bridge")
	here.ip(t, "address add 10.0.0.100/24 dev switch")
	for i := range machines {
		holder := exec.CommandContext(t.Context(), "sleep", "3600")
		holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
		testkit.NoError(t, holder.Start())
		m := machine{
			host:  fmt.Sprint("10.0.0.", i+1),
			enter: []string{"nsenter", "--net", "--target", strconv.Itoa(holder.Process.Pid)},
		}
		here.ip(t, "link add name port%d master switch up type veth peer name eth netns %d", i, holder.Process.Pid)
		m.ip(t, "address add %s/24 dev eth", m.host)
		m.ip(t, "link set eth up")
		m.ip(t, "link set lo up")
		machines[i] = m
	}
	return machines
}

// cutOff makes packets between a host and the other machines vanish, by sending them to a
// hardware address that nobody has. The test still reaches all.
func cutOff(t *testing.T, machines [3]machine, host string) (heal func()) {
	eachRoute := func(format string) {
		for _, from := range machines {
			for _, to := range machines {
				if (from.host == host) != (to.host == host) {
					from.ip(t, format, to.host)
				}
			}
		}
	}
	eachRoute("neighbour replace %s dev eth lladdr 02:00:00:00:00:00")
	return func() { eachRoute("neighbour delete %s dev eth") }
}

func TestFaults(t *testing.T) {
	testkit.OnlyIfExhaustive(t, "it has bounds on real time")
	for _, mix := range mixes {
		t.Run(mix.name, func(t *testing.T) {
			t.Parallel()
			if !inNamespace(t) {
				return
			}
			machines := newMachines(t)
			var servers, sentinels []harness.Kind
			for i, m := range machines {
				servers = append(servers, m.hosting(mix.servers))
				sentinels = append(sentinels, m.hosting(mix.sentinels[i]))
			}
			g := harness.StartSentinelGroup(t, servers, sentinels)
			g.TellAll("SENTINEL DEBUG publish-period 2000 info-period 10000") // the bounds hold with the defaults
			if mix.planned != noHandover {
				failOverUnderWrites(t, g, mix.planned)
			}
			g.Settle()
			g.TellAll("SENTINEL SET main down-after-milliseconds 2000 failover-timeout 6000")
			// A partition takes one Sentinel with it, so a second one has to be Sigrun's.
			ours := mix.sentinels[0].IsSigrun() && mix.sentinels[1].IsSigrun()
			isolate := func(n *harness.Node) func() { return cutOff(t, machines, n.Host) }
			for _, o := range []outage{
				{"paused", ours || mix.servers.IsSigrun(), pause},
				{"cut off", ours, isolate},
				{"killed", ours, kill},
			} {
				o.play(t, g, mix.servers.IsSigrun())
			}
		})
	}
}

// outage takes the primary away until it has been replaced.
type outage struct {
	name   string
	prompt bool // the primary has to refuse writes within two seconds of its return
	begin  func(primary *harness.Node) (end func())
}

func pause(n *harness.Node) (end func()) {
	n.Process.Pause()
	return n.Process.Resume
}

func kill(n *harness.Node) (end func()) {
	n.Kill()
	return func() { n.Restart() }
}

func (o outage) play(t *testing.T, g *harness.SentinelGroup, savesWrites bool) {
	old := g.Settle()
	witness := g.Sentinels[(slices.Index(g.Servers, old)+1)%len(g.Servers)]
	count := old.Ask("INCR replicated").Text
	g.AwaitSameData(old)
	for _, s := range g.Sentinels { // or one that gets cut off may later act on what it saw of the last outage
		s.Await("news of the last demotion", func() bool {
			return !s.Shows("SENTINEL SLAVES main", "role-reported\r\n$6\r\nmaster")
		})
	}
	time.Sleep(2500 * time.Millisecond) // a round of hellos
	end := o.begin(old)
	began := time.Now()
	harness.Await(t, "a new primary", func() bool { return g.NamedBy(witness) != old })
	replaced := time.Since(began)

	key := "late:" + strings.ReplaceAll(o.name, " ", "-")
	late := startWriter(t, key, old)
	time.Sleep(8 * time.Second) // TCP backs off meanwhile
	end()
	returned := time.Now()
	var accepted time.Duration // when the last write was sent that it did not refuse
	harness.Await(t, "the old primary to refuse writes", func() bool {
		sent := time.Since(returned)
		refuses := old.Shows("DEL nothing", "READONLY")
		if !refuses {
			accepted = sent
		}
		return refuses
	})
	late.stop()
	t.Logf("%s: replaced after %d ms; accepted writes for %d ms after its return; took %d late writes",
		o.name, replaced.Milliseconds(), accepted.Milliseconds(), late.acknowledged.Load())
	if o.prompt && accepted > 2*time.Second {
		t.Errorf("%s: the old primary took writes for too long", o.name)
	}

	primary := g.Settle()
	g.AwaitSameData(primary)
	if primary == old || primary.Ask("GET replicated").Text != count {
		t.Errorf("%s: the failover was undone, or lost a replicated write", o.name)
	}
	if len(savedFiles(t, old, ".rdb")) > 0 && o.name == "killed" {
		return // the new primary had missed the end of its stream, so it has saved all data
	}
	if saved := strings.Count(savedWrites(t, old), key); savesWrites && int64(saved) < late.acknowledged.Load() {
		t.Errorf("%s: %d late writes were saved, want %d", o.name, saved, late.acknowledged.Load())
	}
}
