package harness

import (
	"net"
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

// FreePort is testkit.FreePort as text, for settings and commands.
func FreePort(t testing.TB) string {
	t.Helper()
	return strconv.Itoa(testkit.FreePort(t))
}

// SilentPort returns a port at Host on which the kernel accepts connections, and nobody ever answers.
func SilentPort(t testing.TB) string {
	t.Helper()
	port := FreePort(t)
	listener, err := net.Listen("tcp", net.JoinHostPort(Host, port))
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return port
}
