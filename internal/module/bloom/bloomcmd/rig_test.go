package bloomcmd_test

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/module"
	"sigrun/internal/module/bloom/bloomcmd"
	"sigrun/internal/testkit"
)

// test/compat/modules compares replies and data with RedisBloom.

func newRig(t *testing.T) *cmdtest.Rig {
	settings := config.New(config.Options{})
	testkit.NoError(t, settings.Set([]config.Pair{{Name: "sketch-max-allocation", Value: "1mb"}}, config.Caller{}))
	return cmdtest.NewWithRows(t, bloomcmd.Module.Specs, bloomcmd.Module.Start(&module.Env{Config: settings}).Handlers)
}

func TestAllocs(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{"cms.initbydim m 10 3", "topk.reserve t 2", "tdigest.create d"} {
		r.Line(line)
	}
	cmdtest.Allocs(t, r, "bf.add b x", "bf.madd b x y", "bf.exists b x", "cf.add c x", "cf.exists c x", "cf.del c x",
		"cms.incrby m x 1", "cms.query m x", "topk.add t x y z", "topk.incrby t x 5", "tdigest.add d 1 2", "tdigest.quantile d 0.5")
}

func TestSizesBeyondTheSettingAreRefused(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{
		"bf.reserve k 0.01 1000000", "bf.insert k capacity 1000000 items x", "cf.reserve k 2000000", "cf.insert k capacity 2000000 items x",
		"cms.initbydim k 1000 1000", "cms.initbyprob k 0.000001 0.5", "topk.reserve k 100000", "topk.reserve k 1 1000 1000 0.9",
	} {
		if got := r.Line(line); !strings.Contains(got, "sketch-max-allocation") || len(r.Effects())+len(r.Events()) > 0 {
			t.Errorf("%s: got %q, effects %q, events %q", line, got, r.Effects(), r.Events())
		}
	}
}

func TestValkeyDialect(t *testing.T) {
	r := newRig(t)
	for _, step := range []struct{ line, reply, events string }{
		{"bf.add r x", ":1", "new:r"},
		{"bf.exists v x", ":0", "keymiss:v"},
		{"bf.insert v seed short", "invalid seed", ""},
		{"bf.insert v validatescaleto 1000000", "exceed memory limit", ""},
		{"bf.insert v expansion 1 validatescaleto 1000000", "degrade to 0", ""},
		{"bf.insert v error 0.125 tightening 0.25 validatescaleto 1000", "*0", "new:v bloom.reserve:v"},
		{"bf.add v x", ":1", "bloom.add:v"},
		{"bf.add v x", ":0", ""},
		{"bf.info v error", "0.125", ""},
		{"bf.info v tightening", "0.25", ""},
		{"bf.info r maxscaledcapacity", ":409500", ""},
		{"bf.info r debug", "Current error rate", ""},
		{"bf.scandump v 0", "no chunks", ""},
		{"bf.load v x", "BUSYKEY", ""},
		{"bf.load w x", "Unsupported version", ""},
	} {
		if got := r.Line(step.line); !strings.Contains(got, step.reply) || !slices.Equal(r.Events(), strings.Fields(step.events)) {
			t.Errorf("%s: got %q, events %q", step.line, got, r.Events())
		}
	}
}
