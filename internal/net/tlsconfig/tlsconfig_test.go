package tlsconfig

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// files are the files of a test: server.crt and server.key, ca.crt.
type files struct {
	*vfs.Mem
	ca *testkit.Authority
}

func newFiles(t *testing.T) *files {
	f := &files{vfs.NewMem(), testkit.NewAuthority(t, testkit.Cert{Name: "CA"})}
	f.pair(t, "server", testkit.Cert{Name: "server"})
	f.write(t, "ca.crt", f.ca.PEM)
	return f
}

func (f *files) write(t *testing.T, name string, b []byte) {
	t.Helper()
	testkit.NoError(t, vfs.WriteFileAtomic(f, "/"+name, b, 0o600))
}

func (f *files) pair(t *testing.T, name string, c testkit.Cert) {
	t.Helper()
	cert, key := f.ca.Issue(c)
	f.write(t, name+".crt", cert)
	f.write(t, name+".key", key)
}

// usual are the settings for the files of newFiles.
func usual() Options {
	return Options{
		CertFile: "/server.crt", KeyFile: "/server.key", CACertFile: "/ca.crt", NeedCA: true, Resume: true,
		ResumeSeconds: 300,
	}
}

// Load rejects unusable settings and files with an error that says why.
func TestRefusals(t *testing.T) {
	f := newFiles(t)
	f.write(t, "empty", nil)
	f.write(t, "text", []byte("hello"))
	f.pair(t, "expired", testkit.Cert{Name: "old", From: -48 * time.Hour})
	f.pair(t, "early", testkit.Cert{Name: "new", From: time.Hour})
	f.write(t, "old-ca.crt", testkit.NewAuthority(t, testkit.Cert{Name: "old", From: -48 * time.Hour}).PEM)
	testkit.NoError(t, f.MkdirAll("/old", 0o700))
	f.write(t, "old/a.crt", testkit.NewAuthority(t, testkit.Cert{Name: "old", From: -48 * time.Hour}).PEM)
	for _, c := range []struct {
		change func(o *Options)
		want   string
	}{
		{func(o *Options) { o.CertFile = "" }, "No tls-cert-file configured!"},
		{func(o *Options) { o.KeyFile = "" }, "No tls-key-file configured!"},
		{func(o *Options) { o.CACertFile = "" }, "Either tls-ca-cert-file or tls-ca-cert-dir must be specified"},
		{func(o *Options) { o.CertFile = "/nix" }, "Failed to load certificate: /nix: No such file"},
		{func(o *Options) { o.CertFile = "/empty" }, "Failed to load certificate: /empty: "},
		{func(o *Options) { o.CertFile = "/expired.crt" }, "Server TLS certificate is invalid. Aborting"},
		{func(o *Options) { o.CertFile = "/early.crt" }, "Server TLS certificate is invalid. Aborting"},
		{func(o *Options) { o.KeyFile = "/nix" }, "Failed to load private key: /nix: No such file"},
		{func(o *Options) { o.KeyFile = "/text" }, "Failed to load private key: /text: no private key"},
		{
			func(o *Options) { o.KeyFile = "/expired.key" },
			"Failed to load private key: /expired.key: tls: private key does not match",
		},
		{
			func(o *Options) { o.CACertFile = "/nix" },
			"Failed to configure CA certificate(s) file/directory: /nix: No such",
		},
		{
			func(o *Options) { o.CACertFile = "/text" },
			"Failed to configure CA certificate(s) file/directory: /text: no cert",
		},
		{func(o *Options) { o.CACertFile = "/old-ca.crt" }, "One or more loaded CA certificates are invalid."},
		{func(o *Options) { o.CACertDir = "/nix" }, "Failed to open CA certificate directory: /nix: No such"},
		{func(o *Options) { o.CACertDir = "/old" }, "One or more loaded CA certificates are invalid."},
		{
			func(o *Options) { o.ClientCertFile, o.ClientKeyFile = "/expired.crt", "/expired.key" },
			"Client TLS certificate is invalid.",
		},
		{
			func(o *Options) { o.ClientCertFile, o.ClientKeyFile = "/server.crt", "/nix" },
			"Failed to load private key: /nix",
		},
		{func(o *Options) { o.DHParamsFile = "/nix" }, "Failed to load /nix: No such"},
		{func(o *Options) { o.DHParamsFile = "/text" }, "/text: failed to read DH params."},
		{func(o *Options) { o.Protocols = "TLSv1.2 SSLv3" }, "Invalid tls-protocols specified."},
		{func(o *Options) { o.Protocols = "TLSv1.2  TLSv1.3" }, "Invalid tls-protocols specified."},
		{func(o *Options) { o.Ciphers = "RC4:eNULL" }, "Failed to configure ciphers: RC4:eNULL"},
		{func(o *Options) { o.Ciphersuites = "TLS_NIX" }, "Failed to configure ciphersuites: TLS_NIX"},
		{func(o *Options) { o.Ciphersuites = "TLS_AES_128_CCM_SHA256" }, "Failed to configure ciphersuites: TLS_AES"},
	} {
		o := usual()
		c.change(&o)
		if _, err := Load(f, clock.Real, o); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

// TestSet checks the certificate details in a Set, and Set.Same.
func TestSet(t *testing.T) {
	f := newFiles(t)
	load := func(o Options) *Set {
		t.Helper()
		set, err := Load(f, clock.Real, o)
		testkit.NoError(t, err)
		return set
	}
	first := load(usual())
	if first.Server.Serial == "" || first.CA.Serial == "" || first.Client.Serial != "" {
		t.Errorf("got %+v, want serials for Server and CA only", first)
	}
	if !first.Same(load(usual())) {
		t.Error("Same = false for unchanged files, want true")
	}
	f.pair(t, "server", testkit.Cert{Name: "server"})
	second := load(usual())
	if first.Same(second) || first.Server.Serial == second.Server.Serial {
		t.Error("Same or the serial does not reflect a new server certificate")
	}
	// With several CAs, Set.CA describes the one that expires first.
	sooner := testkit.NewAuthority(t, testkit.Cert{Name: "sooner", For: 2 * time.Hour})
	f.write(t, "both.crt", slices.Concat(f.ca.PEM, sooner.PEM))
	testkit.NoError(t, f.MkdirAll("/dir", 0o700))
	f.write(t, "dir/sooner.pem", sooner.PEM)
	f.write(t, "dir/README", []byte("no certificate"))
	o := usual()
	o.CACertFile = "/both.crt"
	both := load(o)
	if left := both.CA.Expires - time.Now().Unix(); left < 3000 || left > 3600 {
		t.Errorf("the CA expires in %d seconds, want 3000 to 3600", left)
	}
	o = usual()
	o.CACertDir, o.DHParamsFile = "/dir", "/dh"
	f.write(t, "dh", pem.EncodeToMemory(&pem.Block{Type: "DH PARAMETERS", Bytes: []byte{1}}))
	if s := load(o); s.CA != both.CA || len(s.Notes) != 2 { // for the README and the DH parameters
		t.Errorf("%+v, want %+v", s, both.CA)
	}
	for n, want := range map[int64]string{0: "0", 10: "0A", 0x1ab: "01AB", -5: "-05"} {
		template := &x509.Certificate{SerialNumber: big.NewInt(n)}
		if got := infoOf(template).Serial; got != want {
			t.Errorf("serial %d is %q, want %q", n, got, want)
		}
	}
}

// TestEncryptedKeys reads keys that a passphrase protects.
func TestEncryptedKeys(t *testing.T) {
	f := newFiles(t)
	plain, err := vfs.ReadFile(f, "/server.key")
	testkit.NoError(t, err)
	block, _ := pem.Decode(plain)
	f.write(t, "pkcs8.key", encryptPKCS8(t, block.Bytes, "secret"))
	//lint:ignore SA1019 such files exist
	old, err := x509.EncryptPEMBlock(zeros{}, "PRIVATE KEY", block.Bytes, []byte("secret"), x509.PEMCipherAES256)
	testkit.NoError(t, err)
	f.write(t, "old.key", pem.EncodeToMemory(old))
	for _, name := range []string{"pkcs8.key", "old.key"} {
		for pass, ok := range map[string]bool{"secret": true, "": false, "wrong": false} {
			o := usual()
			o.KeyFile, o.KeyPass = "/"+name, pass
			_, err := Load(f, clock.Real, o)
			if ok != (err == nil) || !ok && !strings.Contains(err.Error(), errPass.Error()) {
				t.Errorf("%s with %q: got %v, want success = %v, or else errPass", name, pass, err, ok)
			}
		}
	}
	for i := range 2000 { // some wrong passphrases yield valid padding
		if _, err := plainKey(pem.EncodeToMemory(old), "wrong"+strconv.Itoa(i)); err != errPass {
			t.Fatalf("passphrase wrong%d: got %v, want errPass", i, err)
		}
	}
}

// encryptPKCS8 is what decryptPKCS8 undoes.
func encryptPKCS8(t *testing.T, der []byte, pass string) []byte {
	t.Helper()
	salt, iv := []byte("saltsalt"), []byte("0123456789abcdef")
	secret, err := pbkdf2.Key(sha256.New, pass, salt, 2048, 32)
	testkit.NoError(t, err)
	cbc, err := aes.NewCipher(secret)
	testkit.NoError(t, err)
	pad := 16 - len(der)%16
	data := append(slices.Clone(der), []byte(strings.Repeat(string(rune(pad)), pad))...)
	cipher.NewCBCEncrypter(cbc, iv).CryptBlocks(data, data)
	marshal := func(v any) asn1.RawValue {
		b, err := asn1.Marshal(v)
		testkit.NoError(t, err)
		return asn1.RawValue{FullBytes: b}
	}
	prf := pkix.AlgorithmIdentifier{
		Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 2, 9}, Parameters: asn1.NullRawValue,
	}
	params := marshal(pbes2Params{
		KDF: pkix.AlgorithmIdentifier{
			Algorithm: oidPBKDF2, Parameters: marshal(pbkdf2Params{Salt: salt, Rounds: 2048, PRF: prf}),
		},
		Cipher: pkix.AlgorithmIdentifier{
			Algorithm: asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 42}, Parameters: marshal(iv),
		},
	})
	key := marshal(encryptedKey{pkix.AlgorithmIdentifier{Algorithm: oidPBES2, Parameters: params}, data})
	return pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: key.FullBytes})
}

