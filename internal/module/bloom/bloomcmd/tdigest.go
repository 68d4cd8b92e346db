package bloomcmd

import (
	"cmp"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
)

const (
	digestSays        = command.ReplyError("ERR T-Digest: ")
	errNoDigest       = digestSays + "key does not exist"
	errDigestKeyword  = digestSays + "wrong keyword"
	errDigestOverflow = digestSays + "overflow detected"
)

// parseCompression parses argument i.
func parseCompression(c *command.Ctx, i int) (int64, error) {
	a := c.Args(i)
	n := operand(c, &a, num.ParseInt, digestSays+"error parsing compression parameter")
	if n < 1 {
		a.Fail(digestSays + "compression parameter needs to be a positive integer")
	} else if n > sketch.MaxCompression {
		a.Fail(digestSays + "allocation failed")
	}
	return n, a.Err()
}

// TDIGEST.CREATE key [COMPRESSION compression]
func digestCreate(c *command.Ctx) error {
	if len(c.Argv) != 2 && len(c.Argv) != 4 {
		return errArity(c)
	}
	compression, err := int64(100), digests.vacant(c, digestSays+"key already exists")
	if err == nil && len(c.Argv) == 4 {
		if keyword(c, 2, "compression") == 0 {
			return errDigestKeyword
		}
		compression, err = parseCompression(c, 3)
	}
	if err != nil {
		return err
	}
	store(c, sketch.NewTDigest(heap(c), compression).Sketch)
	return replyOK(c)
}

// TDIGEST.RESET key
func digestReset(c *command.Ctx) error {
	var m keyspace.Mutable
	t, err := digests.mutate(c, &m, errNoDigest)
	if err != nil {
		return err
	}
	if t.State().Weight > 0 {
		t.Reset()
		m.Changed(1)
	}
	return replyOK(c)
}

// usualNumbers is how many arguments are parsed without an allocation.
const usualNumbers = 32

type numberParser func([]byte) (float64, error)

// appendNumbers parses the arguments after the key.
func appendNumbers(dst []float64, c *command.Ctx, parse numberParser) ([]float64, error) {
	for _, arg := range c.Argv[2:] {
		x, err := parse(arg)
		if err != nil {
			return nil, err
		}
		dst = append(dst, x)
	}
	return dst, nil
}

func parseNamed(b []byte, name command.ReplyError) (float64, error) {
	x, ok := num.ParseFloat(b)
	if !ok {
		return 0, digestSays + "error parsing " + name
	}
	return x, nil
}

func parseObservation(b []byte) (float64, error) {
	x, err := parseNamed(b, "val parameter")
	if math.IsInf(x, 0) {
		err = digestSays + "val parameter needs to be a finite number"
	}
	return x, err
}

// TDIGEST.ADD key value ...
func digestAdd(c *command.Ctx) error {
	var m keyspace.Mutable
	t, err := digests.mutate(c, &m, errNoDigest)
	if err != nil {
		return err
	}
	values, err := appendNumbers(make([]float64, 0, usualNumbers), c, parseObservation)
	if err != nil {
		return err
	}
	if t.State().Weight+float64(len(values)) > sketch.MaxWeight {
		return errDigestOverflow
	}
	if !c.Budget().Keep(t.Growth(len(values))) {
		return c.Budget().Err()
	}
	for _, x := range values {
		t.Add(sketch.Centroid{Mean: x, Weight: 1})
	}
	m.Changed(1)
	return replyOK(c)
}

type mergeArgs struct {
	sources     int
	compression int64 // 0 if not given
	override    bool
}

func parseDigestMerge(c *command.Ctx) (o mergeArgs, err error) {
	n, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return o, digestSays + "error parsing numkeys"
	case n < 1:
		return o, digestSays + "numkeys needs to be a positive integer"
	case n > int64(len(c.Argv)-3):
		return o, errArity(c)
	}
	options := 3 + int(n)
	o.sources, o.override = int(n), keyword(c, options, "override") > 0
	if at := keyword(c, options, "compression"); at > 0 {
		o.compression, err = parseCompression(c, at+1)
	} else if options < len(c.Argv) && !o.override {
		err = errDigestKeyword
	}
	return o, err
}

// TDIGEST.MERGE destination numkeys source ... [COMPRESSION compression] [OVERRIDE]
func (f *family) digestMerge(c *command.Ctx) error {
	o, err := parseDigestMerge(c)
	if err != nil {
		return err
	}
	old, err := digests.read(c, 0, nil)
	if err != nil {
		return err
	}
	var sources []sketch.TDigest
	weight, finest := 0.0, int64(0)
	if old.Ref != 0 && !o.override {
		sources, weight, o.compression = append(sources, old), old.State().Weight, cmp.Or(o.compression, old.State().Compression)
	}
	for i := range o.sources {
		t, err := digests.read(c, 1+i, errNoDigest)
		if err != nil {
			return err
		}
		sources, weight, finest = append(sources, t), weight+t.State().Weight, max(finest, t.State().Compression)
	}
	if weight > sketch.MaxWeight {
		return errDigestOverflow
	}
	compression := cmp.Or(o.compression, finest)
	if err := sketch.CheckMerge(compression, sources, new(f.quota(c))); err != nil { // a source may be named many times
		return tooLargeOr(err, errTooLarge)
	}
	merged := sketch.NewTDigest(heap(c), compression)
	for _, t := range sources {
		merged.Merge(t)
	}
	store(c, merged.Sketch)
	return replyOK(c)
}

// TDIGEST.INFO key
func digestInfo(c *command.Ctx) error {
	t, err := digests.read(c, 0, errNoDigest)
	if err != nil {
		return err
	}
	s := t.State()
	c.W.Map(9)
	field(c, "Compression", s.Compression)
	field(c, "Capacity", s.Capacity())
	field(c, "Merged nodes", s.Merged)
	field(c, "Unmerged nodes", s.Unmerged)
	field(c, "Merged weight", s.Weight-s.UnmergedWeight)
	field(c, "Unmerged weight", s.UnmergedWeight)
	field(c, "Observations", s.Weight)
	field(c, "Total compressions", s.Compressions+s.Summaries)
	field(c, "Memory usage", 8+16*s.Capacity()) // what RedisBloom would take
	return nil
}
