//go:build clients

package clients

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"sigrun/internal/testkit"
)

// password is that of the server. Programs know it, to leave it out for the check of
// that name.
const password = "secret"

// faultChecks are what every application has to stand, in the words of doc.go.
var faultChecks = []string{"password", "cut", "restart", "full"}

// application is a program that uses the server as people's programs do.
type application struct {
	program
	checks string // words; what it has to do besides faultChecks
}

// applications by name. Each file says what its checks are.
var applications = map[string]application{
	"Django cache":    {python("django_site.py", "django.core.cache.backends.redis.RedisCache"), "cache sessions"},
	"django-redis":    {python("django_site.py", "django_redis.cache.RedisCache"), "cache sessions"},
	"Celery":          {python("celery_tasks.py"), "tasks chord delayed retries"},
	"RQ":              {python("rq_jobs.py"), "jobs dependent delayed retries"},
	"redis-py Lock":   {python("locks.py", "redis-py"), "locks expiry exclusion"},
	"Pottery Redlock": {python("locks.py", "pottery"), "locks expiry exclusion"},
	"BullMQ":          {javaScript("bullmq.js"), "jobs delayed retries repeated flow"},
	"connect-redis":   {javaScript("sessions.js"), "sessions"},
	"Spring Data":     {java("SpringDataChecks.java"), "templates transaction cache listener"},
	"Redisson":        {redisson("RedissonLocks.java"), "locks exclusion"},
	"asynq":           {golang("asynq"), "tasks delayed retries unique repeated"},
	"redsync":         {golang("redsync"), "locks expiry exclusion"},
	"Sidekiq":         {ruby("sidekiq_jobs.rb"), "jobs delayed retries"},
}

// faults are what a program can ask for. The server has s.Addr and an AOF, and goes on
// under the same address.
var faults = map[string]func(t *testing.T, s *testkit.Server){
	"cut": func(t *testing.T, s *testkit.Server) {
		admin := dialAdmin(t, s)
		for _, kind := range []string{"normal", "pubsub"} {
			admin.MustDo("CLIENT", "KILL", "TYPE", kind, "SKIPME", "yes")
		}
	},
	"restart": func(t *testing.T, s *testkit.Server) {
		s.Stop()
		s.Restart()
	},
	"rewrite": func(t *testing.T, s *testkit.Server) {
		admin := dialAdmin(t, s)
		admin.MustDo("BGREWRITEAOF")
		testkit.Eventually(t, "the end of the rewrite", func() bool {
			return admin.Info("aof_rewrite_in_progress") == "0"
		})
	},
	"full": func(t *testing.T, s *testkit.Server) { dialAdmin(t, s).MustDo("CONFIG", "SET", "maxmemory", "1") },
	"room": func(t *testing.T, s *testkit.Server) { dialAdmin(t, s).MustDo("CONFIG", "SET", "maxmemory", "0") },
}

func dialAdmin(t *testing.T, s *testkit.Server) *testkit.Client {
	c := s.Dial(t)
	c.MustDo("AUTH", password)
	return c
}

var applicationTable = map[[2]string]string{} // application and server → verdict

// TestApplications runs every application against the real server and against ours,
// each with a server of its own.
func TestApplications(t *testing.T) {
	for _, server := range servers {
		t.Run(server.name, func(t *testing.T) {
			for _, name := range slices.Sorted(maps.Keys(applications)) {
				t.Run(name, func(t *testing.T) {
					place := [2]string{name, server.name}
					applicationTable[place] = "failed" // should it stop early
					s := server.start(t, "--requirepass", password, "--appendonly", "yes")
					checks := append(strings.Fields(applications[name].checks), faultChecks...)
					stops := stopWatch{expected: stoppers[name]}
					said := applications[name].run(t, func(fault string) {
						stops.check(t, s)
						faults[fault](t, s)
						stops.skip(t, s)
					}, fmt.Sprintf("redis://:%s@%s", password, s.Addr))
					stops.check(t, s)
					applicationTable[place] = verdict(t, len(checks), judge(t, checks, said))
				})
			}
		})
	}
}

func printApplications(w io.Writer) {
	tab := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	fmt.Fprint(tab, "\napplication")
	for _, server := range servers {
		fmt.Fprint(tab, "\t"+server.name)
	}
	for _, name := range slices.Sorted(maps.Keys(applications)) {
		fmt.Fprint(tab, "\n"+name)
		for _, server := range servers {
			fmt.Fprint(tab, "\t"+cmp.Or(applicationTable[[2]string{name, server.name}], "-"))
		}
	}
	fmt.Fprintln(tab)
	tab.Flush()
}