// FuzzEncryptedKey checks that no input makes decryptPKCS8 panic.
func FuzzEncryptedKey(f *testing.F) {
	f.Add([]byte("0"))
	f.Fuzz(func(t *testing.T, der []byte) {
		var p encryptedKey
		if unmarshal(der, &p) && len(der) > 4096 {
			return
		}
		_, _ = decryptPKCS8(der, "x") // any result is acceptable
	})
}

// TestCiphers reads cipher lists as OpenSSL does, as far as crypto/tls has the
// suites.
func TestCiphers(t *testing.T) {
	for list, want := range map[string]string{
		"ECDHE-RSA-AES128-GCM-SHA256": "ECDHE-RSA-AES128-GCM-SHA256",
		"ECDHE+AESGCM:!AES128": "ECDHE-ECDSA-AES256-GCM-SHA384 " +
			"ECDHE-RSA-AES256-GCM-SHA384",
		"DEFAULT:!kRSA:!SHA1:!SHA256:!CHACHA20:!aECDSA": "ECDHE-RSA-AES256-GCM-SHA384 " +
			"ECDHE-RSA-AES128-GCM-SHA256",
		"-ALL:AES128-SHA256":                                        "AES128-SHA256",
		"AES128-SHA256:AES256-SHA":                                  "AES128-SHA256 AES256-SHA",
		"kRSA:-AES128:AES128-SHA@SECLEVEL=1":                        "AES256-GCM-SHA384 AES256-SHA",
		"!AES128-SHA:AES128-SHA":                                    "",
		"HIGH:!aNULL:!ECDHE:@STRENGTH:!AES256":                      "AES128-GCM-SHA256 AES128-SHA256 AES128-SHA",
		"DHE-RSA-AES128-GCM-SHA256 ECDHE-ECDSA-CHACHA20-POLY1305,x": "ECDHE-ECDSA-CHACHA20-POLY1305",
	} {
		var got []string
		for _, id := range parseCiphers(list) {
			got = append(got, suites[slices.IndexFunc(suites, func(s suite) bool { return s.id == id })].name)
		}
		if text := strings.Join(got, " "); text != want {
			t.Errorf("%s is %q, want %q", list, text, want)
		}
	}
}

