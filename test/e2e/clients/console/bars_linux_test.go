package console

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"sigrun/bench/host"
	"sigrun/bench/openloop"
	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

var barKeys = flag.Int("keys", 0, "the number of keys for the bars, and of members in the large set")

var barPrefixes = []string{"user", "session", "cache:page", "cache:query:v2", "shop:7:order"}

func needKeys(t *testing.T) {
	if *barKeys == 0 {
		t.Skip("it measures, so it needs -keys and a machine on which nothing else runs")
	}
}

func startFilled(t *testing.T) *harness.Node {
	n := harness.Sigrun.Start(t)
	for _, prefix := range barPrefixes {
		n.Run("DEBUG POPULATE %d %s 32", *barKeys/len(barPrefixes), prefix)
	}
	return n
}

func TestBarsOfThePage(t *testing.T) {
	needKeys(t)
	needBrowser(t)
	n := startFilled(t)
	c := start(t, n.Addr)
	p := c.open().settled().do(chromedp.Navigate("about:blank"))
	began := clock.Real.Mono()
	p.do(chromedp.Navigate(c.URL() + "#keys")).awaitText("session:")
	within(t, "first paint of the tree", began, time.Second)
	p.awaitText("all counted")
	within(t, "the whole tree", began, 10*time.Second)

	n.Run("SETRANGE string %d x", 512<<20-1)
	const batch = 100_000
	for from := 0; from < *barKeys; from += batch {
		n.Do("EVAL", "for i = 1, ARGV[2] do redis.call('SADD', 'set', 'member' .. ARGV[1] + i) end", "0",
			strconv.Itoa(from), strconv.Itoa(batch))
	}
	for name, text := range map[string]string{"string": "the first 64 KB of 512 MB", "set": "member1"} {
		began := clock.Real.Mono()
		p.visit("keys?key=" + name).awaitText(text)
		within(t, "the large "+name, began, time.Second)
	}
}

// awaitText returns at the first frame with a text. Unlike sees, it does not keep the browser busy meanwhile.
func (p *page) awaitText(text string) {
	p.eval(`new Promise((resolve) => {
		const look = () => document.body.textContent.includes(%s) && requestAnimationFrame(resolve);
		new MutationObserver(look).observe(document.body, { childList: true, subtree: true });
		look();
	})`, text)
}

func within(t *testing.T, what string, began clock.Mono, bar time.Duration) {
	t.Helper()
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond)
	t.Logf("%s: %v", what, took)
	if took > bar {
		t.Errorf("%s took more than %v", what, bar)
	}
}

// TestBarsOfOtherClients compares the p99 of GET during a count with that before it. The clients have one core, and the
// server has the others. As a control, it also measures beside a process that only burns the server's idle time.
func TestBarsOfOtherClients(t *testing.T) {
	needKeys(t)
	cores, err := host.AllowedCores()
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, host.PinSelf(cores)) })
	testkit.NoError(t, host.PinSelf(cores[1:])) // for the server and the burner to inherit
	n, burner := startFilled(t), startBurner(t)
	testkit.NoError(t, host.PinSelf(cores[:1]))

	const rounds = 9
	var counting, burning []float64
	wait := func() { <-time.After(5 * time.Second) }
	for range rounds {
		before := p99During(t, n, wait)
		began := clock.Real.Mono()
		during := p99During(t, n, func() { n.Run("PREFIXES") })
		within(t, "the whole tree under load", began, 10*time.Second)
		testkit.NoError(t, burner.Signal(syscall.SIGCONT))
		control := p99During(t, n, wait)
		testkit.NoError(t, burner.Signal(syscall.SIGSTOP))

		t.Logf("p99: %d µs before, %d µs meanwhile, %d µs in the control", before, during, control)
		counting = append(counting, float64(during)/float64(before))
		burning = append(burning, float64(control)/float64(before))
	}
	slices.Sort(counting)
	slices.Sort(burning)
	t.Logf("the median ratio is %.2f, and %.2f in the control", counting[rounds/2], burning[rounds/2])
	if counting[rounds/2] > 1.2 {
		t.Errorf("the median p99 ratio is %.2f, want at most 1.2", counting[rounds/2])
	}
}

// startBurner returns a stopped process, which loops at the lowest priority once it is continued.
func startBurner(t *testing.T) *os.Process {
	cmd := exec.CommandContext(t.Context(), "chrt", "--idle", "0", "sh", "-c", "while :; do :; done")
	testkit.DieWithUs(cmd)
	testkit.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	testkit.NoError(t, cmd.Process.Signal(syscall.SIGSTOP))
	return cmd.Process
}

// p99During sends 10,000 GET a second while work runs, and returns their p99 in microseconds.
func p99During(t *testing.T, n *harness.Node, work func()) int64 {
	users := *barKeys / len(barPrefixes)
	random := rng.New(1)
	gets := openloop.Kind{Times: openloop.NewTimes(), Source: func() loadgen.Source {
		var request []byte
		return func() []byte {
			request = fmt.Appendf(request[:0], "GET user:%d\r\n", random.Uint64n(uint64(users)))
			return request
		}
	}}
	load, err := openloop.Connect(openloop.Options{Addr: n.Addr, Rate: 10_000, Kinds: []openloop.Kind{gets}})
	testkit.NoError(t, err)
	defer load.Close()
	var done atomic.Bool
	ended := make(chan error, 1)
	go func() { ended <- load.Run(0, done.Load) }()
	work()
	done.Store(true)
	testkit.NoError(t, <-ended)
	return gets.Times.ValueAtQuantile(99)
}
