package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/textfile"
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
	if err != nil {
		return errCAFile(path, err)
	}
	return l.trust(pool, path, certs)
}

func errCAFile(path string, err error) error {
	return fmt.Errorf("Failed to configure CA certificate(s) file/directory: %s: %w", path, err)
}

// trustFolder adds the certificates of each file in dir. Such folders also hold keys, lists and notes.
func (l *loader) trustFolder(pool *x509.CertPool, dir string) error {
	entries, err := l.fs.List(dir)
	if err != nil {
		return fmt.Errorf("Failed to open CA certificate directory: %s: %s", dir, vfs.Reason(err))
	}
	var all []*x509.Certificate
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if info, err := l.fs.Stat(path); err == nil && !info.Mode().IsRegular() { // it follows links
			continue
		}
		var certs []*x509.Certificate
		b, err := l.read(path)
		if err == nil {
			certs, err = parseCerts(b)
		}
		isBinary := errors.Is(err, textfile.ErrNUL) && !bytes.Contains(b, []byte(pemBegin))
		switch {
		case err == nil:
			all = append(all, certs...)
		case b == nil, isBinary, err == errNoCertificate:
			l.set.Notes = append(l.set.Notes, fmt.Sprintf("Skipping %s in the directory of CAs: %v", e.Name(), err))
		default:
			return errCAFile(path, err)
		}
	}
	return l.trust(pool, dir, all)
}

// SystemAuthorities returns the CAs of the system. It reads those that the user has named in SSL_CERT_FILE and
// SSL_CERT_DIR again, because x509 skips the ones that it does not understand.
func SystemAuthorities(fs vfs.FS, clk clock.Clock) (*x509.CertPool, error) {
	pool, err := x509.SystemCertPool()
	l := &loader{fs: fs, now: clk.Wall().Time(), set: &Set{}}
	// These variables often stay set for other programs, or name an empty file in order to trust nobody.
	file := os.Getenv("SSL_CERT_FILE")
	if info, missing := fs.Stat(file); err == nil && missing == nil && file != "" && info.Size() > 0 {
		err = l.trustFile(pool, file)
	}
	for _, dir := range filepath.SplitList(os.Getenv("SSL_CERT_DIR")) {
		if info, missing := fs.Stat(dir); err == nil && missing == nil && info.IsDir() {
			err = l.trustFolder(pool, dir)
		}
	}
	return pool, err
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