// shake runs a TLS handshake, after which the client reads a byte from the server. It returns the client's and the
// server's state.
func shake(t *testing.T, server, client *tls.Config) (state, seen tls.ConnectionState, err error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	defer ln.Close()
	done := make(chan error, 1)
	go func() {
		nc, err := ln.Accept()
		if err == nil {
			s := tls.Server(nc, server)
			if err = s.Handshake(); err == nil {
				_, err = s.Write([]byte("x"))
			}
			seen = s.ConnectionState()
			s.Close()
		}
		done <- err
	}()
	c, err := tls.Dial("tcp", ln.Addr().String(), client)
	if err == nil {
		_, err = io.ReadFull(c, make([]byte, 1)) // also receives the session ticket
		state = c.ConnectionState()
		c.Close()
	}
	failed := <-done
	if err == nil {
		err = failed
	}
	return state, seen, err
}

// TestVersions: clients get a version and a suite that the settings allow, or nothing.
func TestVersions(t *testing.T) {
	f := newFiles(t)
	client := f.ca.Client(&testkit.Cert{Name: "c"})
	for _, c := range []struct {
		protocols, ciphers, suites string
		min, max                   uint16
		want                       string
	}{
		{"", "", "", tls.VersionTLS12, tls.VersionTLS13, "TLS 1.3"},
		{"", "", "", tls.VersionTLS12, tls.VersionTLS12, "TLS 1.2"},
		{"", "", "", tls.VersionTLS10, tls.VersionTLS11, "refused"},
		{"TLSv1.2", "", "", tls.VersionTLS12, tls.VersionTLS13, "TLS 1.2"},
		{"tlsv1.3", "", "", tls.VersionTLS12, tls.VersionTLS12, "refused"},
		{"TLSv1.1", "DEFAULT", "", tls.VersionTLS10, tls.VersionTLS13, "TLS 1.1"},
		{"TLSv1.1 TLSv1.3", "DEFAULT", "", tls.VersionTLS10, tls.VersionTLS12, "refused"},
		{"", "ECDHE-ECDSA-AES256-GCM-SHA384", "", tls.VersionTLS12, tls.VersionTLS12, "TLS 1.2"},
		{"", "ECDHE-RSA-AES256-GCM-SHA384", "", tls.VersionTLS12, tls.VersionTLS12, "refused"},
		{"", "", "TLS_AES_256_GCM_SHA384", tls.VersionTLS12, tls.VersionTLS13, "TLS 1.2"},
		{"TLSv1.3", "", "TLS_CHACHA20_POLY1305_SHA256", tls.VersionTLS12, tls.VersionTLS13, "refused"},
		{
			"TLSv1.3", "", "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256",
			tls.VersionTLS13, tls.VersionTLS13, "TLS 1.3",
		},
	} {
		o := usual()
		o.Protocols, o.Ciphers, o.Ciphersuites = c.protocols, c.ciphers, c.suites
		set, err := Load(f, clock.Real, o)
		testkit.NoError(t, err)
		cfg := client.Clone()
		cfg.MinVersion, cfg.MaxVersion = c.min, c.max
		state, _, err := shake(t, set.Config(AuthYes), cfg)
		got := "refused"
		if err == nil {
			got = tls.VersionName(state.Version)
		}
		if got != c.want {
			t.Errorf("%+v: got %s, %v, want %s", c, got, err, c.want)
		}
	}
}

