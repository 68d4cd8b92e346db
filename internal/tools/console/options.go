package console

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/store"
)

// Usage is the help of the console. It takes the program's name.
const Usage = `Usage: %s [OPTION]... [URL]

Serves a web console for the Sigrun, Valkey or Redis at URL, which is
redis://[user:password@]host[:port], or rediss://... for TLS. The default is
127.0.0.1:6379. URL can be any cluster node, quorum group member or Sentinel.

Sign in as an ACL user of the server, or open the one-time link that the console
prints. The link uses the credentials given here or in VALKEYCLI_AUTH.

  --listen HOST:PORT     address to listen on (127.0.0.1:8379 or the next free port)
  --read-only            reject all changes
  --production           mark every page as production
  --trust-nodes          sign in to replicas and Sentinels without asking first
  --backups STORE        list, take and verify backups in this directory or s3://bucket/prefix
  --backup-name NAME     the source name for new backups, like --name of sigrun backup

Remote access:
  --host NAME            a host name that browsers use for the console; may be repeated
  --https-cert FILE      serve HTTPS with this certificate
  --https-key FILE       the certificate's private key
  --proxy ADDRESS        address or CIDR range of a TLS-terminating proxy; may be repeated
  --sso-header NAME      the header in which the proxy passes the user's identity
  --sso-users FILE       maps identities to ACL users, one IDENTITY USER PASSWORD per line

Server connection, as in sigrun cli:
  -h HOST, -p PORT, -s SOCKET, --user NAME, -a PASSWORD, --tls, --sni NAME, --insecure,
  --cacert FILE, --cacertdir DIR, --cert FILE, --key FILE, --tls-ciphers, --tls-ciphersuites
`

// Options configure a console.
type Options struct {
	Server     client.Endpoint // its credentials are those of the printed link
	Listen     string          // host:port; "" for a port of loopback
	ReadOnly   bool
	Production bool
	TrustNodes bool // nodes that announce themselves get passwords without a confirmation

	Backups    store.Store // nil without --backups
	BackupName string      // see backup.Job.Name

	Hosts             []string // besides the names of loopback
	CertFile, KeyFile string
	Proxies           []netip.Prefix
	SSOHeader         string
	SSOUsers          map[string]Credentials // by identity

	Clock clock.Clock // ends sessions; nil means clock.Real
}

// Credentials are those of an ACL user.
type Credentials struct{ User, Password string }

// Parse reads a command line, and the files that it names. It returns flag.ErrHelp for --help.
func Parse(args []string, getenv func(string) string) (Options, error) {
	var o Options
	var server client.Flags
	if len(args) == 1 && args[0] == "-h" {
		return o, flag.ErrHelp
	}
	var backups string
	own := o.flags(&backups)
	for len(args) > 0 {
		used, err := server.Parse(args)
		switch {
		case used > 0:
		case strings.HasPrefix(args[0], "-"):
			used, err = parseOne(own, args)
		default:
			used, err = 1, parseAddress(&server, args[0])
		}
		if err != nil {
			return o, err
		}
		args = args[used:]
	}
	server.Password = cmp.Or(server.Password, getenv("VALKEYCLI_AUTH"), getenv("REDISCLI_AUTH"))
	var err error
	if o.Server, err = server.Endpoint(); err != nil {
		return o, err
	}
	o.Server.User = server.User // also without a password
	if o.Backups, err = openBackups(backups); err != nil {
		return o, fmt.Errorf("--backups: %w", err)
	}
	return o, o.validate()
}

// openBackups returns the store at a location, or nil for "".
func openBackups(location string) (store.Store, error) {
	if location == "" {
		return nil, nil
	}
	s, err := store.New(location, store.S3Options{Timeout: backupTimeout})
	if folder, ok := s.(store.Folder); ok {
		folder.Path, err = filepath.Abs(folder.Path) // the commands that the page shows must work in any directory
		return folder, err
	}
	return s, err
}

