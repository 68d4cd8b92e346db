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

// Flags are the connection options that valkey-cli and valkey-benchmark have in common.
// The zero value means 127.0.0.1:6379.
type Flags struct {
	Host, Port, Socket string
	User, Password     string
	DB                 int // each tool has its own name for this option
	TLS, Multipath     bool
	Certs              tlsconfig.Client
}

// Parse consumes the option at the start of args, which must not be empty. It returns how many
// words it used: 0 if the option is not one of its own, or lacks its value. Errors are worded as
// in Valkey's tools.
func (f *Flags) Parse(args []string) (used int, err error) {
	switches := map[string]*bool{"--tls": &f.TLS, "--insecure": &f.Certs.Insecure, "--mptcp": &f.Multipath}
	texts := map[string]*string{
		"-h": &f.Host, "-s": &f.Socket, "-a": &f.Password, "--user": &f.User,
		"--sni": &f.Certs.ServerName, "--cacert": &f.Certs.CAFile, "--cacertdir": &f.Certs.CADir,
		"--cert": &f.Certs.CertFile, "--key": &f.Certs.KeyFile,
		"--tls-ciphers": &f.Certs.Ciphers, "--tls-ciphersuites": &f.Certs.Ciphersuites,
	}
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

func (f *Flags) setPort(text string) error {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return errors.New("Invalid server port.")
	}
	f.Port = strconv.Itoa(int(port))
	return nil
}

// setURI is more lenient than ParseURL, because scripts rely on it: a password may contain any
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
	if db != "" {
		db, _, _ = strings.Cut(db, "?")
		f.DB, _ = strconv.Atoi(db)
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		f.Host = cmp.Or(strings.Trim(addr, "[]"), f.Host)
		return nil
	}
	f.Host = host
	return f.setPort(port)
}

// Endpoint returns the server that the options describe. It reads the files for TLS.
func (f *Flags) Endpoint() (e Endpoint, err error) {
	e = Endpoint{Addr: f.Socket, Unix: f.Socket != "", DB: f.DB, Multipath: f.Multipath}
	if !e.Unix {
		e.Addr = net.JoinHostPort(cmp.Or(f.Host, defaultHost), cmp.Or(f.Port, defaultPort))
	}
	if f.Password != "" {
		e.User, e.Password = f.User, f.Password
	}
	if f.TLS {
		e.TLS, err = f.Certs.Load(vfs.OS(""), clock.Real)
	}
	return e, err
}