// TestClientCertificates tries no certificate, a bad one and a good one under each setting.
func TestClientCertificates(t *testing.T) {
	f := newFiles(t)
	set, err := Load(f, clock.Real, usual())
	testkit.NoError(t, err)
	stranger := testkit.NewAuthority(t, testkit.Cert{Name: "CA"}).Client(&testkit.Cert{Name: "stranger"})
	stranger.RootCAs = f.ca.Client(nil).RootCAs
	for name, c := range map[string]struct {
		client *tls.Config
		in     [numAuths]bool
	}{
		"good": {f.ca.Client(&testkit.Cert{Name: "good"}), [numAuths]bool{true, true, true, true}},
		"none": {f.ca.Client(nil), [numAuths]bool{true, false, true, false}},
		"expired": {
			f.ca.Client(&testkit.Cert{Name: "old", From: -48 * time.Hour}), [numAuths]bool{true, false, false, false},
		},
		"stranger": {stranger, [numAuths]bool{true, false, false, false}},
	} {
		// Force the client to send its certificate, even if the server would not accept it.
		for _, pair := range c.client.Certificates {
			c.client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return &pair, nil
			}
		}
		for a := range numAuths {
			if _, _, err := shake(t, set.Config(a), c.client); c.in[a] != (err == nil) {
				t.Errorf("%s with Auth %d: got %v, want success = %v", name, a, err, c.in[a])
			}
		}
	}
}

