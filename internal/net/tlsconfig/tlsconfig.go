// Package tlsconfig builds the crypto/tls configuration from files and settings: keys,
// certificates, CAs, protocol versions and ciphers. Like Valkey's config files, it uses
// OpenSSL's names for them.
//
// [Load] reads everything or fails, so a [Set] never mixes old and new files. A Set is
// immutable. To pick up changes, load another and compare the two with [Set.Same].
package tlsconfig

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// Options are the settings of TLS. Unset ones are empty.
type Options struct {
	CertFile, KeyFile, KeyPass                   string
	ClientCertFile, ClientKeyFile, ClientKeyPass string
	CACertFile, CACertDir, DHParamsFile          string
	Protocols, Ciphers, Ciphersuites             string
	// space-separated; another server's certificate must have one of them
	PeerNames     string
	NeedCA        bool  // peers must show certificates
	Resume        bool  // clients may resume sessions
	ResumeSeconds int64 // how long a session can be resumed
}

// Auth is whether clients must show a certificate.
type Auth uint8

const (
	AuthNo       Auth = iota // no client certificate is requested
	AuthYes                  // a valid client certificate is required
	AuthOptional             // a client certificate is verified if given
	AuthPeer                 // the client is another server, and also needs one of Options.PeerNames
	numAuths
)

var clientAuth = [numAuths]tls.ClientAuthType{
	AuthNo:       tls.NoClientCert,
	AuthYes:      tls.RequireAndVerifyClientCert,
	AuthOptional: tls.VerifyClientCertIfGiven,
	AuthPeer:     tls.RequireAndVerifyClientCert,
}

// Info is what operators want to know of a certificate.
type Info struct {
	Serial  string // hexadecimal, "" if there is no certificate
	Expires int64  // Unix seconds
}

// Set holds the TLS configurations that Load built from one version of the files. It is immutable.
type Set struct {
	// Server describes the certificate presented to clients, and Client the one presented to other servers, if
	// configured separately. CA describes the CA certificate that expires first.
	Server, Client, CA Info
	// Notes describe the settings that cannot take full effect.
	Notes []string

	configs [numAuths]*tls.Config
	dialing *tls.Config
	sum     [sha256.Size]byte // hash of all files that were read
}

// Config returns the configuration for handshakes with clients. The caller must not
// change it.
func (s *Set) Config(a Auth) *tls.Config { return s.configs[a] }

// Same reports whether the files of s and o had the same content.
func (s *Set) Same(o *Set) bool { return s.sum == o.sum }

// Errors of Load for missing settings and invalid CA certificates.
var (
	errNoCert = errors.New("No tls-cert-file configured!")
	errNoKey  = errors.New("No tls-key-file configured!")
	errNoCA   = errors.New(
		"Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, tls-replication or tls-auth-clients are enabled!")
	errCA = errors.New("One or more loaded CA certificates are invalid. Aborting TLS configuration.")
)

// Load reads the files that o names. Its errors are lines for the log.
func Load(fs vfs.FS, clk clock.Clock, o Options) (*Set, error) {
	switch {
	case o.CertFile == "":
		return nil, errNoCert
	case o.KeyFile == "":
		return nil, errNoKey
	case o.NeedCA && o.CACertFile == "" && o.CACertDir == "":
		return nil, errNoCA
	}
	l := &loader{fs: fs, now: clk.Wall().Time(), set: &Set{}}
	versions, err := parseProtocols(o.Protocols)
	if err != nil {
		return nil, err
	}
	cert, err := l.pair("Server", o.CertFile, o.KeyFile, o.KeyPass)
	if err != nil {
		return nil, err
	}
	l.set.Server = infoOf(cert.Leaf)
	pool, err := l.authorities(o)
	if err != nil {
		return nil, err
	}
	l.completeChain(&cert)
	suites, err := l.suites(o)
	if err != nil {
		return nil, err
	}
	if err := l.dhParams(o.DHParamsFile); err != nil {
		return nil, err
	}
	client := cert
	if o.ClientCertFile != "" && o.ClientKeyFile != "" {
		client, err = l.pair("Client", o.ClientCertFile, o.ClientKeyFile, o.ClientKeyPass)
		if err != nil {
			return nil, err
		}
		l.set.Client = infoOf(client.Leaf)
		l.completeChain(&client)
	}
	for a := range numAuths {
		c := &tls.Config{
			Certificates: []tls.Certificate{cert},
			ClientCAs:    pool,
			ClientAuth:   clientAuth[a],
			CipherSuites: suites.upTo12,
			Time:         func() time.Time { return clk.Wall().Time() },
			// Clients wait for whole replies: small records would only cost more.
			DynamicRecordSizingDisabled: true,
		}
		versions.restrict(c, suites.only13)
		resume(c, clk, o.Resume, o.ResumeSeconds)
		l.set.configs[a] = c
	}
	if o.PeerNames != "" {
		expectPeer(l.set.configs[AuthPeer], strings.Fields(o.PeerNames))
	}
	l.set.dialing = dialingConfig(l.set.configs[AuthPeer], client)
	copy(l.set.sum[:], l.sum)
	return l.set, nil
}

// loader reads files for a Set.
type loader struct {
	fs      vfs.FS
	now     time.Time
	set     *Set
	sum     []byte              // running hash of the files read so far
	issuers []*x509.Certificate // the authorities that are valid now
}

