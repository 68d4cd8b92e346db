package client

import (
	"strings"
)

// AddressUsage is the help for the options that name a server.
const AddressUsage = `  -h HOST, -p PORT         the server; this machine and 6379 by default
  -s PATH                  connect to a Unix socket
  -u URL                   redis://[[user:]password@]host[:port], or rediss://... for TLS
`

// LoginUsage is the help for the user, the password and TLS.
const LoginUsage = `  --user NAME              the ACL user to log in as
  -a, --pass PASSWORD      the password; VALKEYCLI_AUTH or REDISCLI_AUTH is safer
  --tls                    use TLS
  --cacert FILE            the CA certificates to trust; the system's by default
  --cacertdir DIR          a directory of CA certificates
  --insecure               trust any certificate
  --cert FILE, --key FILE  the client's certificate and key
  --sni NAME               the server name to send, and to expect in the certificate
  --no-verify-hostname     accept a trusted certificate for any name
  --tls-ciphers LIST       the ciphers for TLS 1.2, in OpenSSL's notation
  --tls-ciphersuites LIST  the cipher suites for TLS 1.3
`

// MayHoldPassword reports whether text may contain a URL, and so must not be shown.
func MayHoldPassword(text string) bool {
	return strings.Contains(text, "@") || strings.Contains(text, "://")
}
