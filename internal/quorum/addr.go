package quorum

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

// MaxMembers is the size of the largest group.
const MaxMembers = 7

// LinkPortOffset is the default distance between a member's client port and its link port.
const LinkPortOffset = 10000

// maxHostLength is the maximum length of a DNS name, in bytes.
const maxHostLength = 253

// Addr is where a member is reached. The zero Addr is unknown.
type Addr struct {
	Host     string // a name in lower case, or an IP address without brackets
	Port     int    // the port that clients connect to
	LinkPort int    // the port that other members connect to
}

// ParseAddr parses host:port or host:port@link-port. An IPv6 address stands in brackets.
func ParseAddr(text string) (Addr, error) {
	client, link, hasLink := strings.Cut(text, "@")
	host, port, err := net.SplitHostPort(client)
	if err != nil || !validHost(host) {
		return Addr{}, fmt.Errorf("%.300q is not of the form host:port or host:port@quorum-port", text)
	}
	a := Addr{Host: strings.ToLower(host), Port: parsePort(port), LinkPort: parsePort(link)}
	if !hasLink {
		a.LinkPort = a.Port + LinkPortOffset
	}
	switch {
	case a.Port == 0 || a.LinkPort == 0:
		return Addr{}, fmt.Errorf("%.300q has a port that is not from 1 to 65535", text)
	case a.LinkPort > math.MaxUint16:
		return Addr{}, fmt.Errorf("the port of %s is too high for the default quorum port (port + %d): specify one, "+
			"as in %s@16379",
			client, LinkPortOffset, client)
	case a.LinkPort == a.Port:
		return Addr{}, fmt.Errorf("%s has the same port for clients and for members", text)
	}
	return a, nil
}

// ParseMembers parses a list of at most MaxMembers different addresses.
func ParseMembers(words []string) ([]Addr, error) {
	if len(words) > MaxMembers {
		return nil, ErrTooMany
	}
	var list []Addr
	for _, word := range words {
		a, err := ParseAddr(word)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(list, a.overlaps) {
			return nil, fmt.Errorf("%s is listed twice", word)
		}
		list = append(list, a)
	}
	return list, nil
}

// validHost rejects host names that would break the syntax of INFO or of a config file.
func validHost(host string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789.-_:%"
	return host != "" && len(host) <= maxHostLength && strings.Trim(strings.ToLower(host), allowed) == ""
}

// parsePort returns 0 if text is not a valid port number.
func parsePort(text string) int {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// IsZero reports whether the address is unknown.
func (a Addr) IsZero() bool { return a == Addr{} }

// Client is host:port, or "" for the zero Addr.
func (a Addr) Client() string {
	if a.IsZero() {
		return ""
	}
	return net.JoinHostPort(a.Host, strconv.Itoa(a.Port))
}

// Link is host:link-port.
func (a Addr) Link() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.LinkPort)) }

// String is the form that ParseAddr takes. It leaves out a link port that has its default.
func (a Addr) String() string {
	if a.IsZero() || a.LinkPort == a.Port+LinkPortOffset {
		return a.Client()
	}
	return a.Client() + "@" + strconv.Itoa(a.LinkPort)
}

// overlaps reports whether two addresses have the same host and a port in common.
func (a Addr) overlaps(b Addr) bool {
	uses := func(port int) bool { return port == a.Port || port == a.LinkPort }
	return a.Host == b.Host && (uses(b.Port) || uses(b.LinkPort))
}

func joinAddrs(list []Addr) string {
	words := make([]string, len(list))
	for i, a := range list {
		words[i] = a.String()
	}
	return strings.Join(words, " ")
}

// Ports holds a member's port and tls-port settings. Both fields are zero unless the member uses both.
type Ports struct{ Plain, TLS int }

// For returns the port for a client with or without TLS. listed is the port in the member's Addr. Unless listed is the
// TLS port, it is preferred to p.Plain, because port mapping may give the plain port another number.
func (p Ports) For(tls bool, listed int) int {
	switch {
	case p.TLS == 0:
		return listed
	case tls:
		return p.TLS
	case listed == p.TLS:
		return p.Plain
	}
	return listed
}
