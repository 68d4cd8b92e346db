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
	digestErr         = command.ReplyError("ERR T-Digest: ")
	errNoDigest       = digestErr + "key does not exist"
	errDigestKeyword  = digestErr + "wrong keyword"
	errDigestOverflow = digestErr + "overflow detected"
)

const defaultCompression = 100

func takeCompression(c *command.Ctx, a *command.Args) int64 {
	n := optionValue(c, a, num.ParseInt, digestErr+"error parsing compression parameter")
	if n < 1 {
		a.Fail(digestErr + "compression parameter needs to be a positive integer")
	} else if n > sketch.MaxCompression {
		a.Fail(digestErr + "allocation failed")
	}
	return n
}

// TDIGEST.CREATE key [COMPRESSION compression]
func digestCreate(c *command.Ctx) error {
	if len(c.Argv) != 2 && len(c.Argv) != 4 {
		return command.ErrArity(c.Spec)
	}
	if err := digests.checkAbsent(c, digestErr+"key already exists"); err != nil {
		return err
	}
	compression := int64(defaultCompression)
	a := c.Args(2)
	if a.More() {
		if !a.Has("compression") {
			return errDigestKeyword
		}
		a.Next() // the value is always taken from the last argument, even if the keyword is there
		compression = takeCompression(c, &a)
	}
	if err := a.Err(); err != nil {
		return err
	}

	t := sketch.NewTDigest(heap(c), compression)
	store(c, t.Sketch)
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
	for _, arg := range c.Argv[firstItem:] {
		x, err := parse(arg)
		if err != nil {
			return nil, err
		}
		dst = append(dst, x)
	}
	return dst, nil
}

// parseNamed parses a number whose error has the given name.
func parseNamed(b []byte, name command.ReplyError) (float64, error) {
	x, ok := num.ParseFloatOrHex(b)
	if !ok {
		return 0, digestErr + "error parsing " + name
	}
	return x, nil
}

func parseObservation(b []byte) (float64, error) {
	x, err := parseNamed(b, "val parameter")
	if math.IsInf(x, 0) {
		err = digestErr + "val parameter needs to be a finite number"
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
	// All values are parsed and paid for first, so that an error adds none of them.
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

// mergeOptions are the arguments of TDIGEST.MERGE.
type mergeOptions struct {
	sources     int   // number of source keys
	compression int64 // 0 if not given
	override    bool
}

func parseDigestMerge(c *command.Ctx) (o mergeOptions, err error) {
	n, ok := num.ParseInt(c.Arg(2))
	switch {
	case !ok:
		return o, digestErr + "error parsing numkeys"
	case n < 1:
		return o, digestErr + "numkeys needs to be a positive integer"
	case n > int64(len(c.Argv)-3):
		return o, command.ErrArity(c.Spec)
	}
	o.sources = int(n)

	a := c.Args(3 + o.sources)
	o.override = a.Has("override")
	if a.Seek("compression") {
		o.compression = takeCompression(c, &a)
	} else if a.More() && !o.override {
		a.Fail(errDigestKeyword)
	}
	return o, a.Err()
}

// readSources returns the digests to merge, and the compression of the result. Without OVERRIDE, an existing
// destination is the first source, and its compression is the default. Otherwise that is the sources' highest.
func (o mergeOptions) readSources(c *command.Ctx) (sources []sketch.TDigest, compression int64, err error) {
	compression = o.compression
	destination, err := digests.read(c, 0, nil)
	if err != nil {
		return nil, 0, err
	}
	if destination.Exists() && !o.override {
		sources = append(sources, destination)
		compression = cmp.Or(compression, destination.State().Compression)
	}

	var highest int64
	for i := range o.sources {
		t, err := digests.read(c, 1+i, errNoDigest)
		if err != nil {
			return nil, 0, err
		}
		sources = append(sources, t)
		highest = max(highest, t.State().Compression)
	}
	return sources, cmp.Or(compression, highest), nil
}

// TDIGEST.MERGE destination numkeys source ... [COMPRESSION compression] [OVERRIDE]
func (in *instance) digestMerge(c *command.Ctx) error {
	o, err := parseDigestMerge(c)
	if err != nil {
		return err
	}
	sources, compression, err := o.readSources(c)
	if err != nil {
		return err
	}
	var weight float64
	for _, t := range sources {
		weight += t.State().Weight
	}
	if weight > sketch.MaxWeight {
		return errDigestOverflow
	}
	// A source may be named many times, so the result can be far larger than the data that exists.
	if err := sketch.CheckMerge(compression, sources, new(in.quota(c))); err != nil {
		return limitErrorOr(err, errTooLarge)
	}

	// The result is a new digest, because the destination may be among the sources.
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
	const digestBytes, centroidBytes = 8, 16 // RedisBloom's sizes, so that "Memory usage" matches its reply
	c.W.Map(9)
	writeField(c, "Compression", s.Compression)
	writeField(c, "Capacity", s.Capacity())
	writeField(c, "Merged nodes", s.Merged)
	writeField(c, "Unmerged nodes", s.Unmerged)
	writeField(c, "Merged weight", s.Weight-s.UnmergedWeight)
	writeField(c, "Unmerged weight", s.UnmergedWeight)
	writeField(c, "Observations", s.Weight)
	writeField(c, "Total compressions", s.Compressions+s.Summaries)
	writeField(c, "Memory usage", digestBytes+centroidBytes*s.Capacity())
	return nil
}
