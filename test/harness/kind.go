package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// Host is where servers and proxies listen, unless a Kind says otherwise.
const Host = "127.0.0.1"

// Kind says how to start a server. Settings are lines as in a config file, such as "appendonly yes". Later ones win:
// first come the defaults of the harness, then those of the Kind, then those of the call that starts the server.
type Kind struct {
	Name string
	// Command returns the binary, and the words that come before the config file and the options.
	Command  func(t testing.TB) []string
	Settings []string
	// Untuned leaves out the defaults that suit tests. A benchmark wants the server's own.
	Untuned bool

	// The other fields are optional.
	Host      string                // where it listens
	Login     []string              // the arguments of AUTH, for each connection of the Node
	Env       []string              // added to its environment
	Launch    func(*exec.Cmd) error // takes the place of Cmd.Start
	WaitLimit time.Duration         // how long to wait for a reply or a condition; the default is a minute
}

// The kinds of server. All but Sigrun skip the test unless SIGRUN_TESTS=all.
var (
	Sigrun   = Kind{Name: "Sigrun", Command: sigrunCommand}
	Valkey   = Kind{Name: "Valkey", Command: valkeyCommand}
	Valkey90 = Kind{Name: "Valkey9.0", Command: valkey90Command}
	Redis70  = redis("7.0")
	Redis82  = redis("8.2")
	Redis88  = redis("8.8")
	// ValkeyWithModules has the JSON, search, time series and Bloom modules of Redis Stack.
	ValkeyWithModules = Kind{Name: "Valkey with modules", Command: modulesCommand}
)

func sigrunCommand(t testing.TB) []string { return []string{testkit.SigrunBinary(t), "server"} }
func valkeyCommand(t testing.TB) []string { return []string{testkit.PeerBinary(t)} }

func valkey90Command(t testing.TB) []string { return []string{testkit.Valkey90Binary(t)} }

func modulesCommand(t testing.TB) []string { return []string{testkit.ModulePeerBinary(t)} }

func redis(series string) Kind {
	command := func(t testing.TB) []string { return []string{testkit.RedisBinary(t, series)} }
	return Kind{Name: "Redis" + series, Command: command}
}

// OrSigrun returns k if the run has real peers (see [testkit.All]), and otherwise Sigrun with the same settings. It
// suits a member whose kind adds to a test, but is not its point.
//
// A test that starts the server gets the attribute "peer", which says which of the two it was. `go test -v` prints the
// attribute, and make counts it in its last lines.
func (k Kind) OrSigrun() Kind {
	chosen, description := k, k.Name
	if !testkit.All() {
		chosen, description = Sigrun.With(k.Settings...), "Sigrun in place of "+k.Name
	}
	command := chosen.Command
	chosen.Command = func(t testing.TB) []string {
		t.Attr("peer", description)
		return command(t)
	}
	return chosen
}

// IsSigrun reports whether k derives from [Sigrun].
func (k Kind) IsSigrun() bool { return k.Name == Sigrun.Name }

// IsRedis reports whether k derives from one of the releases of Redis.
func (k Kind) IsRedis() bool { return strings.HasPrefix(k.Name, "Redis") }

// Need skips the test at once, before it has started anything, if it cannot have one of the kinds.
func Need(t testing.TB, kinds ...Kind) {
	t.Helper()
	for _, k := range kinds {
		k.Command(t)
	}
}

// String returns the name.
func (k Kind) String() string { return k.Name }

// With returns k with more settings.
func (k Kind) With(settings ...string) Kind {
	k.Settings = slices.Concat(k.Settings, settings)
	return k
}

// withDefaults returns k with settings that its own override. An untuned kind does not take them.
func (k Kind) withDefaults(settings ...string) Kind {
	if !k.Untuned {
		k.Settings = slices.Concat(settings, k.Settings)
	}
	return k
}

// Start starts a server on a free port and in a new folder. It has no save points, and allows DEBUG.
func (k Kind) Start(t testing.TB, settings ...string) *Node {
	t.Helper()
	return k.start(t, testkit.Program{}, "", settings)
}

// StartWithFile is Start with a config file that holds text. Settings override the file.
func (k Kind) StartWithFile(t testing.TB, text string, settings ...string) *Node {
	t.Helper()
	path := filepath.Join(t.TempDir(), "test.conf")
	testkit.NoError(t, os.WriteFile(path, []byte(text+"\n"), 0o600))
	return k.start(t, testkit.Program{}, path, settings)
}

// start completes program with what k says.
func (k Kind) start(t testing.TB, program testkit.Program, configFile string, settings []string) *Node {
	t.Helper()
	if k.IsSigrun() {
		// A test's light load would never wake a second event loop.
		k = k.withDefaults("io-threads-always-active yes")
	}
	args := Options(t, slices.Concat(k.Settings, settings)...)
	if configFile != "" {
		args = slices.Insert(args, 0, configFile)
	}

	program.Name, program.Command, program.Host = k.Name, k.Command(t), k.Host
	program.Env, program.Launch = k.Env, k.Launch
	process := program.Start(t, args...)
	t.Cleanup(func() { // a killed server has no exit code that would tell
		if _, report, found := strings.Cut(process.Log(), "WARNING: DATA RACE"); found {
			t.Errorf("a data race in the server on port %d:%.8000s", process.Port, report)
		}
	})

	n := Attach(t, process.Addr)
	n.Kind, n.Process, n.ConfigFile, n.args = k, process, configFile, args
	return n
}

// Options turns lines of a config file into options of the command line.
func Options(t testing.TB, settings ...string) []string {
	t.Helper()
	var args []string
	for _, line := range settings {
		words, err := testkit.SplitArgs("--" + line)
		testkit.NoError(t, err)
		args = append(args, words...)
	}
	return args
}

// WithSlowSyncs returns k under the program strace, which delays each sync by 5 ms and stops no other system call.
func (k Kind) WithSlowSyncs(strace string) Kind {
	options := strings.Fields("-D -f -qq --seccomp-bpf -e trace=fdatasync -e inject=fdatasync:delay_exit=5000")
	command := k.Command
	k.Command = func(tb testing.TB) []string {
		return slices.Concat([]string{strace, "-o", os.DevNull}, options, command(tb))
	}
	return k
}

// TLSFiles are the paths of a certificate, of its key, and of the authority that has signed it.
type TLSFiles struct {
	CA, Cert, Key string
	Authority     *testkit.Authority
}

// NewTLSFiles makes a new authority and a certificate for Host, which suits servers and clients alike.
func NewTLSFiles(t testing.TB) TLSFiles {
	t.Helper()
	return IssueTLSFiles(t, testkit.NewAuthority(t, testkit.Cert{Name: "authority"}))
}

// IssueTLSFiles has an authority sign a certificate for the DNS names, or without any for Host.
func IssueTLSFiles(t testing.TB, authority *testkit.Authority, hosts ...string) TLSFiles {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		testkit.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	cert, key := authority.Issue(testkit.Cert{Name: "localhost", Hosts: hosts})
	return TLSFiles{
		CA:        write("ca", authority.PEM),
		Cert:      write("cert", cert),
		Key:       write("key", key),
		Authority: authority,
	}
}

// Settings returns the config lines that name the files.
func (f TLSFiles) Settings() []string {
	return []string{
		"tls-ca-cert-file " + testkit.Quote(f.CA),
		"tls-cert-file " + testkit.Quote(f.Cert),
		"tls-key-file " + testkit.Quote(f.Key),
	}
}