// read reads a file and adds it to the running hash.
func (l *loader) read(path string) ([]byte, error) {
	b, err := vfs.ReadFile(l.fs, path)
	if err != nil {
		return nil, errors.New(vfs.Reason(err))
	}
	l.note(path, b)
	return b, nil
}

func (l *loader) note(path string, b []byte) {
	h := sha256.New()
	h.Write(l.sum)
	fmt.Fprintf(h, "%s %d ", path, len(b))
	h.Write(b)
	l.sum = h.Sum(nil)
}

// LoadPair loads the certificate chain and the private key of a tool that is a server.
func LoadPair(fs vfs.FS, clk clock.Clock, certFile, keyFile string) (tls.Certificate, error) {
	l := &loader{fs: fs, now: clk.Wall().Time()}
	return l.pair("Server", certFile, keyFile, "")
}

// pair loads a certificate chain and its private key.
func (l *loader) pair(whose, certFile, keyFile, pass string) (tls.Certificate, error) {
	var none tls.Certificate
	chain, err := l.read(certFile)
	if err != nil {
		return none, fmt.Errorf("Failed to load certificate: %s: %w", certFile, err)
	}
	certs, err := parseCerts(chain)
	if err != nil {
		return none, fmt.Errorf("Failed to load certificate: %s: %w", certFile, err)
	}
	if !l.valid(certs[0]) {
		return none, fmt.Errorf("%s TLS certificate is invalid. Aborting TLS configuration.", whose)
	}
	key, err := l.read(keyFile)
	if err == nil {
		key, err = plainKey(key, pass)
	}
	chain = nil
	for _, c := range certs {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	var pair tls.Certificate
	if err == nil {
		pair, err = tls.X509KeyPair(chain, key)
	}
	if err != nil {
		return none, fmt.Errorf("Failed to load private key: %s: %w", keyFile, err)
	}
	return pair, nil
}

// valid reports whether the current time is within c's validity period.
func (l *loader) valid(c *x509.Certificate) bool {
	return !l.now.Before(c.NotBefore) && !l.now.After(c.NotAfter)
}

func infoOf(c *x509.Certificate) Info {
	return Info{Serial: serial(c.SerialNumber), Expires: c.NotAfter.Unix()}
}

// serial formats a serial number as OpenSSL does: two hexadecimal digits per byte.
func serial(n *big.Int) string {
	if n.Sign() == 0 {
		return "0"
	}
	sign := ""
	if n.Sign() < 0 {
		sign = "-"
	}
	return fmt.Sprintf("%s%X", sign, n.Bytes())
}

// dhParams checks the file, if there is one. No cipher that crypto/tls has needs it.
func (l *loader) dhParams(path string) error {
	if path == "" {
		return nil
	}
	b, err := l.read(path)
	if err != nil {
		return fmt.Errorf("Failed to load %s: %w", path, err)
	}
	if blocks, _ := parsePEM(b); len(blocks) == 0 || blocks[0].Type != "DH PARAMETERS" {
		return fmt.Errorf("%s: failed to read DH params.", path)
	}
	l.set.Notes = append(l.set.Notes, "tls-dh-params-file has no effect: key exchange uses only elliptic curves.")
	return nil
}

// resume turns session resumption on or off, with a lifetime in seconds. There is no server-side session cache. The
// client keeps a ticket, encrypted with a key that belongs to c and is rotated daily. Each connection gets a new
// ticket, which records when it was issued.
func resume(c *tls.Config, clk clock.Clock, on bool, seconds int64) {
	c.SessionTicketsDisabled = !on
	if !on {
		return
	}
	c.WrapSession = func(state tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
		s.Extra = [][]byte{binary.BigEndian.AppendUint64(nil, uint64(clk.Wall().Unix()))}
		return c.EncryptTicket(state, s)
	}
	c.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		s, err := c.DecryptTicket(ticket, state)
		if s == nil || err != nil || len(s.Extra) != 1 || len(s.Extra[0]) != 8 {
			return nil, err
		}
		if made := int64(binary.BigEndian.Uint64(s.Extra[0])); clk.Wall().Unix()-made > seconds {
			return nil, nil // a full handshake follows
		}
		return s, nil
	}
}

var oidCommonName = asn1.ObjectIdentifier{2, 5, 4, 3}

// CommonName is the first common name in the peer's verified certificate; nil without
// such a certificate or name.
func CommonName(s *tls.ConnectionState) []string {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	for _, n := range s.PeerCertificates[0].Subject.Names {
		if name, ok := n.Value.(string); ok && n.Type.Equal(oidCommonName) {
			return appendValidName(nil, name)
		}
	}
	return nil
}

// URIs returns the URI subject alternative names of the peer's verified certificate, in order. It returns nil without
// such a certificate.
func URIs(s *tls.ConnectionState) (names []string) {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	for _, u := range s.PeerCertificates[0].URIs {
		names = appendValidName(names, u.String())
	}
	return names
}

// appendValidName appends name, unless it is empty or contains a NUL byte, at which other software might truncate it.
func appendValidName(names []string, name string) []string {
	if name == "" || strings.IndexByte(name, 0) >= 0 {
		return names
	}
	return append(names, name)
}
