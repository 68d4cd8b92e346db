package cells

import (
	"crypto/tls"
	"io"
	"net"
	"os/exec"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

// secured measures the CPU time of a load per operation over TLS.
func secured(name string) rig.Runner {
	return withTLS(func(s *server, dial traffic.Dialer, o rig.Options) float64 {
		loads[name].prepare(s, o)
		load := loads[name].loop(o)
		load.Dial = dial
		load.Total /= 4
		micros, _ := cpuPerOp(s, load)
		return micros
	})
}

// handshakes measures the CPU time of a connection that makes a full handshake and one request. Go's client offers the
// key exchanges that it prefers, and the certificate has a key of P-256.
var handshakes = withTLS(func(s *server, dial traffic.Dialer, o rig.Options) float64 {
	connect := repeat(o.Scaled(1000), func() {
		conn := rig.Checked(dial(s.Addr))
		defer conn.Close()
		rig.Checked(conn.Write(testkit.AppendCommand(nil, "PING")))
		rig.Checked(io.ReadFull(conn, make([]byte, len("+PONG\r\n"))))
	})
	before := rig.CPUNanos(s)
	ops := connect()
	return float64(rig.CPUNanos(s)-before) / float64(ops) / 1000
})

// withTLS measures fresh servers that also speak TLS, through dial. If the peer was built without TLS, the system's
// redis-server takes its place.
func withTLS(measure func(s *server, dial traffic.Dialer, o rig.Options) float64) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		kinds := r.Kinds
		other, found := tlsPeer(kinds[peer])
		note := "neither the peer nor a redis-server in the PATH has TLS"
		if found {
			kinds[peer] = other
			version, _, _ := strings.Cut(rig.Checked(rig.VersionOf(other)), " sha=")
			note = "the peer is " + version
		}
		settings := append(harness.NewTLSFiles(r.Scope).Settings(), "tls-auth-clients no")

		out := rig.Sample(r.Rounds, func(who int) float64 {
			if who == peer && !found {
				return rig.None
			}
			port := harness.FreePort(r.Scope)
			s := r.Start(rig.Pinned(kinds[who], r.Cores.Server).With(settings...), "tls-port "+port)
			defer rig.Stop(s)
			dial := func(string) (net.Conn, error) { return dialTLS(net.JoinHostPort(s.Host, port)) }
			return measure(s, dial, r.Options)
		}).Least()
		out.Note = note
		return out
	}
}

// tlsPeer returns k if it has TLS, or else the redis-server in the PATH if that has.
func tlsPeer(k harness.Kind) (_ harness.Kind, found bool) {
	if HasTLS(rig.BinaryOf(k)) {
		return k, true
	}
	path, err := exec.LookPath("redis-server")
	return rig.NewKind("redis", path), err == nil && HasTLS(path)
}

// HasTLS reports whether a server was built with TLS: then it ends for want of a
// certificate, otherwise for want of TLS.
func HasTLS(path string) bool {
	said, _ := exec.Command(path, "--port", "0", "--tls-port", "1").CombinedOutput()
	return strings.Contains(string(said), "No tls-cert-file configured")
}

// dialTLS connects to whatever certificate there is: only speed matters.
func dialTLS(addr string) (net.Conn, error) {
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return loadgen.Secure(socket, &tls.Config{InsecureSkipVerify: true})
}
