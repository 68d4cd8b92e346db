package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func TestCheckConfig(t *testing.T) {
	for _, c := range []struct {
		text    string
		options []string
		want    []string // the beginning of each finding, after the file's name
		status  int
	}{
		{text: "port 1\nlogfile log\nappendonly yes\nuser a on +get"},
		{text: "\nio-threads 4", want: []string{":2: note: 'io-threads'"}},
		{text: "user a +nothing\nrename-command nothing x", want: []string{":1: error", ":2: error"}, status: 1},
		{text: "memory-limit 100mb\ndatabase-maxmemory 3 90mb", want: []string{": error: database"}, status: 1},
		{text: "aclfile missing.acl", want: []string{": error: Aborting"}, status: 1},
		{
			text:    "sentinel monitor m ::1 1 1\nsentinel myid x\nsentinel auth-pass n x",
			options: []string{sentinelFlag}, want: []string{":2: error", ":3: error"}, status: 1,
		},
	} {
		dir, file := t.TempDir(), filepath.Join(t.TempDir(), "t.conf")
		testkit.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "%s\ndir %s", c.text, testkit.Quote(dir)), 0o600))
		args := append([]string{file}, c.options...)
		findings := checkConfig(args...)
		if len(findings) != len(c.want) {
			t.Fatalf("%q: got %v, want %q", c.text, findings, c.want)
		}
		for i, f := range findings {
			if !strings.HasPrefix(f.String(), file+c.want[i]) {
				t.Errorf("%q: got %v, want %q", c.text, f, c.want[i])
			}
		}
		if status := run(append([]string{"sigrun", "check-config"}, args...)); status != c.status {
			t.Errorf("%q: exit status %d, want %d", c.text, status, c.status)
		}
		if made, _ := os.ReadDir(dir); len(made) > 0 {
			t.Errorf("%q: the check has created %v", c.text, made)
		}
	}
}
