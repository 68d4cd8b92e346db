// Package remote is the client that "sigrun migrate" talks to servers with.
//
// A general client library would add to the memory of every idle server, because the server
// and its tools are one binary. This one speaks only RESP2, never repeats a command by
// itself, and keeps passwords out of its errors.
package remote

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"strings"
)

// Endpoint says how to reach a server and log in.
type Endpoint struct {
	Addr           string      // host:port
	User, Password string      // "" for the default user, and for no password
	TLS            *tls.Config // nil for plain TCP
}

// String returns the address alone.
func (e Endpoint) String() string { return e.Addr }

// ParseURL parses [scheme://][[user]:password@]host[:port]. The schemes are redis and valkey,
// or rediss and valkeys for TLS. As in redis-cli, a single word before the @ is a password.
// Errors never quote the URL.
func ParseURL(text string) (Endpoint, error) {
	if !strings.Contains(text, "://") {
		text = "redis://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
		return Endpoint{}, errors.New("expected redis://[user:password@]host[:port], with special characters percent-encoded")
	}
	if db := strings.TrimPrefix(u.Path, "/"); db != "" && db != "0" {
		return Endpoint{}, errors.New("a URL cannot select a database: all databases are included")
	}
	e := Endpoint{Addr: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), Password: u.User.Username()}
	if password, ok := u.User.Password(); ok {
		e.User, e.Password = u.User.Username(), password
	}
	switch u.Scheme {
	case "redis", "valkey":
	case "rediss", "valkeys":
		e.TLS = &tls.Config{ServerName: u.Hostname()}
	default:
		return Endpoint{}, errors.New("the scheme must be redis, rediss, valkey or valkeys")
	}
	return e, nil
}
