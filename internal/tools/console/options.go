package console

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/spf13/cobra"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/textfile"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/shared/cmdline"
)

// Options configure a console.
type Options struct {
	Server     client.Endpoint // the one-time link signs in with these credentials
	Listen     string          // host:port; "" for a port of loopback
	ReadOnly   bool
	Production bool
	TrustNodes bool // nodes that announce themselves get passwords without a confirmation

	Backups    *backup.Store // nil without --backups
	BackupName string        // see backup.Job.Name

	Hosts             []string // allowed host names, in addition to loopback
	CertFile, KeyFile string
	Proxies           []netip.Prefix
	SSOHeader         string
	SSOUsers          map[string]Credentials // SSO identity → ACL credentials

	Clock clock.Clock // for session expiry; nil means clock.Real
}

// Credentials are those of an ACL user.
type Credentials struct{ User, Password string }

// Define adds the options to a command. Once they are parsed, resolve completes o with the operands and the files that
// they name.
func (o *Options) Define(cmd *cobra.Command, env *cmdline.Env) (resolve func(urls []string) error) {
	set := cmd.Flags()
	set.StringVar(&o.Listen, "listen", "", "listen on `HOST:PORT` (default: 127.0.0.1:8379 or the next free port)")
	set.BoolVar(&o.ReadOnly, "read-only", false, "reject all changes")
	set.BoolVar(&o.Production, "production", false, "mark every page as production")
	set.BoolVar(&o.TrustNodes, "trust-nodes", false, "sign in to replicas and Sentinels without asking first")
	backups := set.String("backups", "", "list, take and verify backups in `STORE`, a directory or s3://bucket/prefix")
	set.StringVar(&o.BackupName, "backup-name", "", "the source's `NAME` in new backups, like --name of sigrun backup")

	cmdline.Section(cmd, "Remote access")
	set.StringArrayVar(&o.Hosts, "host", nil, "a host `NAME` that browsers use for the console; may be repeated")
	set.StringVar(&o.CertFile, "https-cert", "", "serve HTTPS with the certificate in this `FILE`")
	set.StringVar(&o.KeyFile, "https-key", "", "the `FILE` with that certificate's private key")
	set.Func("proxy", "the `ADDRESS` or CIDR range of a TLS-terminating proxy; may be repeated", o.addProxy)
	set.StringVar(&o.SSOHeader, "sso-header", "", "the `HEADER` in which the proxy passes the user's identity")
	set.Func("sso-users", "a `FILE` that maps identities to ACL users, as IDENTITY USER PASSWORD", o.readSSOUsers)

	var server cmdline.Server
	cmdline.Section(cmd, "Connecting")
	server.DefineAddress(cmd, "url")
	server.DefineLogin(cmd, "")
	return func(urls []string) (err error) {
		for _, url := range urls {
			server.AddURL(url)
		}
		for i, name := range o.Hosts {
			o.Hosts[i] = hostOf(name)
		}
		if *backups != "" {
			if o.Backups, err = backup.OpenStore(*backups); err != nil {
				return fmt.Errorf("--backups: %w", err)
			}
		}
		o.Server, err = server.Endpoint(env)
		return cmp.Or(err, o.validate())
	}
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