// parseAddress takes a URL, or a host with an optional port. It is stricter than the cli's -u, which would take a part
// of a password for the host.
func parseAddress(server *client.Flags, text string) error {
	if _, err := strconv.Atoi(text); err == nil {
		return fmt.Errorf("expected a URL or a host; for a port, write -p %s", text)
	}
	if !strings.Contains(text, "://") {
		text = "redis://" + text
	}
	if _, err := client.ParseURL(text); err != nil {
		return err
	}
	if strings.Count(text, "@") > 1 {
		return errors.New("an @ in a password must be percent-encoded, as %40")
	}
	_, err := server.Parse([]string{"-u", text})
	return err
}

// flags leaves the location of backups as text, because the error of a flag.Func would quote a misplaced password.
func (o *Options) flags(backups *string) *flag.FlagSet {
	set := flag.NewFlagSet("", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.StringVar(&o.Listen, "listen", "", "")
	set.BoolVar(&o.ReadOnly, "read-only", false, "")
	set.BoolVar(&o.Production, "production", false, "")
	set.BoolVar(&o.TrustNodes, "trust-nodes", false, "")
	set.StringVar(&o.CertFile, "https-cert", "", "")
	set.StringVar(&o.KeyFile, "https-key", "", "")
	set.StringVar(&o.SSOHeader, "sso-header", "", "")
	set.StringVar(&o.BackupName, "backup-name", "", "")
	set.StringVar(backups, "backups", "", "")
	set.Func("sso-users", "", o.readSSOUsers)
	set.Func("proxy", "", o.addProxy)
	set.Func("host", "", func(name string) error {
		o.Hosts = append(o.Hosts, hostOf(name))
		return nil
	})
	return set
}

// parseOne parses the option at the start of args, and returns how many words it has.
func parseOne(set *flag.FlagSet, args []string) (used int, err error) {
	used = 1
	if f := set.Lookup(strings.TrimLeft(args[0], "-")); f != nil {
		if _, isSwitch := f.Value.(interface{ IsBoolFlag() bool }); !isSwitch {
			used = min(2, len(args))
		}
	}
	return used, set.Parse(args[:used])
}

func (o *Options) addProxy(text string) error {
	if addr, err := netip.ParseAddr(text); err == nil {
		text = fmt.Sprintf("%s/%d", addr, addr.BitLen())
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return errors.New("expected an IP address or a CIDR range")
	}
	o.Proxies = append(o.Proxies, prefix)
	return nil
}

func (o *Options) readSSOUsers(path string) error {
	text, err := vfs.ReadFile(vfs.OS(""), path)
	if err != nil {
		return err
	}
	o.SSOUsers = map[string]Credentials{}
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		words, ok := config.SplitWords(line)
		if !ok || len(words) != 3 || words[0] == "" || words[1] == "" {
			return fmt.Errorf("line %d is not IDENTITY USER PASSWORD", i+1)
		}
		o.SSOUsers[words[0]] = Credentials{words[1], words[2]}
	}
	return nil
}

func (o *Options) validate() error {
	host, _, err := net.SplitHostPort(cmp.Or(o.Listen, "localhost:0"))
	usesSSO := o.SSOHeader != "" || o.SSOUsers != nil
	switch {
	case err != nil:
		return errors.New("--listen expects HOST:PORT")
	case (o.CertFile == "") != (o.KeyFile == ""):
		return errors.New("--https-cert and --https-key must be used together")
	case o.BackupName != "" && o.Backups == nil:
		return errors.New("--backup-name requires --backups")
	case o.Backups != nil && o.Server.Unix:
		return errors.New("--backups requires a TCP connection to the server")
	case usesSSO && (o.SSOHeader == "" || o.SSOUsers == nil || o.Proxies == nil):
		return errors.New("single sign-on needs --sso-header, --sso-users and --proxy")
	case !isLoopback(host) && o.CertFile == "" && o.Proxies == nil:
		return errors.New("passwords would cross the network in plain text; " +
			"use --https-cert and --https-key, or --proxy if a proxy terminates TLS")
	}
	return nil
}
