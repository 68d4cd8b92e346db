package testkit

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
)

// The default ports lie below the range from which kernels take the ports of
// outgoing connections, also with the 10,000 that the cluster bus adds.
const (
	firstPort = 12000
	lastPort  = 21999
)

// FreePort returns a TCP port that nothing listens on, and that no other test, of
// this process or another, is given as long as this one runs.
func FreePort(t testing.TB) int {
	t.Helper()
	port, release, err := ReservePort()
	NoError(t, err)
	t.Cleanup(func() { NoError(t, release()) })
	return port
}

// ReservePort reserves a free TCP port, for callers outside tests. Call release exactly once to free it.
func ReservePort() (port int, release func() error, err error) {
	low, high, err := portRange()
	if err != nil {
		return 0, nil, err
	}
	chance := rng.NewRandom()
	for range 200 {
		port := low + int(chance.Uint64n(uint64(high-low+1)))
		if release, err := reserve(port); release != nil || err != nil {
			return port, release, err
		}
	}
	return 0, nil, fmt.Errorf("no free port between %d and %d", low, high)
}

// reserve reserves a TCP port, or returns a nil release if the port is taken. It marks the reservation by binding the
// UDP port with the same number, which leaves the TCP port free for a server.
func reserve(port int) (release func() error, err error) {
	address := net.JoinHostPort(loopback, strconv.Itoa(port))
	sign, err := net.ListenPacket("udp", address)
	if err != nil {
		return nil, nil
	}
	if !canListen(address) {
		return nil, sign.Close()
	}
	return sign.Close, nil
}

// AwaitPort waits until a port that this process has listened on is free again. A process that
// another test is starting can keep a closed listener open for a moment.
func AwaitPort(t testing.TB, port string) {
	t.Helper()
	Eventually(t, "port "+port+" is free", func() bool { return canListen(net.JoinHostPort(loopback, port)) })
}

func canListen(address string) bool {
	resume := pauseForks()
	defer resume()
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}

func portRange() (low, high int, err error) {
	text := os.Getenv("SIGRUN_PORTS")
	if text == "" {
		return firstPort, lastPort, nil
	}
	if _, err := fmt.Sscanf(text, "%d-%d", &low, &high); err != nil || low < 1 || high < low || high > 65535 {
		return 0, 0, fmt.Errorf("SIGRUN_PORTS=%q is not low-high", text)
	}
	return low, high, nil
}
