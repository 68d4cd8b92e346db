package testkit

import (
	"bytes"
	"encoding/binary"
	"net"
	"strings"
	"sync"
	"testing"
)

// DNSServer is a DNS server for IPv4 addresses, whose answers a test decides. It is safe for concurrent use.
type DNSServer struct {
	Addr string // host:port, for UDP

	mu      sync.Mutex
	hosts   map[string]net.IP
	queries int
}

// StartDNSServer starts a server at an address, which knows no name yet. It ends with the test.
func StartDNSServer(t testing.TB, addr string) *DNSServer {
	t.Helper()
	socket, err := net.ListenPacket("udp", addr)
	NoError(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	n := &DNSServer{Addr: socket.LocalAddr().String(), hosts: map[string]net.IP{}}
	go func() {
		query := make([]byte, 1500)
		for {
			size, from, err := socket.ReadFrom(query)
			if err != nil {
				return
			}
			_, _ = socket.WriteTo(n.answer(query[:size]), from) // the client asks again
		}
	}()
	return n
}

// Set makes name resolve to ip. If ip is "", queries for the name get SERVFAIL.
func (n *DNSServer) Set(name, ip string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[name] = net.ParseIP(ip).To4()
}

// Queries counts the queries so far.
func (n *DNSServer) Queries() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.queries
}

// answer returns the response to a query with one question, in the format of RFC 1035.
func (n *DNSServer) answer(query []byte) []byte {
	const headerSize, typeA, success, serverFailure = 12, 1, 0x8180, 0x8182
	var labels []string
	at := headerSize
	for ; query[at] != 0; at += 1 + int(query[at]) {
		labels = append(labels, string(query[at+1:][:query[at]]))
	}
	wantsIPv4 := binary.BigEndian.Uint16(query[at+1:]) == typeA
	response := bytes.Clone(query[:at+5]) // up to the end of the question
	clear(response[6:headerSize])         // the counts of records

	n.mu.Lock()
	defer n.mu.Unlock()
	n.queries++
	ip := n.hosts[strings.Join(labels, ".")]
	if ip == nil {
		binary.BigEndian.PutUint16(response[2:], serverFailure)
		return response
	}
	binary.BigEndian.PutUint16(response[2:], success)
	if !wantsIPv4 {
		return response
	}
	binary.BigEndian.PutUint16(response[6:], 1)
	// The record points to the name in the question, and has the class IN and no time to live.
	response = append(response, 0xc0, headerSize, 0, typeA, 0, 1, 0, 0, 0, 0, 0, net.IPv4len)
	return append(response, ip...)
}
