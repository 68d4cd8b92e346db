package tlsconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var (
	forServers = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1}
	forClients = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 2}
	forMail    = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 4}
	forAll     = asn1.ObjectIdentifier{2, 5, 29, 37, 0}
)

// withTrust returns a certificate as "openssl x509 -trustout" writes it.
func withTrust(t *testing.T, cert []byte, trust, reject []asn1.ObjectIdentifier) string {
	block, _ := pem.Decode(cert)
	settings, err := asn1.Marshal(struct {
		Trust  []asn1.ObjectIdentifier `asn1:"optional"`
		Reject []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
		Alias  string                  `asn1:"utf8"`
	}{trust, reject, "name"})
	testkit.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: append(block.Bytes, settings...)}))
}

// poolLoaders returns each way in which the file /dir/bundle becomes a pool of authorities.
func poolLoaders(t *testing.T, f *files) map[string]func() (*x509.CertPool, error) {
	testkit.NoError(t, f.MkdirAll("/dir", 0o700))
	server := func(file, dir string) func() (*x509.CertPool, error) {
		return func() (*x509.CertPool, error) {
			o := usual()
			o.CACertFile, o.CACertDir = file, dir
			set, err := Load(f, clock.Real, o)
			if err != nil {
				return nil, err
			}
			return set.Config(AuthYes).ClientCAs, nil
		}
	}
	return map[string]func() (*x509.CertPool, error){"file": server("/dir/bundle", ""), "directory": server("", "/dir")}
}

func verify(t *testing.T, ca *testkit.Authority, pool *x509.CertPool, usage x509.ExtKeyUsage) error {
	cert, _ := ca.Issue(testkit.Cert{Name: "peer"})
	block, _ := pem.Decode(cert)
	leaf, err := x509.ParseCertificate(block.Bytes)
	testkit.NoError(t, err)
	_, err = leaf.Verify(x509.VerifyOptions{Roots: pool, KeyUsages: []x509.ExtKeyUsage{usage}})
	return err
}

func TestEveryAuthorityOfABundleCounts(t *testing.T) {
	f, other := newFiles(t), testkit.NewAuthority(t, testkit.Cert{Name: "other"})
	a, b := string(f.ca.PEM), string(other.PEM)
	bundles := textfiletest.Forms("Issuer: a\n=====\n" + a + "# b\n" + b)
	for name, text := range map[string]string{
		"a mark in the middle":  a + "\ufeff" + b,
		"no line break between": strings.TrimSpace(a) + b,
		"both of these":         strings.TrimSpace(a) + "\ufeff" + b,
		"indented":              a + "  " + strings.ReplaceAll(b, "\n", "\n  "),
		"trusted":               a + strings.ReplaceAll(b, "CERTIFICATE", "TRUSTED CERTIFICATE"),
		"trust settings":        a + withTrust(t, other.PEM, []asn1.ObjectIdentifier{forAll}, nil),
	} {
		bundles[name] = []byte(text)
	}
	for source, load := range poolLoaders(t, f) {
		for name, bundle := range bundles {
			f.write(t, "dir/bundle", bundle)
			pool, err := load()
			for _, ca := range []*testkit.Authority{f.ca, other} {
				if err == nil {
					err = verify(t, ca, pool, x509.ExtKeyUsageClientAuth)
				}
			}
			if err != nil {
				t.Errorf("%s, %s: %v", source, name, err)
			}
		}
	}
}

