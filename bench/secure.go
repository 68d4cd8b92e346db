package main

import (
	"crypto/tls"
	"net"
	"os/exec"
	"strings"

	"sigrun/internal/tools/loadgen"
	"sigrun/test/harness"
)

// secured measures the CPU time of a load per operation over TLS.
func secured(name string) runner {
	return withTLS(func(s *server, dial dialer, o options) float64 {
		loads[name].prepare(s, o)
		load := loads[name].loop(o)
		load.dial = dial
		load.total /= 4
		micros, _ := cpuPerOp(s, load)
		return micros
	})
}

// withTLS measures fresh servers that also speak TLS, through dial. If the peer was built without TLS, the system's
// redis-server takes its place.
func withTLS(measure func(s *server, dial dialer, o options) float64) runner {
	return func(r *rig) outcome {
		kinds := r.kinds
		other, found := tlsPeer(kinds[peer])
		note := "neither the peer nor a redis-server in the PATH has TLS"
		if found {
			kinds[peer] = other
			version, _, _ := strings.Cut(checked(versionOf(other)), " sha=")
			note = "the peer is " + version
		}
		settings := append(harness.NewTLSFiles(r.cell).Settings(), "tls-auth-clients no")

		out := sample(r.rounds, func(who int) float64 {
			if who == peer && !found {
				return none
			}
			port := harness.FreePort(r.cell)
			s := r.start(pinned(kinds[who], r.cores.server).With(settings...), "tls-port "+port)
			defer stop(s)
			dial := func(string) (net.Conn, error) { return dialTLS(net.JoinHostPort(s.Host, port)) }
			return measure(s, dial, r.options)
		}).least()
		out.note = note
		return out
	}
}

// tlsPeer returns k if it has TLS, or else the redis-server in the PATH if that has.
func tlsPeer(k harness.Kind) (_ harness.Kind, found bool) {
	if hasTLS(binaryOf(k)) {
		return k, true
	}
	path, err := exec.LookPath("redis-server")
	return newKind("redis", path), err == nil && hasTLS(path)
}

// hasTLS reports whether a server was built with TLS: then it ends for want of a
// certificate, otherwise for want of TLS.
func hasTLS(path string) bool {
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
