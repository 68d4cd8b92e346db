package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"

	"sigrun/internal/sys/vfs"
)

// authorities loads the CA certificates for verifying peers. If none are configured, the pool is empty: the system's
// CAs are not trusted.
func (l *loader) authorities(o Options) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if o.CACertFile != "" {
		if err := l.trustFile(pool, o.CACertFile); err != nil {
			return nil, err
		}
	}
	if o.CACertDir != "" {
		return pool, l.trustFolder(pool, o.CACertDir)
	}
	return pool, nil
}

func (l *loader) trustFile(pool *x509.CertPool, path string) error {
	var certs []*x509.Certificate
	b, err := l.read(path)
	if err == nil {
		certs, err = parseCerts(b)
	}
	if len(certs) == 0 {
		return fmt.Errorf("Failed to configure CA certificate(s) file/directory: %s: %w", path, err)
	}
	if err != nil {
		l.set.Notes = append(l.set.Notes, fmt.Sprintf("Skipping a malformed CA certificate in %s: %v", path, err))
	}
	return l.trust(pool, path, certs)
}

// trustFolder adds the first certificate of each file in dir. It skips other files.
func (l *loader) trustFolder(pool *x509.CertPool, dir string) error {
	entries, err := l.fs.List(dir)
	if err != nil {
		return fmt.Errorf("Failed to open CA certificate directory: %s: %s", dir, vfs.Reason(err))
	}
	var first []*x509.Certificate
	for _, e := range entries {
		b, err := l.read(filepath.Join(dir, e.Name()))
		if err != nil {
			continue // a subdirectory, or deleted meanwhile
		}
		if certs, err := parseCerts(b); err == nil {
			first = append(first, certs[0])
		}
	}
	return l.trust(pool, dir, first)
}

// trust adds the certificates of a file or folder. Bundles often hold a few expired ones,
// so it fails only if none is valid. Each handshake checks the dates again.
func (l *loader) trust(pool *x509.CertPool, path string, certs []*x509.Certificate) error {
	before := len(l.issuers)
	for _, c := range certs {
		pool.AddCert(c)
		if !l.valid(c) {
			l.set.Notes = append(l.set.Notes,
				fmt.Sprintf("The CA certificate '%s' in %s has expired or is not valid yet.", c.Subject, path))
			continue
		}
		l.issuers = append(l.issuers, c)
		if ca := infoOf(c); l.set.CA.Serial == "" || ca.Expires < l.set.CA.Expires {
			l.set.CA = ca
		}
	}
	if len(certs) > 0 && len(l.issuers) == before {
		return errCA
	}
	return nil
}

// completeChain appends the intermediate certificates that only the CA file or folder has.
// A client that trusts just the root needs them.
func (l *loader) completeChain(cert *tls.Certificate) {
	last, err := x509.ParseCertificate(cert.Certificate[len(cert.Certificate)-1])
	if err != nil {
		return
	}
	unused := slices.Clone(l.issuers) // authorities may sign each other in a circle
	for {
		i := slices.IndexFunc(unused, func(c *x509.Certificate) bool {
			return signed(c, last) && !bytes.Equal(c.RawIssuer, c.RawSubject)
		})
		if i < 0 {
			return
		}
		last = unused[i]
		unused = slices.Delete(unused, i, i+1)
		cert.Certificate = append(cert.Certificate, last.Raw)
	}
}

func signed(issuer, c *x509.Certificate) bool {
	return bytes.Equal(issuer.RawSubject, c.RawIssuer) && c.CheckSignatureFrom(issuer) == nil
}
