package harness

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
)

// TLSFiles are the paths of a certificate for localhost, of its key, and of the authority that has signed it.
type TLSFiles struct {
	CA, Cert, Key string
	Authority     *testkit.Authority
}

// NewTLSFiles makes a new authority and a certificate, which suits servers and clients alike.
func NewTLSFiles(t testing.TB) TLSFiles {
	t.Helper()
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		testkit.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	authority := testkit.NewAuthority(t, testkit.Cert{Name: "authority"})
	cert, key := authority.Issue(testkit.Cert{Name: "localhost"})
	return TLSFiles{
		CA:        write("ca", authority.PEM),
		Cert:      write("cert", cert),
		Key:       write("key", key),
		Authority: authority,
	}
}

// Settings returns the config lines that name the files.
func (f TLSFiles) Settings() []string {
	return []string{
		"tls-ca-cert-file " + testkit.Quote(f.CA),
		"tls-cert-file " + testkit.Quote(f.Cert),
		"tls-key-file " + testkit.Quote(f.Key),
	}
}
