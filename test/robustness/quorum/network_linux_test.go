package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// insideMark is set for a test process that has a network namespace to itself.
const insideMark = "SIGRUN_IN_NAMESPACE"

// errNoNamespace says why this process has no network namespace to itself. It is nil if it has one.
var errNoNamespace error

// enterNamespace runs the test binary again in a new network namespace, and exits. It returns if this is that second
// process, or if there can be none. All links vanish with the processes, however those end.
func enterNamespace() error {
	if os.Getenv(insideMark) != "" {
		return run("ip", "link", "set", "lo", "up")
	}
	if err := run("unshare", "--net", "nsenter", "ip", "link", "add", "type", "veth"); err != nil {
		return err
	}
	runtime.LockOSThread() // the child dies with this thread
	again := exec.Command(os.Args[0], os.Args[1:]...)
	again.Env = append(os.Environ(), insideMark+"=1")
	again.Stdout, again.Stderr = os.Stdout, os.Stderr
	// The mounts are private too. A container that starts meanwhile would otherwise keep a copy of them, and its file
	// systems would outlive a power cut and write over their successors.
	again.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	err := again.Run()
	if _, ran := errors.AsType[*exec.ExitError](err); err == nil || ran {
		os.Exit(again.ProcessState.ExitCode())
	}
	return err
}

func needNamespaces(t testing.TB) {
	t.Helper()
	testkit.Long(t, "it needs network namespaces")
	if errNoNamespace != nil {
		testkit.NotRun(t, fmt.Errorf("no network namespaces: %w", errNoNamespace))
	}
}

func run(words ...string) error {
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", words, err, out)
	}
	return nil
}

// machine is a network namespace. The zero value is the test's own.
type machine struct {
	host    string // the address at which the test reaches it
	roaming string // the address at which the other machines reach it, which may move
	mac     string
	port    string             // the bridge port, in the test's network namespace
	enter   []string           // a command that runs another one there
	names   *testkit.DNSServer // the DNS server for this namespace
}

// ip runs the lines of text as commands of ip.
func (m machine) ip(t testing.TB, format string, args ...any) {
	t.Helper()
	words, text := slices.Concat(m.enter, []string{"ip", "-batch", "-"}), fmt.Sprintf(format, args...)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdin = strings.NewReader(text + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", text, err, out)
	}
}

// subnets counts the networks of this process, so that tests can run in parallel.
var subnets atomic.Uint32

// newMachines returns namespaces on a new bridge, to which the test has access.
func newMachines(t testing.TB, count int) (machines []machine) {
	t.Helper()
	needNamespaces(t)
	var here machine
	n := subnets.Add(1)
	subnet := fmt.Sprintf("10.%d.%d.", n/256, n%256)
	// Without an address of its own, a bridge changes it with its ports.
	here.ip(t, "link add name switch%d address 02:00:00:00:01:00 up type bridge", n)
	here.ip(t, "address add %s100/24 dev switch%d", subnet, n)
	for i := 1; i <= count; i++ {
		pid := holdNamespace(t)
		m := machine{
			host: subnet + strconv.Itoa(i), roaming: subnet + strconv.Itoa(10+i),
			mac: fmt.Sprintf("02:00:00:00:00:%02x", i), port: fmt.Sprintf("port%d-%d", n, i),
			enter: []string{"nsenter", "--net", "--target", pid},
		}
		here.ip(t, "link add name %s master switch%d up type veth peer name eth netns %s", m.port, n, pid)
		m.ip(t, "address add %s/24 dev eth\nlink set eth address %s up\nlink set lo up", m.host, m.mac)
		m.ip(t, "address add %s/32 dev eth", m.roaming)
		// The test's packets are small enough to pass narrow, and whatever address resolv.conf names is local.
		m.ip(t, "route add %s100 dev eth mtu 1200 advmss 1160\nroute add local default dev lo", subnet)
		inNamespace(t, pid, func() { m.names = testkit.StartDNSServer(t, ":53") })
		machines = append(machines, m)
	}
	return machines
}

// inNamespace calls f in the network namespace of a process. The sockets that f opens stay there.
func inNamespace(t testing.TB, pid string, f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	testkit.NoError(t, err)
	defer original.Close()
	there, err := os.Open("/proc/" + pid + "/ns/net")
	testkit.NoError(t, err)
	defer there.Close()

	testkit.NoError(t, unix.Setns(int(there.Fd()), unix.CLONE_NEWNET))
	defer func() { testkit.NoError(t, unix.Setns(int(original.Fd()), unix.CLONE_NEWNET)) }()
	f()
}

// holdNamespace starts a process that keeps a new namespace alive until the test ends, and returns its ID.
func holdNamespace(t testing.TB) (pid string) {
	holder := exec.Command("cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	input, err := holder.StdinPipe()
	testkit.NoError(t, err)
	testkit.NoError(t, holder.Start())
	t.Cleanup(func() {
		_ = input.Close()
		_ = holder.Wait() // the exit code is irrelevant
	})
	return strconv.Itoa(holder.Process.Pid)
}

// drop makes the packets from m to other machines vanish, by sending them to a hardware address that nobody has. The
// test still reaches all.
func (m machine) drop(t testing.TB, to ...machine) { m.sendTo(t, to, "02:00:00:00:00:00") }

// deliver ends drop.
func (m machine) deliver(t testing.TB, to ...machine) { m.sendTo(t, to, "") }

// sendTo takes each machine's own hardware address if wrongMAC is empty.
func (m machine) sendTo(t testing.TB, machines []machine, wrongMAC string) {
	const line = "neighbour replace %s dev eth lladdr %s\n"
	var lines strings.Builder
	for _, to := range machines {
		mac := cmp.Or(wrongMAC, to.mac)
		fmt.Fprintf(&lines, line+line, to.host, mac, to.roaming, mac)
	}
	m.ip(t, "%s", &lines)
}

// moveTo gives m another roaming address. The others find it after deliver.
func (m *machine) moveTo(t testing.TB, roaming string) {
	m.ip(t, "address delete %s/32 dev eth\naddress add %s/32 dev eth", m.roaming, roaming)
	m.roaming = roaming
}

// narrow makes the packets above 1,400 bytes vanish that m sends, or else those that it should receive. A token bucket
// drops whatever is larger than the bucket.
func (m machine) narrow(t testing.TB, outgoing bool) {
	m.setQueue(t, outgoing, "tbf rate 100mbit burst 1400 limit 10mb")
}

// widen ends narrow.
func (m machine) widen(t testing.TB) {
	m.setQueue(t, true, "pfifo")
	m.setQueue(t, false, "pfifo")
}

func (m machine) setQueue(t testing.TB, outgoing bool, discipline string) {
	enter, device := m.enter, "eth"
	if !outgoing {
		enter, device = nil, m.port
	}
	command := strings.Fields("tc qdisc replace dev " + device + " root " + discipline)
	testkit.NoError(t, run(slices.Concat(enter, command)...))
}
