package bloomcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
)

const (
	errCannotCreate    = command.ReplyError("ERR could not create filter")
	errScaleNonScaling = command.ReplyError("ERR cannot use NONSCALING and VALIDATESCALETO options together")
	errScaleMemory     = command.ReplyError("ERR provided VALIDATESCALETO causes bloom object to exceed memory limit")
	errScaleRate       = command.ReplyError("ERR provided VALIDATESCALETO causes false positive to degrade to 0")
)

const defaultTightening = 0.5

// bloomOptions describe a new Bloom filter.
type bloomOptions struct {
	rate                 float64
	capacity             int64
	expansion            int64 // 0 is the same as nonScaling
	nonScaling, noCreate bool

	// These are options of valkey-bloom, and zero if they are not given.
	tightening float64
	seed       []byte
	scaleTo    uint64 // the capacity that the filter must be able to reach
}

func (in *instance) bloomDefaults() bloomOptions {
	rate, _ := num.ParseFloat([]byte(in.config.String(settingBFErrorRate)))
	return bloomOptions{
		rate:      rate,
		capacity:  in.config.Int(settingBFInitialSize),
		expansion: in.config.Int(settingBFExpansionFactor),
	}
}

// minExpansion returns the smallest valid EXPANSION. Replayed commands may use 0, which a Redis 8 primary sends for
// NONSCALING.
func minExpansion(c *command.Ctx) int64 {
	if c.Replayed() {
		return 0
	}
	return 1
}

func parseExpansion(b []byte) (int64, bool) {
	n, ok := num.ParseInt(b)
	return n, ok && n <= math.MaxUint32
}

func parseSeed(b []byte) ([]byte, bool) { return b, len(b) == len(sketch.BloomConfig{}.Seed) }

// asksForValkeyType reports whether an option is given that only sketch.TypeValkeyBloom can store.
func (o *bloomOptions) asksForValkeyType() bool { return o.seed != nil || o.tightening != 0 }

func (o *bloomOptions) config() sketch.BloomConfig {
	config := sketch.BloomConfig{Options: sketch.ExactSize | sketch.Hash64, Expansion: uint32(o.expansion)}
	if o.nonScaling || o.expansion == 0 {
		config.Options |= sketch.NonScaling
		config.Expansion = 2 // unused, but part of a dump
	}
	if !o.asksForValkeyType() {
		return config
	}

	config.Valkey = true
	config.RandomSeed = true
	config.Tightening = cmp.Or(o.tightening, defaultTightening)
	if o.seed != nil {
		copy(config.Seed[:], o.seed)
	} else {
		rng.Read(config.Seed[:])
	}
	return config
}

// create stores a new filter under the first key.
func (o *bloomOptions) create(c *command.Ctx, quota *sketch.Quota) error {
	config := o.config()
	first, err := config.First(uint64(o.capacity), o.rate)
	if err != nil {
		return limitErrorOr(err, errCannotCreate)
	}
	if o.scaleTo != 0 {
		if err := checkScalesTo(o.scaleTo, &config, first, quota.Bytes); err != nil {
			return err
		}
	}
	b := sketch.NewBloom(heap(c), config)
	if err := b.AddLayer(first, quota); err != nil {
		b.Free()
		return limitErrorOr(err, errCannotCreate)
	}

	store(c, b.Sketch)
	bloomEvent(c, b, "bloom.reserve")
	if c.Propagating() {
		o.propagate(c, b.Config())
	}
	return nil
}

// checkScalesTo returns an error unless a filter can grow to a capacity, with layers of at most maxBytes.
func checkScalesTo(capacity uint64, config *sketch.BloomConfig, first sketch.Layer, maxBytes uint64) error {
	if !config.Scales() {
		return errScaleNonScaling
	}
	switch most, limit := config.MaxCapacity(first, maxBytes); {
	case most >= capacity:
		return nil
	case errors.Is(limit, sketch.ErrTooLarge):
		return errScaleMemory
	}
	return errScaleRate
}

func (o *bloomOptions) propagate(c *command.Ctx, config *sketch.BloomConfig) {
	growth := "NONSCALING"
	if config.Scales() {
		growth = fmt.Sprint("EXPANSION ", config.Expansion)
	}
	if config.Valkey {
		options := fmt.Sprintf("CAPACITY %d ERROR %v TIGHTENING %v %s", o.capacity, o.rate, config.Tightening, growth)
		propagate(c, "BF.INSERT", options+" SEED", config.Seed[:])
	} else {
		propagate(c, "BF.RESERVE", fmt.Sprintf("%v %d %s", o.rate, o.capacity, growth))
	}
}

// bloomEvent sends an event of valkey-bloom. RedisBloom has none.
func bloomEvent(c *command.Ctx, b sketch.Bloom, event string) {
	if c.Notifying() && b.Config().Valkey {
		c.Event(command.EventGeneric, event, c.Arg(1))
	}
}
