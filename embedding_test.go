package sigrun_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun"
	"sigrun/internal/testkit"
)

func TestDirMustExist(t *testing.T) {
	for _, aof := range []string{"no", "yes"} {
		s, err := sigrun.Start(sigrun.Options{
			Dir: filepath.Join(t.TempDir(), "missing"), Settings: map[string]string{"appendonly": aof},
		})
		if !errors.Is(err, os.ErrNotExist) {
			t.Errorf("appendonly %s: %v", aof, err)
		}
		if err == nil {
			_ = s.Close()
		}
	}
}

func TestCloseSaves(t *testing.T) {
	o := sigrun.Options{Dir: t.TempDir(), Settings: map[string]string{"save": "3600 1000", "busy-reply-threshold": "1"}}
	s := start(t, o)
	dial(t, s).MustDo("SET", "k", "saved")
	testkit.NoError(t, s.Close())

	s = start(t, o)
	other := dial(t, s)
	other.MustDo("PING")
	dial(t, s).Send("EVAL", "redis.call('SET', 'k', 'half') while true do end", "0")
	testkit.Eventually(t, "a busy script", func() bool { return strings.HasPrefix(other.Do("GET", "k").Text, "BUSY") })
	if s.Close() == nil {
		t.Error("Close aborted a script and reported nothing")
	}

	s = start(t, o)
	want(t, dial(t, s), `"saved"`, "GET", "k")
	dump := filepath.Join(o.Dir, "dump.rdb")
	testkit.NoError(t, errors.Join(os.Remove(dump), os.Mkdir(dump, 0o700)))
	if s.Close() == nil {
		t.Error("Close could not save and reported nothing")
	}
	if s.Wait() == nil {
		t.Error("Wait reported a clean stop")
	}
}
