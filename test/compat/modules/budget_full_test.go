package modules

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// startFullCache starts a server with a maxmemory of 20 MB in 56 MB, and fills most of it with volatile keys.
func startFullCache(t *testing.T, policy string) (*testkit.Server, *testkit.Client) {
	s := testkit.StartSigrun(t, "--memory-limit", "56mb", "--maxmemory", "20mb", "--maxmemory-policy", policy,
		"--value-compression", "no")
	c := s.Dial(t)
	c.Timeout = 2 * time.Minute // for thousands of commands in one EXEC, beside the other tests
	c.MustDo("EVAL", "for i = 1, 1200 do server.call('SETEX', 'f' .. i, 9999, ARGV[1]) end", "0", repeat("x", 12_000))
	return s, c
}

// checkCachePeak checks the resident memory of a server from startFullCache.
func checkCachePeak(t *testing.T, c *testkit.Client) {
	t.Helper()
	if !peakIsComparable {
		t.Log("the peak is not checked: it is read from /proc, and holds for a plain build")
		return
	}
	// The pages of the program's file do not count against the limit, and their number depends on the page cache.
	program := c.InfoInt("rss_overhead_bytes")
	if peak := residentPeak(t, c.Info("process_id")) - program; peak > 56<<20 {
		t.Errorf("peak resident memory = %d MB without the program, want at most the limit of 56", peak>>20)
	}
}

// TestBudgetAddsUpSmallCommands: each of them alone would pass in any server.
func TestBudgetAddsUpSmallCommands(t *testing.T) {
	testkit.Slow(t)
	testkit.NeedModule(t, "bloom")
	const create = "server.call('CMS.INITBYDIM', ARGV[1] .. '-' .. i, 3500, 1)"
	for name, queued := range map[string]string{
		"data":    counting("CMS.INITBYDIM %d 3500 1;", 3000),
		"replies": repeat("JSON.GET j;", 3000),
		"scripts": counting("EVALSHA SHA 0 %d;", 300),
	} {
		t.Run(name, func(t *testing.T) {
			_, c := startFullCache(t, "noeviction")
			sha := c.MustDo("SCRIPT", "LOAD", "for i = 1, 10 do "+create+" end").Text
			converse(t, c, "JSON.SET j $ "+jsonString(14_000)+"; MULTI;"+strings.ReplaceAll(queued, "SHA 0", sha+" 0"))
			got := c.MustDo("EXEC").Elems
			// When a little memory comes back meanwhile, a few dozen commands in a row succeed again.
			isOOM := func(r testkit.Reply) bool { return strings.HasPrefix(r.Text, "OOM ") }
			if got[len(got)/5].IsError() || !slices.ContainsFunc(got[len(got)-100:], isOOM) {
				t.Errorf("got %.40q … %.40q, want success and then OOM", got[len(got)/5].Text, got[len(got)-1].Text)
			}
			checkCachePeak(t, c)
		})
	}
	t.Run("script", func(t *testing.T) {
		_, c := startFullCache(t, "noeviction")
		if got := c.Do("EVAL", "for i = 1, 8000 do "+create+" end", "0", "k"); !strings.HasPrefix(got.Text, "OOM ") {
			t.Errorf("got %s, want an OOM error", got)
		}
		checkCachePeak(t, c)
	})
}

// TestBudgetKeepsTheCacheFromUnreadReplies lets a client ask for 100 MB and read nothing.
func TestBudgetKeepsTheCacheFromUnreadReplies(t *testing.T) {
	for _, size := range []int{10_000, 500_000} {
		s, c := startFullCache(t, "volatile-lru")
		converse(t, c, "JSON.SET j $ "+jsonString(size))
		deaf := s.Dial(t)
		requests := repeat("JSON.GET j\r\n", 100_000_000/size)
		testkit.NoError(t, deaf.SendRaw([]byte(requests)))
		testkit.Eventually(t, "the client is closed", func() bool { return c.InfoInt("evicted_clients") == 1 })
		testkit.Eventually(t, "its memory is free", func() bool { return c.InfoInt("sigrun_memory_short") == 0 })
		if keys := c.MustDo("DBSIZE").Int(); keys != 1201 {
			t.Errorf("replies of %d bytes have left %d keys, want 1201", size, keys)
		}
		c.MustDo("JSON.SET", "other", "$", jsonString(1_000_000))
		c.MustDo("JSON.GET", "other")
		checkCachePeak(t, c)
	}
}

func TestBudgetAllowsDeletesAboveMaxMemory(t *testing.T) {
	testkit.Long(t, "it builds large values")
	testkit.NeedModule(t, "timeseries")
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("SETRANGE", "filler", strconv.Itoa(40<<20), "x")
	converse(t, c, "JSON.SET j $ "+jsonArray(`{"a":[1,2,3],"b":1}`, 50_000)+`
		TS.CREATE s; TS.MADD`+counting(" s %d 1", 50_000)+`
		CONFIG SET maxmemory 5mb
		JSON.ARRPOP j $[*].a; JSON.ARRTRIM j $[*].a 0 0; JSON.CLEAR j $[*].a; JSON.DEL j $[*].a; JSON.FORGET j $[*].b
		TS.DEL s 0 40000`)
}

func TestSavingFullDictionariesStaysBounded(t *testing.T) {
	testkit.Long(t, "it saves 25 MB")
	if !peakIsComparable {
		t.Skip("the peak is read from /proc, and holds for a plain build")
	}
	c := testkit.StartSigrun(t, "--maxmemory", "100mb").Dial(t)
	for i := range 750 {
		c.MustDo("FT.DICTADD", "d", strconv.Itoa(i)+repeat("x", 33_000))
	}
	before := residentPeak(t, c.Info("process_id"))
	c.MustDo("SAVE")
	// The words are a quarter of what they count for, and a snapshot needs one copy of them.
	if grown := residentPeak(t, c.Info("process_id")) - before; grown > 50<<20 {
		t.Errorf("SAVE has taken %d MB, want at most 50", grown>>20)
	}
}
