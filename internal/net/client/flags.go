package client

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/vfs"
)

const (
	defaultHost = "127.0.0.1"
	defaultPort = "6379"
)

// Flags are the connection options of all tools: those that valkey-cli and valkey-benchmark have in common.
// The zero value means 127.0.0.1:6379.
type Flags struct {
	Host, Port, Socket string
	User, Password     string
	DB                 int // each tool has its own name for this option
	TLS, Multipath     bool
	AnyName            bool // accept a trusted certificate whatever name it has
	Certs              tlsconfig.Client
}

// Parse consumes the option at the start of args, which must not be empty. It returns how many
// words it used: 0 if the option is not one of its own, or lacks its value. Errors are worded as
// in Valkey's tools.
func (f *Flags) Parse(args []string) (used int, err error) {
	switches := f.switches()
	texts := f.loginTexts()
	texts["-h"] = &f.Host
	texts["-s"] = &f.Socket
	texts["-a"] = &f.Password
	switch name := args[0]; {
	case switches[name] != nil:
		*switches[name] = true
		return 1, nil
	case len(args) < 2:
	case texts[name] != nil:
		*texts[name] = args[1]
		return 2, nil
	case name == "-p":
		return 2, f.setPort(args[1])
	case name == "-u":
		return 2, f.setURI(args[1])
	}
	return 0, nil
}

func (f *Flags) switches() map[string]*bool {
	return map[string]*bool{
		"--tls": &f.TLS, "--insecure": &f.Certs.Insecure, "--no-verify-hostname": &f.AnyName, "--mptcp": &f.Multipath,
	}
}

// loginTexts returns the long options that take a value.
func (f *Flags) loginTexts() map[string]*string {
	return map[string]*string{
		"--user": &f.User, "--pass": &f.Password,
		"--sni": &f.Certs.ServerName, "--cacert": &f.Certs.CAFile, "--cacertdir": &f.Certs.CADir,
		"--cert": &f.Certs.CertFile, "--key": &f.Certs.KeyFile,
		"--tls-ciphers": &f.Certs.Ciphers, "--tls-ciphersuites": &f.Certs.Ciphersuites,
	}
}

func (f *Flags) setPort(text string) error {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return errors.New("Invalid server port.")
	}
	f.Port = strconv.Itoa(int(port))
	return nil
}

// SetDB takes the number of a database. Valkey's tools read anything else as 0, and so would run commands there.
func (f *Flags) SetDB(text string) (err error) {
	if f.DB, err = strconv.Atoi(strings.TrimSpace(text)); err != nil {
		return errors.New("Invalid database number.")
	}
	return nil
}

// secureSchemes lists the schemes of URLs, and whether each means TLS.
var secureSchemes = map[string]bool{"redis": false, "valkey": false, "rediss": true, "valkeys": true}

// SetURL takes [scheme://][[user:]password@]host[:port][/db]. The schemes are redis and valkey, or rediss and valkeys
// for TLS. The login and the port keep their values if they are left out. Errors never quote a password.
func (f *Flags) SetURL(text string) error {
	if _, err := strconv.ParseUint(text, 10, 16); err == nil {
		return errors.New("expected a URL or a host; for a port, write localhost:" + text)
	}
	if !strings.Contains(text, "://") {
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
		return errors.New("expected redis://[user:password@]host[:port], with special characters percent-encoded")
	}
	if f.DB, err = strconv.Atoi(cmp.Or(strings.TrimPrefix(u.Path, "/"), "0")); err != nil {
		return errors.New("the path must be the number of a database")
	}
	secure, known := secureSchemes[u.Scheme]
	if !known {
		return errors.New("the scheme must be redis, rediss, valkey or valkeys")
	}

	f.TLS = f.TLS || secure
	f.Host = u.Hostname()
	f.Port = cmp.Or(u.Port(), f.Port)
	password, hasUser := u.User.Password()
	if hasUser {
		f.User = cmp.Or(u.User.Username(), f.User)
	} else { // as in redis-cli, a single word is a password
		password = u.User.Username()
	}
	f.Password = cmp.Or(password, f.Password)
	return nil
}

// setURI is more lenient than SetURL, because scripts rely on it: a password may contain any
// character but @ and %, and the parts that are left out keep their values.
func (f *Flags) setURI(text string) error {
	scheme, rest, found := strings.Cut(text, "://")
	secure, known := secureSchemes[strings.ToLower(scheme)]
	if !found || !known {
		return errors.New("Invalid URI scheme")
	}
	f.TLS = f.TLS || secure
	if login, after, found := strings.Cut(rest, "@"); found {
		var badUser, badPassword error
		if user, password, found := strings.Cut(login, ":"); found {
			f.User, badUser = url.PathUnescape(user)
			login = password
		}
		f.Password, badPassword = url.PathUnescape(login)
		if badUser != nil || badPassword != nil {
			return errors.New("Illegal character in URI encoding")
		}
		rest = after
	}
	addr, db, _ := strings.Cut(rest, "/")
	db, query, _ := strings.Cut(db, "?")
	if strings.Contains("&"+query, "&db=") {
		return errors.New("Give the database as the path of the URI, as in redis://host/2.")
	}
	if db != "" {
		if err := f.SetDB(strings.TrimSuffix(db, "/")); err != nil {
			return err
		}
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		f.Host = cmp.Or(strings.Trim(addr, "[]"), f.Host)
		return nil
	}
	f.Host = host
	return f.setPort(port)
}

// CheckTLS fails if there are certificates but no TLS, because the password would travel in plain text. prefix is that
// of the options' names.
func (f *Flags) CheckTLS(prefix string) error {
	if !f.TLS && f.Certs != (tlsconfig.Client{}) {
		return errors.New("certificates need --" + prefix + "tls or a rediss:// URL")
	}
	return nil
}

// Endpoint returns the server that the options describe. It reads the files for TLS.
func (f *Flags) Endpoint() (e Endpoint, err error) {
	if MayHoldPassword(f.Host) {
		return e, errors.New("invalid host name: pass a URL with -u, and write an @ in its password as %40")
	}
	e = Endpoint{Addr: f.Socket, Unix: f.Socket != "", DB: f.DB, Multipath: f.Multipath}
	if !e.Unix {
		e.Addr = net.JoinHostPort(cmp.Or(f.Host, defaultHost), cmp.Or(f.Port, defaultPort))
	}
	e.User, e.Password = f.User, f.Password // a "nopass" user accepts an empty password
	if f.TLS {
		e.VerifyName = !f.AnyName && !f.Certs.Insecure
		e.TLS, err = f.Certs.Load(vfs.OS(""), clock.Real)
	}
	return e, err
}