// TestNames reads the names in a certificate. They count only if the certificate was verified.
func TestNames(t *testing.T) {
	f := newFiles(t)
	set, err := Load(f, clock.Real, usual())
	testkit.NoError(t, err)
	client := f.ca.Client(&testkit.Cert{Name: "alice", URIs: []string{"urn:user:one", "spiffe://here/two"}})
	_, seen, err := shake(t, set.Config(AuthOptional), client)
	testkit.NoError(t, err)
	if got := fmt.Sprint(CommonName(&seen), URIs(&seen)); got != "[alice] [urn:user:one spiffe://here/two]" {
		t.Errorf("names = %s, want [alice] [urn:user:one spiffe://here/two]", got)
	}
	_, seen, err = shake(t, set.Config(AuthNo), client)
	testkit.NoError(t, err)
	if got := fmt.Sprint(CommonName(&seen), URIs(&seen)); got != "[] []" {
		t.Errorf("names with AuthNo = %s, want none", got)
	}
}

// TestNameWithNUL: a name is taken whole or not at all. Code that reads "alice\x00.example" up to
// the zero byte lets in alice, for whom the authority never signed.
func TestNameWithNUL(t *testing.T) {
	for name, want := range map[string]string{"alice": "[alice]", "alice\x00.example": "[]", "\x00": "[]", "": "[]"} {
		cert := &x509.Certificate{
			Subject: pkix.Name{Names: []pkix.AttributeTypeAndValue{{Type: oidCommonName, Value: name}}},
		}
		seen := tls.ConnectionState{
			PeerCertificates: []*x509.Certificate{cert}, VerifiedChains: [][]*x509.Certificate{{cert}},
		}
		if got := fmt.Sprint(CommonName(&seen)); got != want {
			t.Errorf("CommonName for %q = %s, want %s", name, got, want)
		}
	}
}

// TestResumption: sessions are resumed until their time is over, and not at all if
// that is not wanted; a new Set knows none of the sessions of an older one.
func TestResumption(t *testing.T) {
	f := newFiles(t)
	clk := clock.NewManual(clock.Real.Wall())
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		client := f.ca.Client(&testkit.Cert{Name: "c"})
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		client.MaxVersion = version
		load := func(change func(o *Options)) *tls.Config {
			o := usual()
			change(&o)
			set, err := Load(f, clk, o)
			testkit.NoError(t, err)
			return set.Config(AuthYes)
		}
		check := func(cfg *tls.Config, want bool) {
			t.Helper()
			state, _, err := shake(t, cfg, client)
			testkit.NoError(t, err)
			if state.DidResume != want {
				t.Errorf("%s: DidResume = %v, want %v", tls.VersionName(version), state.DidResume, want)
			}
		}
		with := load(func(*Options) {})
		check(with, false)
		check(with, true)
		clk.Advance(200 * time.Second)
		check(with, true)
		clk.Advance(301 * time.Second)
		check(with, false)
		check(with, true)
		check(load(func(*Options) {}), false)
		without := load(func(o *Options) { o.Resume = false })
		check(without, false)
		check(without, false)
	}
}

// zeros is a fake random source that yields only zeros. Nothing encrypted here is secret.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }
