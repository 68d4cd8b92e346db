package topology

import (
	"cmp"
	"net"
	"strconv"
)

// Address is what a node announces about where it is. Strings may be empty and ports 0.
type Address struct {
	IP                     string // the IP at which other nodes reach the node
	Port, TLSPort, BusPort int
	Labels
}

// Labels are the parts of an address that only clients and people use.
type Labels struct {
	Hostname                  string
	Name                      string // cluster-announce-human-nodename, for logs
	Zone                      string // availability-zone
	ClientIPv4, ClientIPv6    string // what clients are told instead of IP
	ClientPort, ClientTLSPort int    // what clients are told instead of Port and TLSPort
}

// EndpointType is the setting cluster-preferred-endpoint-type.
type EndpointType int

// The endpoint types, in the order of the setting's values.
const (
	ByIP EndpointType = iota
	ByHostname
	Unknown // the client keeps the host that it is connected to
)

// Client describes the connection to which an address is shown.
type Client struct {
	TLS, IPv6 bool
	Prefers   EndpointType
}

// NodePort returns the port at which other nodes connect as clients.
func (a *Address) NodePort(tls bool) int {
	if tls {
		return a.TLSPort
	}
	return a.Port
}

// DialAddr returns host:port for a connection to the NodePort.
func (a *Address) DialAddr(tls bool) string {
	return net.JoinHostPort(a.IP, strconv.Itoa(a.NodePort(tls)))
}

// PortFor returns the port that c is told.
func (a *Address) PortFor(c Client) int {
	if c.TLS {
		return cmp.Or(a.ClientTLSPort, a.TLSPort)
	}
	return cmp.Or(a.ClientPort, a.Port)
}

// IPFor returns the IP address that c is told.
func (a *Address) IPFor(c Client) string {
	if c.IPv6 {
		return cmp.Or(a.ClientIPv6, a.IP)
	}
	return cmp.Or(a.ClientIPv4, a.IP)
}

// HostFor returns the host to which c is redirected.
func (a *Address) HostFor(c Client) string {
	switch c.Prefers {
	case ByHostname:
		return cmp.Or(a.Hostname, "?")
	case Unknown:
		return ""
	}
	return a.IPFor(c)
}
