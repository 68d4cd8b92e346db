package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// suite is a cipher suite for TLS 1.2 or older. name is its OpenSSL name, and words lists the cipher list keywords that
// select it.
type suite struct {
	name  string
	id    uint16
	words string
}

// suites lists the cipher suites that both crypto/tls and common OpenSSL builds support.
var suites = []suite{
	{
		"ECDHE-ECDSA-AES256-GCM-SHA384", tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
		"ECDHE ECDSA AES256 GCM SHA384 AEAD",
	},
	{"ECDHE-RSA-AES256-GCM-SHA384", tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, "ECDHE aRSA AES256 GCM SHA384 AEAD"},
	{"ECDHE-ECDSA-CHACHA20-POLY1305", tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE ECDSA CHACHA20 AEAD"},
	{"ECDHE-RSA-CHACHA20-POLY1305", tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE aRSA CHACHA20 AEAD"},
	{"ECDHE-ECDSA-AES128-GCM-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, "ECDHE ECDSA AES128 GCM AEAD"},
	{"ECDHE-RSA-AES128-GCM-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, "ECDHE aRSA AES128 GCM AEAD"},
	{"ECDHE-ECDSA-AES128-SHA256", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, "ECDHE ECDSA AES128 CBC SHA256"},
	{"ECDHE-RSA-AES128-SHA256", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256, "ECDHE aRSA AES128 CBC SHA256"},
	{"ECDHE-ECDSA-AES256-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, "ECDHE ECDSA AES256 CBC SHA1"},
	{"ECDHE-RSA-AES256-SHA", tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, "ECDHE aRSA AES256 CBC SHA1"},
	{"ECDHE-ECDSA-AES128-SHA", tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, "ECDHE ECDSA AES128 CBC SHA1"},
	{"ECDHE-RSA-AES128-SHA", tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, "ECDHE aRSA AES128 CBC SHA1"},
	{"AES256-GCM-SHA384", tls.TLS_RSA_WITH_AES_256_GCM_SHA384, "kRSA aRSA AES256 GCM SHA384 AEAD"},
	{"AES128-GCM-SHA256", tls.TLS_RSA_WITH_AES_128_GCM_SHA256, "kRSA aRSA AES128 GCM AEAD"},
	{"AES128-SHA256", tls.TLS_RSA_WITH_AES_128_CBC_SHA256, "kRSA aRSA AES128 CBC SHA256"},
	{"AES256-SHA", tls.TLS_RSA_WITH_AES_256_CBC_SHA, "kRSA aRSA AES256 CBC SHA1"},
	{"AES128-SHA", tls.TLS_RSA_WITH_AES_128_CBC_SHA, "kRSA aRSA AES128 CBC SHA1"},
}

// aliases maps further OpenSSL cipher list keywords to those in suite.words. An alias selects the suites that have any
// of its words; "" selects all.
var aliases = map[string]string{
	"ALL": "", "DEFAULT": "", "COMPLEMENTOFALL": "-", "HIGH": "", "TLSv1.2": "AEAD SHA256",
	"EECDH": "ECDHE", "kECDHE": "ECDHE", "kEECDH": "ECDHE", "ECDH": "ECDHE", "aECDSA": "ECDSA",
	"RSA": "kRSA", "AES": "AES128 AES256", "AESGCM": "GCM", "SHA": "SHA1", "CHACHA20POLY1305": "CHACHA20",
	"TLSv1": "SHA1", "TLSv1.0": "SHA1", "SSLv3": "SHA1",
}

// suites13 are the cipher suites of TLS 1.3.
var suites13 = map[string]uint16{
	"TLS_AES_128_GCM_SHA256":       tls.TLS_AES_128_GCM_SHA256,
	"TLS_AES_256_GCM_SHA384":       tls.TLS_AES_256_GCM_SHA384,
	"TLS_CHACHA20_POLY1305_SHA256": tls.TLS_CHACHA20_POLY1305_SHA256,
	// Names that OpenSSL knows and crypto/tls has not.
	"TLS_AES_128_CCM_SHA256":   0,
	"TLS_AES_128_CCM_8_SHA256": 0,
}

// has reports whether the OpenSSL cipher name or keyword word selects s.
func (s *suite) has(word string) bool {
	if s.name == word {
		return true
	}
	if means, known := aliases[word]; known {
		return means == "" || slices.ContainsFunc(strings.Fields(means), func(w string) bool {
			return slices.Contains(strings.Fields(s.words), w)
		})
	}
	return slices.Contains(strings.Fields(s.words), word)
}

// matches reports whether all parts of a term such as ECDHE+AESGCM select s.
func (s *suite) matches(term string) bool {
	for word := range strings.SplitSeq(term, "+") {
		if !s.has(word) {
			return false
		}
	}
	return true
}

// chosenSuites are the cipher suites that settings allow.
type chosenSuites struct {
	upTo12 []uint16 // nil for the defaults of crypto/tls
	only13 []uint16 // nil for all
}

// suites chooses cipher suites by tls-ciphers and tls-ciphersuites.
func (l *loader) suites(o Options) (c chosenSuites, err error) {
	if o.Ciphers != "" {
		c.upTo12 = parseCiphers(o.Ciphers)
		if len(c.upTo12) == 0 {
			return c, fmt.Errorf("Failed to configure ciphers: %s", o.Ciphers)
		}
	}
	if o.Ciphersuites == "" {
		return c, nil
	}
	for name := range strings.SplitSeq(o.Ciphersuites, ":") {
		id, known := suites13[name]
		if !known {
			return c, fmt.Errorf("Failed to configure ciphersuites: %s", o.Ciphersuites)
		}
		if id != 0 && !slices.Contains(c.only13, id) {
			c.only13 = append(c.only13, id)
		}
	}
	switch len(c.only13) {
	case 0:
		return c, fmt.Errorf("Failed to configure ciphersuites: %s", o.Ciphersuites)
	case 3:
		c.only13 = nil
		return c, nil
	}
	l.set.Notes = append(l.set.Notes,
		"tls-ciphersuites excludes suites that Go's TLS 1.3 cannot disable. Clients that offer them get TLS 1.2, or are refused if tls-protocols does not allow it.")
	return c, nil
}

// parseCiphers returns the suites that an OpenSSL cipher list selects. A plain term adds suites, a "-" prefix removes
// them, and "!" bans them permanently. Terms that start with "+" only reorder, and are ignored because crypto/tls uses
// its own order.
func parseCiphers(list string) (ids []uint16) {
	chosen, banned := map[uint16]bool{}, map[uint16]bool{}
	for _, term := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(":, ;", r) }) {
		if term[0] == '@' || term[0] == '+' {
			continue
		}
		bare := strings.TrimLeft(term, "!-")
		for i := range suites {
			s := &suites[i]
			switch {
			case !s.matches(bare):
			case term[0] == '!':
				banned[s.id] = true
			default:
				chosen[s.id] = term[0] != '-'
			}
		}
	}
	for i := range suites {
		if id := suites[i].id; chosen[id] && !banned[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

// versions is the set of protocol versions that are allowed.
type versions []uint16

var protocolNames = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

var errProtocols = errors.New(
	"Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.")

// parseProtocols parses tls-protocols. An empty list allows TLS 1.2 and 1.3.
func parseProtocols(list string) (v versions, err error) {
	if list == "" {
		return versions{tls.VersionTLS12, tls.VersionTLS13}, nil
	}
	for name := range strings.SplitSeq(list, " ") {
		version, known := protocolNames[strings.ToLower(name)]
		if !known {
			return nil, errProtocols
		}
		v = append(v, version)
	}
	return v, nil
}

// The errors for clients that crypto/tls itself would accept.
var (
	errVersion = errors.New("tls-protocols does not allow the version")
	errSuite   = errors.New("tls-ciphersuites does not allow the cipher suite")
)

// restrict makes c allow only the versions in v and, unless only13 is nil, only those TLS 1.3 suites. crypto/tls cannot
// disable TLS 1.3 suites. So a client that offers an excluded one is downgraded to TLS 1.2 if v allows it, and
// otherwise rejected if that suite is negotiated.
func (v versions) restrict(c *tls.Config, only13 []uint16) {
	c.MinVersion, c.MaxVersion = slices.Min(v), slices.Max(v)
	c.VerifyConnection = func(s tls.ConnectionState) error {
		switch {
		case !slices.Contains(v, s.Version):
			return errVersion
		case s.Version == tls.VersionTLS13 && only13 != nil && !slices.Contains(only13, s.CipherSuite):
			return errSuite
		}
		return nil
	}
	if only13 == nil || !slices.Contains(v, tls.VersionTLS12) || !slices.Contains(v, tls.VersionTLS13) {
		return
	}
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		for _, id := range hello.CipherSuites {
			if !slices.Contains(only13, id) && isSuite13(id) {
				older := c.Clone()
				older.MaxVersion = tls.VersionTLS12
				return older, nil
			}
		}
		return nil, nil
	}
}

func isSuite13(id uint16) bool {
	for _, known := range suites13 {
		if id == known {
			return id != 0
		}
	}
	return false
}
