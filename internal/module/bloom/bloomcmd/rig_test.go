package bloomcmd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/module"
	"sigrun/internal/module/bloom/bloomcmd"
	"sigrun/internal/testkit"
)

func newRigWith(t testing.TB, settings ...config.Pair) *cmdtest.Rig {
	store := config.New(config.Options{})
	testkit.NoError(t, store.Set(settings, config.Caller{}))
	in := bloomcmd.Module.Start(&module.Env{Config: store})
	return cmdtest.NewWithRows(t, bloomcmd.Module.Specs, in.Handlers, keycmd.Handlers(), stringcmd.Handlers())
}

func newRig(t testing.TB) *cmdtest.Rig { return newRigWith(t) }

var oneMegabyte = config.Pair{Name: "sketch-max-allocation", Value: "1mb"}

func TestAllocs(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{"cms.initbydim m 10 3", "topk.reserve t 2", "tdigest.create d"} {
		r.Line(line)
	}
	cmdtest.Allocs(t, r,
		"bf.add b x", "bf.madd b x y", "bf.exists b x", "cf.add c x", "cf.exists c x", "cf.del c x",
		"cms.incrby m x 1", "cms.query m x", "topk.add t x y z", "topk.incrby t x 5",
		"tdigest.add d 1 2", "tdigest.quantile d 0.5")
}

func TestSizesBeyondTheSettingAreRefused(t *testing.T) {
	r := newRigWith(t, oneMegabyte)
	for _, line := range []string{
		"bf.reserve k 0.01 1000000", "bf.insert k capacity 1000000 items x",
		"cf.reserve k 2000000", "cf.insert k capacity 2000000 items x",
		"cms.initbydim k 1000 1000", "cms.initbyprob k 0.000001 0.5",
		"topk.reserve k 100000", "topk.reserve k 1 1000 1000 0.9",
	} {
		got := r.Line(line)
		if !strings.Contains(got, "sketch-max-allocation") || len(r.Effects())+len(r.Events()) > 0 {
			t.Errorf("%s: got %q, effects %q, events %q; want only a sketch-max-allocation error",
				line, got, r.Effects(), r.Events())
		}
	}
}

func TestValkeyDialect(t *testing.T) {
	r := newRigWith(t, oneMegabyte)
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
		got := r.Line(step.line)
		if !strings.Contains(got, step.reply) || !slices.Equal(r.Events(), strings.Fields(step.events)) {
			t.Errorf("%s: got %q, events %q; want %q, %q", step.line, got, r.Events(), step.reply, step.events)
		}
	}
}

// A replica has its own settings, so the feed must spell out a new filter, and leave out what a limit has refused.
func TestEffectsNeedNoSettings(t *testing.T) {
	const seed = "0123456789abcdef0123456789abcdef"
	r := newRigWith(t, config.Pair{Name: "bf-error-rate", Value: "0.25"})
	for _, step := range []struct{ line, effects string }{
		{"BF.ADD b x", "BF.RESERVE b 0.25 100 EXPANSION 2; BF.MADD b x"},
		{"BF.ADD b x", ""},
		{"BF.ADD b y", "BF.ADD b y"},
		{"BF.INSERT b NOCREATE ITEMS z", "BF.MADD b z"},
		{"BF.INSERT n CAPACITY 1 ERROR 0.001 NONSCALING ITEMS x y z", "BF.RESERVE n 0.001 1 NONSCALING; BF.MADD n x"},
		{"BF.INSERT v SEED " + seed, "BF.INSERT v CAPACITY 100 ERROR 0.25 TIGHTENING 0.5 EXPANSION 2 SEED " + seed},
		{"CF.ADD c x", "CF.RESERVE c 1024 BUCKETSIZE 2 MAXITERATIONS 20 EXPANSION 1; CF.ADD c x"},
		{"CF.INSERTNX c ITEMS x y", "CF.INSERT c ITEMS y"},
		{"CMS.INITBYDIM m 100 2", "CMS.INITBYDIM m 100 2"},
		{"CMS.INCRBY m a 1 b 4294967295 c 2", "CMS.INCRBY m a 1; CMS.INCRBY m c 2"},
		{"TOPK.RESERVE t 2", "TOPK.RESERVE t 2"},
		{"TOPK.INCRBY t a 1 b x c 1", "TOPK.INCRBY t a 1"},
	} {
		r.Line(step.line)
		if got := strings.Join(r.Effects(), "; "); got != step.effects {
			t.Errorf("%s: the effects are %q, want %q", step.line, got, step.effects)
		}
	}
}

func TestLargeSketchesAreSavedInParts(t *testing.T) {
	for create, add := range map[string]string{
		"BF.RESERVE k 0.01 50000":                   "BF.ADD k %d",
		"BF.INSERT k CAPACITY 50000 TIGHTENING 0.5": "BF.ADD k %d",
		"CF.RESERVE k 50000":                        "CF.ADD k %d",
		"CMS.INITBYDIM k 5000 3":                    "CMS.INCRBY k %d 1",
		"TOPK.RESERVE k 3 2000 3 0.9":               "TOPK.ADD k %d",
	} {
		t.Run(create, func(t *testing.T) {
			r := newRig(t)
			r.Line(create)
			items := 0
			change := func() {
				items++
				r.Line(fmt.Sprintf(add, items))
			}
			change()
			cmdtest.SavesInParts(t, r, "k", change)
		})
	}
}
