// Package wire holds the texts that Sentinels read: hello messages and the INFO of servers.
package wire

import (
	"fmt"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Addr is where a server or a Sentinel listens. Host is an IP address or a name.
type Addr struct {
	Host string
	Port int
}

// String returns host:port, with brackets around an IPv6 address.
func (a Addr) String() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// Words returns host and port with a blank between them.
func (a Addr) Words() string { return a.Host + " " + strconv.Itoa(a.Port) }

// ParseAddr accepts a host that is a word, and a port from 0 to 65535. It gives an IP address
// its canonical form.
func ParseAddr(host, port string) (a Addr, ok bool) {
	n, err := strconv.Atoi(port)
	if strings.Contains(host, ":") {
		if ip, err := netip.ParseAddr(host); err == nil {
			host = ip.String()
		}
	}
	validPort := err == nil && n >= 0 && n <= math.MaxUint16
	return Addr{host, n}, validPort && IsWord(host)
}

// IsIP reports whether host needs no lookup.
func IsIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// IsWord reports whether s can be one field of a hello message or of an event.
func IsWord(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == ',' || r == 0x7f })
}

// MaxEpoch is the highest epoch that is accepted from outside. It is low enough that later increments cannot overflow.
const MaxEpoch = math.MaxInt64 / 2

// ParseEpoch accepts a number from 0 to MaxEpoch.
func ParseEpoch(s string) (epoch int64, ok bool) {
	epoch, err := strconv.ParseInt(s, 10, 64)
	return epoch, err == nil && epoch >= 0 && epoch <= MaxEpoch
}

// HelloChannel is where Sentinels publish their hello messages.
const HelloChannel = "__sentinel__:hello"

// Hello is how a Sentinel announces itself and its idea of one primary.
type Hello struct {
	From         Addr
	ID           string
	CurrentEpoch int64
	Name         string
	Primary      Addr
	ConfigEpoch  int64 // epoch of the failover that chose Primary
}

// String returns the message: eight fields with commas between them.
func (h Hello) String() string {
	return fmt.Sprintf("%s,%d,%s,%d,%s,%s,%d,%d",
		h.From.Host, h.From.Port, h.ID, h.CurrentEpoch, h.Name, h.Primary.Host, h.Primary.Port, h.ConfigEpoch)
}

// ParseHello is the inverse of Hello.String.
func ParseHello(text string) (h Hello, ok bool) {
	var f [8]string
	if strings.Count(text, ",") != len(f)-1 {
		return h, false
	}
	for i := range f {
		f[i], text, _ = strings.Cut(text, ",")
	}
	from, fromOK := ParseAddr(f[0], f[1])
	current, currentOK := ParseEpoch(f[3])
	primary, primaryOK := ParseAddr(f[5], f[6])
	config, configOK := ParseEpoch(f[7])
	h = Hello{From: from, ID: f[2], CurrentEpoch: current, Name: f[4], Primary: primary, ConfigEpoch: config}
	return h, fromOK && currentOK && primaryOK && configOK && IsWord(h.ID)
}
