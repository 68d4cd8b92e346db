package cmdline

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
)

// Server is the options that say where a server is, and how to log in. They have the names of valkey-cli's, but refuse
// mistakes that it lets pass. docs/tools/connecting.md has the rules.
type Server struct {
	client.Flags
	Passwords client.PasswordSource // set it before defining the options

	NamesDatabase bool // the URL ends with the number of a database

	sentinel      string
	hasHostOrPort bool
	urls          int    // calls of AddURL
	urlErr        error  // kept for Endpoint, so that an operand and an option fail alike
	prefix        string // of the login options that the help shows
}

// DefineAddress adds -h, -p, -s, and -u with the long name url.
func (s *Server) DefineAddress(cmd *cobra.Command, url string) {
	set := cmd.Flags()
	set.FuncP(url, "u", "the server's `URL`: [redis://][[user:]password@]host[:port], or rediss://... for TLS",
		func(text string) error {
			s.AddURL(text)
			return nil
		})
	hostOrPort := func(option string) func(string) error {
		return func(value string) error {
			s.hasHostOrPort = true
			_, err := s.Parse([]string{option, value})
			return err
		}
	}
	set.FuncP("hostname", "h", "the server's `HOST`, instead of a URL (default: this machine)", hostOrPort("-h"))
	set.FuncP("port", "p", "the server's `PORT` (default 6379)", hostOrPort("-p"))
	set.StringVarP(&s.Socket, "socket", "s", "", "connect to the Unix socket at this `PATH`")
}

// DefineLogin adds the options for the user, the password and TLS. With the prefix "" and a role, they can also be
// written with that role before their names, as for a command with two servers.
func (s *Server) DefineLogin(cmd *cobra.Command, prefix string) {
	set, role := cmd.Flags(), s.Passwords.Role
	s.prefix = prefix
	first := len(flagsOf(cmd))
	set.StringVar(&s.User, prefix+"user", "", "log in as the ACL user `NAME`")
	shorthand := map[string]string{"": "a"}[prefix]
	set.StringVarP(&s.Password, prefix+"pass", shorthand, "", "the `PASSWORD`; a variable is safer, see below")
	set.BoolVar(&s.TLS, prefix+"tls", false, "use TLS")
	set.StringVar(&s.Certs.CAFile, prefix+"cacert", "", "trust the CA certificates in this `FILE`, not the system's")
	set.StringVar(&s.Certs.CertFile, prefix+"cert", "", "the client's certificate `FILE`")
	set.StringVar(&s.Certs.KeyFile, prefix+"key", "", "the `FILE` with that certificate's private key")
	firstRare := len(flagsOf(cmd))
	set.StringVar(&s.Certs.CADir, prefix+"cacertdir", "", "a `DIR` of CA certificates")
	set.BoolVar(&s.Certs.Insecure, prefix+"insecure", false, "trust any certificate")
	set.StringVar(&s.Certs.ServerName, prefix+"sni", "", "the server `NAME` to send and to expect")
	set.BoolVar(&s.AnyName, prefix+"no-verify-hostname", false, "accept a trusted certificate for any name")
	set.StringVar(&s.Certs.Ciphers, prefix+"tls-ciphers", "", "the `LIST` of ciphers for TLS 1.2")
	set.StringVar(&s.Certs.Ciphersuites, prefix+"tls-ciphersuites", "", "the `LIST` of cipher suites for TLS 1.3")
	set.BoolVar(&s.Multipath, prefix+"mptcp", false, "use Multipath TCP")
	for i, f := range flagsOf(cmd)[first:] {
		if first+i >= firstRare {
			f.Annotations = map[string][]string{rareKey: {}}
		}
		if prefix == "" && role != "" {
			alias := *f
			alias.Name, alias.Shorthand, alias.Hidden, alias.Annotations = role+"-"+f.Name, "", true, nil
			set.AddFlag(&alias)
		}
	}
	if prefix == "" {
		set.Bool("no-auth-warning", false, "") // ignored; scripts pass it along with -a
		set.Lookup("no-auth-warning").Hidden = true
	}
	describePasswords(cmd, s.Passwords)
}

func describePasswords(cmd *cobra.Command, from client.PasswordSource) {
	meaning := "the password"
	if from.Role != "" {
		name := "SIGRUN_" + strings.ToUpper(from.Role) + "_PASSWORD"
		Variable(cmd, name+"[_FILE]", "the "+from.Role+"'s password, or a file that has it")
		meaning = "the password, without " + name
	}
	if !from.RoleOnly {
		Variable(cmd, "VALKEYCLI_AUTH, REDISCLI_AUTH", meaning)
	}
}

// DefineSentinel adds the option that makes the address a Sentinel's. It has the prefix of an earlier DefineLogin.
func (s *Server) DefineSentinel(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.sentinel, s.prefix+"sentinel", "",
		"the address is a Sentinel's; use the primary that it monitors as `NAME`")
	describePasswords(cmd, deployment.SentinelPasswords)
}

// AddURL names the server by a URL, such as an operand.
func (s *Server) AddURL(text string) {
	s.urls++
	s.urlErr = cmp.Or(s.urlErr, s.SetURL(text))
	_, path, _ := strings.Cut(strings.Replace(text, "://", "", 1), "/")
	s.NamesDatabase = path != ""
}

// addresses counts the ways in which the command line has named a server.
func (s *Server) addresses() int {
	count := s.urls
	if s.hasHostOrPort {
		count++
	}
	if s.Socket != "" {
		count++
	}
	return count
}

// HasAddress reports whether the command line has named a server.
func (s *Server) HasAddress() bool { return s.addresses() > 0 }

// Endpoint returns the server that the options and the environment describe, or an error of Usage. Each call reads the
// files with the password and the certificates anew. It is safe for concurrent use.
func (s *Server) Endpoint(env *Env) (client.Endpoint, error) {
	e, err := s.resolve(env)
	if err != nil && s.Passwords.Role != "" {
		err = fmt.Errorf("%s: %w", s.Passwords.Role, err)
	}
	if err != nil {
		return e, Usage("%w", err)
	}
	return e, nil
}

func (s *Server) resolve(env *Env) (e client.Endpoint, err error) {
	switch {
	case s.addresses() > 1:
		return e, errors.New("give only one address: a URL, or -h and -p, or -s")
	case s.DB < 0:
		return e, errors.New("the number of a database cannot be negative")
	}
	if err := cmp.Or(s.urlErr, s.CheckTLS(s.prefix)); err != nil {
		return e, err
	}
	if e, err = s.Flags.Endpoint(); err != nil {
		return e, err
	}
	e.PasswordHint = s.Passwords.Hint()
	if s.Password == "" {
		e.PasswordFile = s.Passwords.File(env.Getenv)
	}
	e.User, e.Password, err = s.Passwords.Complete(s.User, s.Password, env.Getenv)
	return e, err
}

// Seed is like Endpoint, for all servers behind the address. Its DB is that of the URL.
func (s *Server) Seed(env *Env, timeout time.Duration) (deployment.Seed, error) {
	e, err := s.Endpoint(env)
	if err != nil {
		return deployment.Seed{}, err
	}
	password, err := deployment.SentinelPasswords.RolePassword(env.Getenv)
	return deployment.Seed{
		Endpoint: e, Timeout: timeout,
		Sentinel: s.sentinel, SentinelPassword: password, SentinelOption: "--" + s.prefix + "sentinel",
	}, err
}

// IsHostPort refuses a URL too, because messages show the address and a URL may hold a password.
func IsHostPort(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	return host != "" && port != "" && !strings.ContainsAny(address, "@/")
}
