package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/loadgen"
)

// secured measures the CPU time of a load per operation over TLS.
func secured(name string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.eachWithTLS(func(s *server, addr string) (float64, error) {
			l := loads[name]
			if err := dataSets[l.needs](r, s); err != nil {
				return 0, err
			}
			s.addr = addr
			load := r.loop(l)
			load.dial, load.total = dialTLS, load.total/4
			us, _, err := cpuPerOp(s, load)
			return us, err
		})
	}
}

// eachWithTLS is each for servers that also speak TLS, at addr. If the peer was built without
// TLS, the system's redis-server takes its place.
func (r *rig) eachWithTLS(f func(s *server, addr string) (float64, error)) (outcome, error) {
	other, version, err := tlsPeer(r)
	if err != nil {
		return outcome{}, err
	}
	cert, key, err := certificate(r.dir)
	if err != nil {
		return outcome{}, err
	}
	makers := [2]*maker{peer: other, ours: r.makers[ours]}
	best := [2]float64{peer: none, ours: none}
	err = inTurns(r.opts.rounds, func(who int) error {
		if makers[who] == nil {
			return nil
		}
		port, release, err := testkit.ReservePort()
		if err != nil {
			return err
		}
		defer release()
		s, err := makers[who].start("--tls-port", strconv.Itoa(port), "--tls-cert-file", cert, "--tls-key-file", key,
			"--tls-ca-cert-file", cert, "--tls-auth-clients", "no")
		if err != nil {
			return err
		}
		defer s.stop()
		us, err := f(s, net.JoinHostPort(loopback, strconv.Itoa(port)))
		if best[who] == none || us < best[who] {
			best[who] = us
		}
		return err
	})
	return outcome{peer: best[peer], ours: best[ours], note: version}, err
}

// tlsPeer is the peer if it has TLS, or else the redis-server in the PATH, and what it calls
// itself; nil and a note if neither will do.
func tlsPeer(r *rig) (m *maker, version string, err error) {
	m = r.makers[peer]
	if !hasTLS(m.command[0]) {
		path, err := exec.LookPath("redis-server")
		if err != nil || !hasTLS(path) {
			return nil, "neither the peer nor a redis-server in the PATH has TLS", nil
		}
		m = &maker{name: "redis", command: []string{path}, cores: r.server, dir: r.dir}
	}
	text, err := exec.Command(m.command[0], "--version").Output()
	if err != nil {
		return nil, "", fmt.Errorf("%s --version: %w", m.command[0], err)
	}
	version, _, _ = strings.Cut(string(text), " sha=")
	return m, "the peer is " + version, nil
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

// certificate writes a server's certificate and its key into dir.
func certificate(dir string) (cert, key string, err error) {
	authority, err := testkit.MakeAuthority(testkit.Cert{Name: "bench"})
	if err != nil {
		return "", "", err
	}
	public, private, err := authority.Sign(testkit.Cert{Name: "server"})
	if err != nil {
		return "", "", err
	}
	cert, key = filepath.Join(dir, "server.crt"), filepath.Join(dir, "server.key")
	return cert, key, errors.Join(os.WriteFile(cert, public, 0o600), os.WriteFile(key, private, 0o600))
}
