package client

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"

	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
)

// PasswordSource says where a tool looks for a password that is not on its command line. The zero value reads only
// VALKEYCLI_AUTH and REDISCLI_AUTH.
type PasswordSource struct {
	// Role, such as "source", adds SIGRUN_SOURCE_PASSWORD and SIGRUN_SOURCE_PASSWORD_FILE, which come first.
	Role string
	// RoleOnly ignores the variables of valkey-cli, which do not say which of two servers they are for.
	RoleOnly bool
}

// CLIPassword returns the password in VALKEYCLI_AUTH or REDISCLI_AUTH, or "".
func CLIPassword(getenv func(string) string) string {
	return cmp.Or(getenv("VALKEYCLI_AUTH"), getenv("REDISCLI_AUTH"))
}

// Complete returns the user and the password to log in with, given those of the command line.
func (s PasswordSource) Complete(user, password string, getenv func(string) string) (string, string, error) {
	if password != "" {
		return user, password, nil
	}
	password, err := s.RolePassword(getenv)
	if err != nil || password != "" || s.RoleOnly {
		return user, password, err
	}
	password = CLIPassword(getenv)
	if password != "" {
		// These variables often stay set in a shell. A server without a password accepts AUTH only with a user name.
		user = cmp.Or(user, "default")
	}
	return user, password, nil
}

// RolePassword returns the password from SIGRUN_<ROLE>_PASSWORD or the file named by SIGRUN_<ROLE>_PASSWORD_FILE, or
// "".
func (s PasswordSource) RolePassword(getenv func(string) string) (string, error) {
	if s.Role == "" {
		return "", nil
	}
	password := getenv(s.variable())
	path := getenv(s.variable() + "_FILE")
	if password != "" || path == "" {
		return password, nil
	}
	content, err := vfs.ReadFile(vfs.OS(""), path)
	if err != nil {
		return "", fmt.Errorf("cannot read %s_FILE: %s", s.variable(), vfs.Reason(err))
	}
	if password, err = textfile.Secret(content); err != nil {
		return "", fmt.Errorf("%s_FILE: %w", s.variable(), err)
	}
	return password, nil
}

// PasswordFile is a file whose password may be replaced at any time, as the short-lived tokens of IAM are. It is safe
// for concurrent use.
type PasswordFile struct {
	// Accepted is set once a server has accepted a password from the file. A later refusal may then only mean that the
	// server has learned the next password first.
	Accepted atomic.Bool

	path string
}

// File returns the file from which Complete takes the password if the command line has none. It returns nil if there is
// no such file, or if that is a pipe, which can be read only once.
func (s PasswordSource) File(getenv func(string) string) *PasswordFile {
	path := getenv(s.variable() + "_FILE")
	info, err := vfs.OS("").Stat(path)
	if s.Role == "" || getenv(s.variable()) != "" || err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return &PasswordFile{path: path}
}

// read returns "" while the file is being replaced.
func (f *PasswordFile) read() string {
	content, _ := vfs.ReadFile(vfs.OS(""), f.path)
	password, _ := textfile.Secret(content)
	return password
}

func (s PasswordSource) variable() string { return "SIGRUN_" + strings.ToUpper(s.Role) + "_PASSWORD" }

// Hint returns a sentence that says how to give the password.
func (s PasswordSource) Hint() string {
	if s.RoleOnly {
		return fmt.Sprintf("Put the password of the %s in %s.", s.Role, s.variable())
	}
	variables := "VALKEYCLI_AUTH or REDISCLI_AUTH"
	if s.Role != "" {
		variables = s.variable() + ", " + variables
	}
	return "Give the password with -a, or in " + variables + ". For an ACL user, add --user."
}

// IsAuthError reports whether err tells of a missing or wrong password. It looks at the text, because the tools put
// replies into messages of their own.
func IsAuthError(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "NOAUTH ") || strings.Contains(err.Error(), "WRONGPASS "))
}

// WithHint adds the hint to an error about a missing or wrong password. It returns any other err as it is.
func WithHint(err error, hint string) error {
	if hint == "" || !IsAuthError(err) {
		return err
	}
	return fmt.Errorf("%w\n%s", err, hint)
}
