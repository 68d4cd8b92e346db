package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate"
	"sigrun/internal/tools/shared/deployment"
)

const migrateUsage = `Usage: %[1]s [OPTION]... SOURCE TARGET          move the data while applications run
       %[1]s verify [OPTION]... SOURCE TARGET   only compare the data
       %[1]s shadow [OPTION]... SOURCE TARGET   compare the replies to real traffic; see shadow --help
       %[1]s --check FILE                       check a config file of Redis or Valkey

SOURCE and TARGET are redis://[user:password@]host[:port][/db], or rediss://... for TLS.
Each is a single server, any node of a cluster, or any member of a quorum group.
If either URL names a database, only that one is included, and a URL without one means database 0.
Passwords can also come from SIGRUN_SOURCE_PASSWORD and SIGRUN_TARGET_PASSWORD; append _FILE to name a file.
VALKEYCLI_AUTH and REDISCLI_AUTH are ignored, because they do not say which server they are for.

  --match PATTERN         include only the keys that match; may be repeated
  --sample N              compare about N random keys instead of all
  --accept NAME           continue even though NAME cannot be copied or compared; may be repeated
  --json                  print one JSON object per line
  --timeout 30s           how long a server may be silent or make no progress; a failover may take 4 times as long
  --max-pause 3s          how long writes may be paused at a time

Connecting:
  --source-sentinel NAME  SOURCE is a Sentinel, which monitors the primary NAME; likewise --target-sentinel
  --source-user NAME      the ACL user; likewise --target-user
  --source-cacert FILE    the CA certificates to trust; likewise --target-cacert

The other login and TLS options of "sigrun cli" take these prefixes too: --pass, --tls, --cert, --key,
--cacertdir, --insecure, --sni, --no-verify-hostname, --tls-ciphers and --tls-ciphersuites.
A Sentinel gets only SIGRUN_SENTINEL_PASSWORD.

To move:
  --check                 check compatibility and copy no data
  --copy-users            give the target the source's users
  --copy-settings         give the target those settings of the source that applications notice
  --no-cut-over           copy and compare, but keep the source as the primary
  --yes                   cut over without asking
  --replace               overwrite a target that has data
  --scan                  copy with SCAN and DUMP even if replication is possible
  --no-way-back           the source will not follow the target, which may grow beyond the source's maxmemory
  --drain 1m              after the cutover, close the connections of the source's clients for at most this long
  --writers-stopped       promise to stop all writers yourself before the cutover
  --source-address H:P    where the target reaches the source, if not as in the URL
  --target-address H:P    where the source reaches the target

To verify:
  --pause                 pause writes briefly to compare keys that keep changing

Exit status: 0 success, 1 the data differs, 2 failure, 3 not confirmed or not fully compared.
`

// The exit statuses of migrate. The first two are those of diff.
const (
	exitDifferent = 1
	exitTrouble   = 2
	exitUndecided = 3
)

// scriptWatch is how long the cutover may watch the source's clients, to find the scripts that they use.
const scriptWatch = 5 * time.Second

// migrateFlags is the command line of migrate.
type migrateFlags struct {
	pairFlags
	verify, yes, noCutOver bool
	configFile             string // the file to check, in place of two servers
}

// pairFlags are the options that migrate shares with its subcommands.
type pairFlags struct {
	options        migrate.Options
	source, target sideFlags
	json           bool
}

// sideFlags are the options that exist once for each server.
type sideFlags struct {
	client.Options
	peerAddr, sentinel string
}

// runMigrate moves or compares data, and returns one of the statuses in migrateUsage.
func runMigrate(name string, args []string) int {
	if len(args) > 0 && args[0] == "shadow" {
		return runShadow(name, args[1:])
	}
	var f migrateFlags
	if err := f.parse(args); err != nil {
		return reportUsage(name, fmt.Sprintf(migrateUsage, name), err, exitTrouble)
	}
	if f.configFile != "" {
		return runCheckConfig(name, []string{f.configFile})
	}

	// A closed terminal or pipe must not end the process in the middle of a cutover.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()

	f.options.Report = f.print
	f.options.ScriptWatch = scriptWatch
	f.options.StateDir = migrateStateDir()
	if !f.noCutOver {
		f.options.Confirm = f.confirm
	}
	run := migrate.Run
	if f.verify {
		run = migrate.Verify
	}
	if err := run(ctx, f.options); err != nil {
		last := migrate.Event{Step: migrate.Failed, Message: err.Error()}
		if errors.Is(err, migrate.ErrDeclined) {
			last = migrate.Event{Step: migrate.Done, Message: "The source stays in charge: " + err.Error() + "."}
		}
		f.print(last)
		return migrateStatus(err)
	}
	return 0
}

// migrateStatus returns the exit status for a failure.
func migrateStatus(err error) int {
	switch {
	case errors.Is(err, migrate.ErrDifferent):
		return exitDifferent
	case errors.Is(err, migrate.ErrBusy), errors.Is(err, migrate.ErrIncomplete), errors.Is(err, migrate.ErrDeclined):
		return exitUndecided
	}
	return exitTrouble
}

// migrateStateDir follows the XDG Base Directory Specification. It returns "" for a user without a home directory.
func migrateStateDir() string {
	base := os.Getenv("XDG_STATE_HOME")
	if base == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return ""
		}
		base = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(base, "sigrun", "migrate")
}

