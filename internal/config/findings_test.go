package config

import (
	"fmt"
	"strings"
	"testing"
)

func check(t *testing.T, files map[string]string, args ...string) (report string) {
	_, findings := Check(args, Options{FS: Files(tree(t, files)), WorkDir: "/data"})
	for _, f := range findings {
		report += f.String() + "\n"
	}
	return report
}

func TestCheckReportsEveryLine(t *testing.T) {
	got := check(t, map[string]string{
		"/data/t.conf": `hz x
include missing.conf
include u.conf
list-compress-depth 1
activerehashing yes
lookahead 4
dynamic-hz yes
rdbcompression zstd
requirepass top secret
cluster-enabled yes
replicaof a 1`,
		"/data/u.conf": "\nmaxmemroy 1",
	}, "t.conf", "--timeout", "y")
	const want = `command line: error: 'timeout "y"': argument couldn't be parsed into an integer
/data/t.conf: error: replicaof directive not allowed in cluster mode
/data/t.conf:1: error: 'hz x': argument couldn't be parsed into an integer
/data/t.conf:2: error: 'include missing.conf': Fatal error, can't open config file 'missing.conf': No such file or directory
/data/t.conf:4: note: The setting 'list-compress-depth' is accepted, but has no effect yet.
/data/t.conf:6: note: Skipping 'lookahead': it is a setting of Redis 8 and has no effect here.
/data/t.conf:7: note: 'dynamic-hz' is obsolete and has no effect.
/data/t.conf:8: note: 'rdbcompression zstd' is treated as yes, which means LZF.
/data/t.conf:9: error: 'requirepass (redacted)': wrong number of arguments
/data/u.conf:2: error: 'maxmemroy 1': Bad directive or wrong number of arguments. Did you mean 'maxmemory'?
`
	if got != want {
		t.Errorf("--- got\n%s--- want\n%s", got, want)
	}
}

func TestCheckHasNoLimitOnErrors(t *testing.T) {
	const n = 2 * maxMistakes
	got := check(t, map[string]string{"/data/t.conf": strings.Repeat("hz x\n", n)}, "t.conf")
	if strings.Count(got, "\n") != n || !strings.Contains(got, fmt.Sprintf("t.conf:%d: error", n)) {
		t.Errorf("got %s, want %d errors", got, n)
	}
}

func TestTrailingCommentIsNamed(t *testing.T) {
	const loads, hinted, plain = "no error", "an error with the hint", "an error without the hint"
	for text, want := range map[string]string{
		"maxmemory 1gb # note":       hinted,
		"maxmemory 1gb\t#note":       hinted,
		"maxmemory 1gb # don't":      hinted,
		"save 60 1 # note":           hinted,
		`requirepass "a # b" # note`: hinted,
		"bind 127.0.0.1 # note":      hinted,
		"bind ::1 # note\nport 0":    loads, // as in Valkey, which never uses the addresses
		"requirepass #abc":           loads,
		"requirepass a#b":            loads,
		`requirepass "a # b"`:        loads,
		"rename-command keys #x":     loads,
		"requirepass #abc def":       plain,
		`maxmemory "1gb # note"`:     plain,
		"maxmemory 1gb#note":         plain,
		"user a\nuser a on #c0ffee":  plain,
		"user a\nuser a on #note":    hinted,
	} {
		got := loads
		if _, err := Load([]string{"-"}, Options{Stdin: strings.NewReader(text)}); err != nil {
			got = plain
			if strings.Contains(err.Error(), commentHint) {
				got = hinted
			}
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
