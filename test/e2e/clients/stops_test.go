//go:build clients

package clients

import (
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

// stoppers matches the commands, and the texts of the scripts, with which an application may stop the world. Nothing
// else that its jobs send may do so even once.
var stoppers = map[string]*regexp.Regexp{
	"BullMQ":       regexp.MustCompile(`rcall`), // the scripts of these two find the keys of jobs in the data
	"asynq":        regexp.MustCompile(`redis\.call`),
	"Celery":       regexp.MustCompile(`overdue`),   // a worker's sweep of old bindings, once a minute
	"Django cache": regexp.MustCompile(`^flushdb$`), // the check clears the cache
	"django-redis": regexp.MustCompile(`^flushdb$`),
	"Spring Data":  regexp.MustCompile(`^keys$`),
}

// stopWatch follows the stops of the world that INFO counts. A peer has none.
type stopWatch struct {
	expected *regexp.Regexp   // may be nil
	known    map[string]int64 // the counts at the last look
}

// check fails the test for each unexpected stop since the last look.
func (w *stopWatch) check(t *testing.T, s *testkit.Server) {
	before := w.known
	w.skip(t, s)
	for what, n := range w.known {
		if n > before[what] && (w.expected == nil || !w.expected.MatchString(what)) {
			t.Errorf("this has stopped the world %d times, want never:\n%s", n-before[what], what)
		}
	}
}

// skip looks at the counts without judging them.
func (w *stopWatch) skip(t *testing.T, s *testkit.Server) {
	admin := dialAdmin(t, s)
	defer admin.Close()
	info := client.ParseInfo(admin.MustDo("INFO", "sigrun").Text)
	w.known = map[string]int64{}
	for field := range info {
		switch who := info.Parts(field); {
		case !strings.HasPrefix(field, "sigrun_stopper") || who["cause"] == "report":
		case who["cause"] == "script":
			w.known[who["why"]+"\n"+admin.Do("SCRIPT", "SHOW", who["name"]).Text] = who.Int("stops")
		case !strings.HasSuffix(who["name"], "subscribe"): // those stop the world if they race with a message
			w.known[who["name"]] = who.Int("stops")
		}
	}
}
