package migratecmd_test

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func migrateTo(c *testkit.Client, target *testkit.Server, options ...string) testkit.Reply {
	return c.Do(append([]string{"MIGRATE", "127.0.0.1", strconv.Itoa(target.Port), "", "0", "60000"}, options...)...)
}

func TestVersionFollowsTheTarget(t *testing.T) {
	source := testkit.StartSigrun(t, "--rdb-version", "9")
	c := source.Dial(t)
	for _, series := range []string{"8.8", "8.2", "7.0"} {
		target := testkit.StartRedis(t, series)
		for line := range strings.SplitSeq("FLUSHALL; SADD set a b; HSET timed f v; HEXPIRE timed 9000 FIELDS 1 f;"+
			"XADD stream 1 f v; XADD stream 2 f v; XDEL stream 1", ";") {
			c.MustDo(strings.Fields(line)...)
		}
		reply := migrateTo(c, target, "KEYS", "set", "timed", "stream")
		info, _ := target.Do("XINFO", "STREAM", "stream").Get("entries-added")
		if info.Int() != 2 || target.Do("SCARD", "set").Int() != 2 {
			t.Fatalf("Redis %s lacks data after %v", series, reply)
		}
		if series != "7.0" {
			if !reply.IsOK() || target.Do("HTTL", "timed", "FIELDS", "1", "f").Elems[0].Int() <= 0 {
				t.Errorf("Redis %s lacks the field's expiry after %v", series, reply)
			}
			continue
		}
		left := c.MustDo("KEYS", "*").Texts()
		refused := strings.Contains(reply.Text, "too old for hash fields that expire")
		if !refused || len(left) != 1 || left[0] != "timed" {
			t.Errorf("got %v with keys %q left, want a too-old error and only timed left", reply, left)
		}
		source.WaitLog("reads only RDB version 10")
	}
}

func TestValueAboveTheLimits(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	limits := []string{"--proto-max-bulk-len", "1mb", "--client-query-buffer-limit", "1mb", "--rdbcompression", "no"}
	c := testkit.StartSigrun(t, limits...).Dial(t)
	target := testkit.StartSigrun(t, append(limits, "--requirepass", "sec")...)
	c.MustDo("BF.RESERVE", "filter", "0.001", "2000000")
	c.MustDo("BF.ADD", "filter", "a")
	if reply := migrateTo(c, target, "AUTH", "sec", "KEYS", "filter"); !reply.IsOK() {
		t.Fatalf("MIGRATE = %v, want OK", reply)
	}
	there := target.Dial(t)
	there.MustDo("AUTH", "sec")
	if there.MustDo("BF.EXISTS", "filter", "a").Int() != 1 {
		t.Error("the filter has not arrived")
	}

	there.MustDo("LIFTLIMITS")
	there.MustDo("RESET")
	there.MustDo("AUTH", "sec")
	testkit.NoError(t, there.SendRaw([]byte("*1\r\n$2000000\r\n")))
	if reply, _ := there.Receive(); !strings.Contains(reply.Text, "invalid bulk length") {
		t.Errorf("a large request after RESET got %v, want invalid bulk length", reply)
	}
}