func (f *pairFlags) define() *flag.FlagSet {
	o := &f.options
	set := flag.NewFlagSet("", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.Func("match", "", func(pattern string) error {
		o.Selection.Match = append(o.Selection.Match, pattern)
		return nil
	})
	set.BoolVar(&f.json, "json", false, "")
	set.DurationVar(&o.Timeout, "timeout", 30*time.Second, "")
	f.source.define(set, "source")
	f.target.define(set, "target")
	return set
}

// resolve completes the options with the URLs of the source and the target.
func (f *pairFlags) resolve(urls []string) (err error) {
	o := &f.options
	if o.Source, err = f.source.side(urls[0]); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if o.Target, err = f.target.side(urls[1]); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	o.Selection.OneDB = namesDatabase(urls[0]) || namesDatabase(urls[1])
	o.Selection.SourceDB, o.Selection.TargetDB = f.source.DB, f.target.DB
	return nil
}

func (f *migrateFlags) define() *flag.FlagSet {
	o := &f.options
	set := f.pairFlags.define()
	set.IntVar(&o.Sample, "sample", 0, "")
	set.Func("accept", "", func(name string) error {
		o.Accept = append(o.Accept, name)
		return nil
	})
	set.DurationVar(&o.MaxPause, "max-pause", 3*time.Second, "")
	if f.verify {
		set.BoolVar(&o.Pause, "pause", false, "")
		return set
	}

	set.DurationVar(&o.Drain, "drain", time.Minute, "")
	set.BoolVar(&o.CheckOnly, "check", false, "")
	set.BoolVar(&o.CopyUsers, "copy-users", false, "")
	set.BoolVar(&o.CopySettings, "copy-settings", false, "")
	set.BoolVar(&f.noCutOver, "no-cut-over", false, "")
	set.BoolVar(&f.yes, "yes", false, "")
	set.BoolVar(&o.Replace, "replace", false, "")
	set.BoolVar(&o.Scan, "scan", false, "")
	set.BoolVar(&o.NoWayBack, "no-way-back", false, "")
	set.BoolVar(&o.WritersStopped, "writers-stopped", false, "")
	return set
}

func (f *migrateFlags) parse(args []string) error {
	f.verify = len(args) > 0 && args[0] == "verify"
	if f.verify {
		args = args[1:]
	}

	urls, err := client.ParseAnywhere(f.define(), args)
	if err != nil {
		return err
	}
	o := &f.options
	switch {
	case len(urls) == 1 && o.CheckOnly && !client.MayHoldPassword(urls[0]):
		f.configFile = urls[0]
		return nil
	case len(urls) != 2:
		return errors.New("expected two URLs, the source and the target")
	case o.Sample < 0 || o.Drain < 0 || o.Timeout <= 0 || o.MaxPause < time.Millisecond:
		return errors.New("--sample, --drain, --timeout and --max-pause must be positive")
	}
	return f.resolve(urls)
}

// namesDatabase reports whether a valid URL ends with the number of a database.
func namesDatabase(url string) bool {
	_, path, _ := strings.Cut(strings.Replace(url, "://", "", 1), "/")
	return path != ""
}

func (f *migrateFlags) print(e migrate.Event) {
	switch {
	case f.json:
		line, _ := json.Marshal(e) // an event holds only strings, integers and booleans
		fmt.Printf("%s\n", line)
	case e.Step == migrate.Failed:
		fmt.Fprintln(os.Stderr, e)
	default:
		fmt.Println(e)
	}
}

// confirm asks whether to cut over. It does not wait for the answer, so that the copy can keep up meanwhile.
func (f *migrateFlags) confirm() <-chan bool {
	answer := make(chan bool, 1)
	if f.yes {
		answer <- true
		return answer
	}
	if f.options.WritersStopped {
		fmt.Fprintln(os.Stderr, "Stop all writers before you answer. Any later write to the source is lost.")
	}
	fmt.Fprintf(os.Stderr, "Cut over now? Applications must then write to %s. [y/N] ", f.options.Target.Addr)
	go func() {
		line, err := bufio.NewReader(os.Stdin).ReadString('\n')
		if err != nil {
			fmt.Fprintln(os.Stderr)
		}
		line = strings.ToLower(strings.TrimSpace(line))
		answer <- line == "y" || line == "yes"
	}()
	return answer
}

func (s *sideFlags) define(set *flag.FlagSet, role string) {
	s.Passwords = client.PasswordSource{Role: role, RoleOnly: true}
	s.DefineLogin(set, role+"-")
	set.StringVar(&s.peerAddr, role+"-address", "", "")
	set.StringVar(&s.sentinel, role+"-sentinel", "", "")
}

// side returns the server at url, with these options and the password from the environment.
func (s *sideFlags) side(url string) (migrate.Side, error) {
	if s.peerAddr != "" && !isHostPort(s.peerAddr) {
		return migrate.Side{}, errors.New("the address must be host:port")
	}
	if err := s.SetURL(url); err != nil {
		return migrate.Side{}, err
	}
	if s.DB < 0 {
		return migrate.Side{}, errors.New("the number of a database cannot be negative")
	}
	e, err := s.Resolve(os.Getenv)
	if err != nil {
		return migrate.Side{}, err
	}
	e.DB = 0 // the selection has the database
	password, err := deployment.SentinelPasswords.RolePassword(os.Getenv)
	return migrate.Side{Endpoint: e, PeerAddr: s.peerAddr, Sentinel: s.sentinel, SentinelPassword: password}, err
}

// wholeServer returns the endpoint for a tool that copies all of a server's data.
func wholeServer(o client.Options) (client.Endpoint, error) {
	if o.DB != 0 {
		return client.Endpoint{}, errors.New("a URL cannot select a database: all databases are included")
	}
	return o.Resolve(os.Getenv)
}

// isHostPort refuses a URL too, because messages show the address and a URL may hold a password.
func isHostPort(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	return host != "" && port != "" && !strings.ContainsAny(address, "@/")
}
