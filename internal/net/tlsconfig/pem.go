package tlsconfig

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"sigrun/internal/base/textfile"
)

const pemBegin, pemEnd = "-----BEGIN ", "-----END "

var (
	errNoCertificate = errors.New("no certificate found")
	errMixed         = errors.New("the file mixes UTF-16 and UTF-8. Save it as UTF-8")
)

// pemBlock is a block of a PEM file, with the number of its first line.
type pemBlock struct {
	*pem.Block
	line int
}

// parsePEM returns the blocks of a file, and ignores the text between them. Unlike pem.Decode, it skips no block that
// is damaged.
func parsePEM(file []byte) (blocks []pemBlock, err error) {
	lines, err := textfile.Lines(file)
	if err != nil {
		return nil, fmt.Errorf("not a PEM file: %w", err)
	}
	var text []byte // of the open block
	first := 0      // its line, or 0 between blocks
	for number, line := range pemLines(lines) {
		if first == 0 && strings.HasPrefix(line, pemBegin) {
			text, first = nil, number
		} else if first == 0 && isBrokenMarker(line) {
			return nil, errDamaged(number)
		} else if strings.HasPrefix(line, pemBegin) {
			return nil, errDamaged(first)
		}
		text = append(append(text, line...), '\n')
		if first != 0 && strings.HasPrefix(line, pemEnd) {
			block, _ := pem.Decode(text)
			if block == nil {
				return nil, errDamaged(first)
			}
			blocks, first = append(blocks, pemBlock{block, first}), 0
		}
	}

	switch last := lines[len(lines)-1]; {
	case first != 0:
		return nil, errDamaged(first)
	case last != "" && strings.HasPrefix(pemBegin, last):
		return nil, errDamaged(len(lines))
	case bytes.Contains(file, []byte(pemBegin)) && bytes.IndexByte(file, 0) >= 0: // decoding has garbled that part
		return nil, errMixed
	}
	return blocks, nil
}

func errDamaged(line int) error {
	return fmt.Errorf("the PEM block at line %d is truncated or damaged", line)
}

// pemLines numbers the lines. It parts the two markers that share a line where a joined file lacked its last newline.
func pemLines(lines []string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range lines {
			if at := strings.Index(line, pemBegin); at > 0 && strings.HasPrefix(line, pemEnd) {
				if !yield(i+1, strings.TrimSuffix(line[:at], "\ufeff")) {
					return
				}
				line = line[at:]
			}
			if !yield(i+1, line) {
				return
			}
		}
	}
}

// isBrokenMarker reports whether a line between blocks was meant to begin or end one. Word processors change dashes.
func isBrokenMarker(line string) bool {
	markers := []string{pemBegin, pemEnd, "BEGIN CERTIFICATE", "END CERTIFICATE", "BEGIN TRUSTED", "END TRUSTED"}
	line, _, _ = strings.Cut(line, "#")
	return slices.ContainsFunc(markers, func(marker string) bool { return strings.Contains(line, marker) })
}

// parseCerts returns all certificates of a file, or fails. It ignores keys and revocation lists.
func parseCerts(file []byte) (all []*x509.Certificate, err error) {
	blocks, err := parsePEM(file)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		var c *x509.Certificate
		switch block.Type {
		case "CERTIFICATE", "X509 CERTIFICATE":
			c, err = x509.ParseCertificate(block.Bytes)
		case "TRUSTED CERTIFICATE":
			c, err = parseTrusted(block.Bytes)
		case "PKCS7", "PKCS #7 SIGNED DATA", "CMS":
			err = errors.New(`it is in PKCS #7. Convert it with "openssl pkcs7 -print_certs"`)
		default:
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("the certificate at line %d cannot be read: %w", block.line, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errNoCertificate
	}
	return all, nil
}

// The purposes in OpenSSL's trust settings.
var (
	oidAnyUse = asn1.ObjectIdentifier{2, 5, 29, 37, 0}
	oidUses   = map[x509.ExtKeyUsage]asn1.ObjectIdentifier{
		x509.ExtKeyUsageServerAuth: {1, 3, 6, 1, 5, 5, 7, 3, 1},
		x509.ExtKeyUsageClientAuth: {1, 3, 6, 1, 5, 5, 7, 3, 2},
	}
)

// parseTrusted reads a certificate that OpenSSL's trust settings may follow. Such bundles also list authorities in
// order to distrust them, so the settings narrow the key usages of the result, which x509 enforces for a whole chain.
func parseTrusted(der []byte) (*x509.Certificate, error) {
	var raw asn1.RawValue
	rest, err := asn1.Unmarshal(der, &raw)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(raw.FullBytes)
	if err != nil || len(rest) == 0 {
		return c, err
	}
	var settings struct {
		Trust  []asn1.ObjectIdentifier `asn1:"optional"`
		Reject []asn1.ObjectIdentifier `asn1:"optional,tag:0"`
	}
	if !unmarshal(rest, &settings) {
		return nil, errors.New("its trust settings are damaged")
	}

	own := c.ExtKeyUsage
	unlimited := len(own)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(own, x509.ExtKeyUsageAny)
	var allowed []x509.ExtKeyUsage
	for use, oid := range oidUses {
		covers := func(listed asn1.ObjectIdentifier) bool { return listed.Equal(oid) || listed.Equal(oidAnyUse) }
		trusted := len(settings.Trust) == 0 || slices.ContainsFunc(settings.Trust, covers)
		if trusted && !slices.ContainsFunc(settings.Reject, covers) && (unlimited || slices.Contains(own, use)) {
			allowed = append(allowed, use)
		}
	}
	// The meaningless usage is there because none at all would mean any.
	c.ExtKeyUsage, c.UnknownExtKeyUsage = allowed, []asn1.ObjectIdentifier{{0, 0}}
	return c, nil
}
