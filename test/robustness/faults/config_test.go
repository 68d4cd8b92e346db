package faults

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

// longComment makes the file of settings take several pages.
var longComment = strings.Repeat("# "+strings.Repeat("-", 100)+"\n", 100)

// maxRewriting is how long settings are rewritten before the kill at most.
const maxRewriting = 5 * time.Millisecond

// TestKillInConfigRewrite is P12: whenever the server dies, the file of settings is
// the old one or the new one, whole.
func TestKillInConfigRewrite(t *testing.T) {
	if err := killsInRewrite(t, harness.Repeats(3, 10, 1000)); err != nil {
		t.Fatal(err)
	}
}

// TestControlConfigRewrite: a server that writes its settings in place is found out.
func TestControlConfigRewrite(t *testing.T) {
	lack(t, "replacing")
	if err := killsInRewrite(t, 1000); err == nil {
		t.Error("settings written in place survived all kills")
	}
}

// killsInRewrite kills servers while they rewrite two settings that are always the
// same number.
func killsInRewrite(t *testing.T, kills int) error {
	random := source(t)
	l := &life{t: t, dir: disks.QuickDir(t, lifeBytes), args: []string{"conf"}}
	l.file("conf", "hash-max-listpack-entries 1\n"+longComment+"set-max-intset-entries 1\n")
	latest, rewritten := 1, 1 // the last number that was set, and that is known to be in the file
	for kill := range kills {
		if err := l.start(); err != nil {
			return err
		}
		if l.p.Exited() {
			return fmt.Errorf("kill %d: the server does not start any more", kill)
		}
		timer := time.AfterFunc(time.Duration(random.Uint64n(uint64(maxRewriting))), l.p.Kill9)
		for {
			latest++
			if l.rewriteNumbers(latest) != nil {
				break
			}
			rewritten = latest
		}
		timer.Stop()
		l.p.kill()
		var err error
		if rewritten, err = l.sameNumbers(rewritten, latest); err != nil {
			return fmt.Errorf("kill %d: %w", kill, err)
		}
	}
	return nil
}

// rewriteNumbers sets both settings to n, and rewrites the file.
func (l *life) rewriteNumbers(n int) error {
	number := fmt.Sprint(n)
	if err := l.do("CONFIG", "SET", "hash-max-listpack-entries", number, "set-max-intset-entries", number); err != nil {
		return err
	}
	return l.do("CONFIG", "REWRITE")
}

var bothNumbers = regexp.MustCompile(`(?m)^(hash-max-listpack-entries|set-max-intset-entries) (\d+)$`)

// sameNumbers checks that both settings are in the file, with one number of first to
// last, which it returns, and that the rest is there, too.
func (l *life) sameNumbers(first, last int) (n int, err error) {
	b, err := os.ReadFile(l.path("conf"))
	if err != nil {
		return 0, err
	}
	found := bothNumbers.FindAllStringSubmatch(string(b), -1)
	if len(found) != 2 || found[0][2] != found[1][2] || !strings.Contains(string(b), longComment) {
		return 0, fmt.Errorf("mixed settings: %q in %d bytes", found, len(b))
	}
	if _, err := fmt.Sscan(found[0][2], &n); err != nil || n < first || n > last {
		return 0, fmt.Errorf("settings of another time: %d, not %d to %d", n, first, last)
	}
	return n, nil
}