func TestBundleGivesNoMoreTrustThanItSays(t *testing.T) {
	f, other := newFiles(t), testkit.NewAuthority(t, testkit.Cert{Name: "other"})
	type uses = []asn1.ObjectIdentifier
	for i, c := range []struct {
		text             string
		servers, clients bool
	}{
		{withTrust(t, other.PEM, nil, nil), true, true},
		{withTrust(t, other.PEM, uses{forServers}, nil), true, false},
		{withTrust(t, other.PEM, uses{forMail}, nil), false, false},
		{withTrust(t, other.PEM, nil, uses{forServers}), false, true},
		{withTrust(t, other.PEM, uses{forClients}, uses{forAll}), false, false},
		{"# " + strings.ReplaceAll(string(other.PEM), "\n", "\n# "), false, false},
	} {
		f.write(t, "ca.crt", append(slices.Clone(f.ca.PEM), c.text...))
		set, err := Load(f, clock.Real, usual())
		testkit.NoError(t, err)
		pool := set.Config(AuthYes).ClientCAs
		servers := verify(t, other, pool, x509.ExtKeyUsageServerAuth) == nil
		clients := verify(t, other, pool, x509.ExtKeyUsageClientAuth) == nil
		if servers != c.servers || clients != c.clients {
			t.Errorf("case %d: servers %v, clients %v, want %v and %v", i, servers, clients, c.servers, c.clients)
		}
	}
}

func TestDamagedCertificateIsRefused(t *testing.T) {
	f := newFiles(t)
	loaders := poolLoaders(t, f)
	loaders["tool"] = func() (*x509.CertPool, error) {
		_, err := Client{CAFile: "/dir/bundle"}.Load(f, clock.Real)
		return nil, err
	}
	t.Setenv("SSL_CERT_FILE", "/dir/bundle")
	loaders["variable"] = func() (*x509.CertPool, error) {
		_, err := Client{}.Load(f, clock.Real)
		return nil, err
	}
	loaders["chain"] = func() (*x509.CertPool, error) {
		_, err := Client{CertFile: "/dir/bundle", KeyFile: "/server.key", Insecure: true}.Load(f, clock.Real)
		return nil, err
	}
	good, err := vfs.ReadFile(f, "/server.crt")
	testkit.NoError(t, err)
	a, b := string(good), string(f.ca.PEM)
	lines := strings.SplitAfter(b, "\n")
	damaged := []string{
		a + strings.Join(lines[:3], "") + b,
		a + strings.Join(lines[1:], ""),
		a + strings.Join(slices.Delete(slices.Clone(lines), 2, 3), ""),
		a + strings.Replace(b, "M", "?", 1),
		a + strings.ReplaceAll(b, "-----", "—–"),
		a + strings.ReplaceAll(b, "\n", `\n`),
		a + strings.ReplaceAll(b, "CERTIFICATE", "PKCS7"),
		a + string(textfiletest.Forms(b)["UTF-16 and CRLF"]),
		string(textfiletest.Forms(a)["UTF-16 and CRLF"]) + b,
	}
	for size := 1; size < len(b)-1; size++ {
		damaged = append(damaged, a+b[:size])
	}
	for source, load := range loaders {
		for _, text := range damaged {
			f.write(t, "dir/bundle", []byte(text))
			if _, err := load(); err == nil || !strings.Contains(err.Error(), "/dir/bundle") {
				t.Errorf("%s: got %v, want an error that names the file, for\n%s", source, err, text)
				break
			}
		}
	}
}

func TestChainAndKeyAsPeopleSaveThem(t *testing.T) {
	f := newFiles(t)
	cert, key := f.ca.Issue(testkit.Cert{Name: "server"})
	issuer, _ := pem.Decode(f.ca.PEM)
	chain := string(cert) + "\ufeff" + withTrust(t, f.ca.PEM, nil, nil)
	dh := string(pem.EncodeToMemory(&pem.Block{Type: "DH PARAMETERS", Bytes: []byte{1}}))
	for form, content := range textfiletest.Forms(chain) {
		f.write(t, "server.crt", content)
		f.write(t, "server.key", textfiletest.Forms(string(key))[form])
		f.write(t, "dh", textfiletest.Forms(dh)[form])
		o := usual()
		o.DHParamsFile = "/dh"
		set, err := Load(f, clock.Real, o)
		if err != nil {
			t.Errorf("%s: %v", form, err)
			continue
		}
		sent := set.Config(AuthNo).Certificates[0].Certificate
		if len(sent) != 2 || !bytes.Equal(sent[1], issuer.Bytes) {
			t.Errorf("%s: the chain has %d certificates, want the server's and its issuer's", form, len(sent))
		}
	}
}
