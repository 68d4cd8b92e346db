package conf

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/config"
)

func parse(text string) (File, error) {
	var lines []config.SentinelLine
	for line := range strings.Lines(text) {
		if words, _ := config.SplitWords(line); len(words) > 0 {
			lines = append(lines, config.SentinelLine{Words: words})
		}
	}
	exists := func(name string) bool { return name == "known" }
	return Parse(lines, Machine{Executable: exists})
}

func format(f File) (text string) {
	for _, l := range f.Lines() {
		text += strings.TrimPrefix(l.Text, prefix) + "\n"
	}
	return text
}

const sample = `parallel-syncs m 0
parallel-syncs m 1
primary-reboot-down-after-period m 5
auth-pass m "two words"
known-slave m ::1 2
known-sentinel m 10.0.0.1 3
known-sentinel m 10.0.0.1 4 id
rename-command m CONFIG c
leader-epoch m 9
MONITOR m known 1 2
resolve-hostnames yes
durable-votes no
`

func TestLines(t *testing.T) {
	const want = `resolve-hostnames yes
durable-votes no
current-epoch 9
monitor m known 1 2
auth-pass m "two words"
master-reboot-down-after-period m 5
config-epoch m 0
leader-epoch m 9
known-replica m ::1 2
known-sentinel m 10.0.0.1 4 id
rename-command m CONFIG c
`
	f, err := parse(sample)
	if err != nil || format(f) != want {
		t.Errorf("got error %v and\n%s\nwant\n%s", err, format(f), want)
	}
	for _, l := range f.Lines() {
		if !slices.Contains(Directives(), l.Name) {
			t.Errorf("a rewrite would keep old lines of %q", l.Name)
		}
	}
}

func TestTimesTakeUnits(t *testing.T) {
	f, err := parse("monitor m ::1 6379 2\ndown-after-milliseconds m 5s\nfailover-timeout m 2m")
	const want = "down-after-milliseconds m 5000\nfailover-timeout m 120000\n"
	if err != nil || !strings.Contains(format(f), want) {
		t.Errorf("got error %v and\n%s\nwant\n%s", err, format(f), want)
	}
}

func TestNumbersEndAtTheirLastDigit(t *testing.T) {
	f, err := parse(`monitor m ::1 06379, 2x
down-after-milliseconds m 5000ms
failover-timeout m +60000.5
parallel-syncs m -1
parallel-syncs m 2nd
master-reboot-down-after-period m none
known-replica m ::1 6380/tcp
announce-port " 26379;"
current-epoch 7th`)
	const want = `announce-port 26379
current-epoch 7
monitor m ::1 6379 2
down-after-milliseconds m 5000
failover-timeout m 60000
parallel-syncs m 2
config-epoch m 0
leader-epoch m 0
known-replica m ::1 6380
`
	if err != nil || format(f) != want {
		t.Errorf("got error %v and\n%s\nwant\n%s", err, format(f), want)
	}
}

func TestMistakes(t *testing.T) {
	for line, want := range map[string]Error{
		"monitor m ::1 1 1":            ErrDuplicate,
		"monitor n ::1 1 0":            ErrQuorum,
		"monitor n ::1 65536 1":        ErrPort,
		"resolve-hostnames no":         errHost,
		"monitor n ::1 1":              errUnknown,
		"nothing":                      errUnknown,
		"auth-pass n p":                errNoGroup,
		"myid short":                   "Malformed Sentinel id",
		"failover-timeout m 0":         "negative or zero",
		"notification-script m absent": "Notification script seems",
		"rename-command m config d":    "multiple times",
		"announce-hostnames maybe":     "yes or no",
	} {
		if _, err := parse(sample + line); err == nil || !strings.Contains(err.Error(), string(want)) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, text string) {
		if first, err := parse(text); err == nil {
			if second, err := parse(format(first)); err != nil || format(second) != format(first) {
				t.Errorf("round trip = %q, %v, want %q", format(second), err, format(first))
			}
		}
	})
}
