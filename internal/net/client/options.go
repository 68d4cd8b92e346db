package client

import (
	"cmp"
	"errors"
	"flag"
	"strings"
)

// AddressUsage is the help for the options that name a server.
const AddressUsage = `  -h HOST, -p PORT         the server; this machine and 6379 by default
  -s PATH                  connect to a Unix socket
  -u URL                   redis://[[user:]password@]host[:port], or rediss://... for TLS
`

// LoginUsage is the help for the user, the password and TLS.
const LoginUsage = `  --user NAME              the ACL user to log in as
  -a, --pass PASSWORD      the password; VALKEYCLI_AUTH or REDISCLI_AUTH is safer
  --tls                    use TLS
  --cacert FILE            the CA certificates to trust; the system's by default
  --cacertdir DIR          a directory of CA certificates
  --insecure               trust any certificate
  --cert FILE, --key FILE  the client's certificate and key
  --sni NAME               the server name to send, and to expect in the certificate
  --no-verify-hostname     accept a trusted certificate for any name
  --tls-ciphers LIST       the ciphers for TLS 1.2, in OpenSSL's notation
  --tls-ciphersuites LIST  the cipher suites for TLS 1.3
`

// Options are [Flags] for the tools that Valkey lacks. These use package flag, and refuse mistakes that valkey-cli lets
// pass. docs/tools/connecting.md has the rules.
type Options struct {
	Flags
	Passwords PasswordSource

	hasHostOrPort bool   // from -h or -p
	urls          int    // number of SetURL calls
	prefix        string // option prefix passed to the latest DefineLogin
	urlErr        error  // kept for Resolve, because package flag would quote the URL with its password
}

// Define adds the options of AddressUsage and LoginUsage to set.
func (o *Options) Define(set *flag.FlagSet) {
	set.Func("h", "", func(host string) error {
		o.hasHostOrPort = true
		o.Host = host
		return nil
	})
	set.Func("p", "", func(port string) error {
		o.hasHostOrPort = true
		return o.setPort(port)
	})
	set.StringVar(&o.Socket, "s", "", "")
	o.DefineURL(set, "u")
	o.DefineLogin(set, "")
}

// SetURL sets the server from a URL, as [Flags.SetURL] does. Resolve fails if the server has also been named in another
// way.
func (o *Options) SetURL(text string) error {
	o.urls++
	return o.Flags.SetURL(text)
}

// addresses counts the ways in which the command line has named a server.
func (o *Options) addresses() int {
	count := o.urls
	if o.hasHostOrPort {
		count++
	}
	if o.Socket != "" {
		count++
	}
	return count
}

// DefineURL adds an option that calls SetURL.
func (o *Options) DefineURL(set *flag.FlagSet, name string) {
	set.Func(name, "", func(text string) error {
		o.urlErr = cmp.Or(o.urlErr, o.SetURL(text))
		return nil
	})
}

// DefineLogin adds the options of LoginUsage to set. The prefix, such as "source-", may be empty.
func (o *Options) DefineLogin(set *flag.FlagSet, prefix string) {
	o.prefix = prefix
	for name, value := range o.switches() {
		set.BoolVar(value, prefix+strings.TrimLeft(name, "-"), false, "")
	}
	for name, value := range o.loginTexts() {
		set.StringVar(value, prefix+strings.TrimLeft(name, "-"), "", "")
	}
	if prefix == "" {
		set.Bool("no-auth-warning", false, "") // ignored; scripts pass this flag along with -a
		set.StringVar(&o.Password, "a", "", "")
	}
}

// HasAddress reports whether any option has named a server.
func (o *Options) HasAddress() bool {
	return o.Host != "" || o.Port != "" || o.Socket != "" || o.urlErr != nil
}

// Resolve returns the server that the options and the environment describe. It reads the files that they name.
func (o *Options) Resolve(getenv func(string) string) (Endpoint, error) {
	switch {
	case o.urlErr != nil:
		return Endpoint{}, o.urlErr
	case o.addresses() > 1:
		return Endpoint{}, errors.New("give only one address: a URL, or -h and -p, or -s")
	}
	if err := o.CheckTLS(o.prefix); err != nil {
		return Endpoint{}, err
	}
	e, err := o.Endpoint()
	if err != nil {
		return Endpoint{}, err
	}
	e.PasswordHint = o.Passwords.Hint()
	if o.Password == "" {
		e.PasswordFile = o.Passwords.File(getenv)
	}
	e.User, e.Password, err = o.Passwords.Complete(o.User, o.Password, getenv)
	return e, err
}

// ParseAnywhere parses args like set.Parse, but also accepts options after operands. Its errors never quote a URL,
// which may contain a password.
func ParseAnywhere(set *flag.FlagSet, args []string) (operands []string, err error) {
	if len(args) == 1 && args[0] == "-h" { // on its own, -h means help; otherwise it sets the host
		return nil, flag.ErrHelp
	}
	for len(args) > 0 {
		if err := set.Parse(args); err != nil {
			if MayHoldPassword(err.Error()) {
				return nil, errors.New("an option before a URL is missing its value")
			}
			return nil, err
		}
		args = set.Args()
		if len(args) > 0 {
			operands = append(operands, args[0])
			args = args[1:]
		}
	}
	return operands, nil
}

// MayHoldPassword reports whether text may contain a URL, and so must not be shown.
func MayHoldPassword(text string) bool {
	return strings.Contains(text, "@") || strings.Contains(text, "://")
}
