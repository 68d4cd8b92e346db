package harness

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// WithSlowSyncs returns k under the program strace, which delays each sync by 5 ms and stops no other system call.
func (k Kind) WithSlowSyncs(strace string) Kind {
	options := strings.Fields("-D -f -qq --seccomp-bpf -e trace=fdatasync -e inject=fdatasync:delay_exit=5000")
	command := k.Command
	k.Command = func(tb testing.TB) []string {
		return slices.Concat([]string{strace, "-o", os.DevNull}, options, command(tb))
	}
	return k
}
