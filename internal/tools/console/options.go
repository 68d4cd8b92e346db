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

	"sigrun/internal/base/clock"
	"sigrun/internal/base/textfile"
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
prints. The link uses the credentials that you give the console.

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

Connecting:
` + client.AddressUsage + client.LoginUsage

// Options configure a console.
type Options struct {
	Server     client.Endpoint // the one-time link signs in with these credentials
	Listen     string          // host:port; "" for a port of loopback
	ReadOnly   bool
	Production bool
	TrustNodes bool // nodes that announce themselves get passwords without a confirmation

	Backups    store.Store // nil without --backups
	BackupName string      // see backup.Job.Name

	Hosts             []string // allowed host names, in addition to loopback
	CertFile, KeyFile string
	Proxies           []netip.Prefix
	SSOHeader         string
	SSOUsers          map[string]Credentials // SSO identity → ACL credentials

	Clock clock.Clock // for session expiry; nil means clock.Real
}

// Credentials are those of an ACL user.
type Credentials struct{ User, Password string }

// Parse reads a command line, and the files that it names. It returns flag.ErrHelp for --help.
func Parse(args []string, getenv func(string) string) (Options, error) {
	var o Options
	var server client.Options
	var backups string
	set := o.flags(&backups)
	server.Define(set)
	urls, err := client.ParseAnywhere(set, args)
	switch {
	case len(urls) > 1:
		err = errors.New("expected only one URL")
	case len(urls) == 1:
		err = server.SetURL(urls[0])
	}
	if err != nil {
		return o, err
	}
	if o.Server, err = server.Resolve(getenv); err != nil {
		return o, err
	}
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
	lines, err := textfile.Lines(text)
	if err != nil {
		return err
	}
	o.SSOUsers = map[string]Credentials{}
	for i, line := range lines {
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
