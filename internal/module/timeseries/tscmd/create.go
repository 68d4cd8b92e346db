package tscmd

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

const (
	errExists            = tsErr + "key already exists"
	errLabels            = tsErr + "Couldn't parse LABELS"
	errRetention         = tsErr + "Couldn't parse RETENTION"
	errNegativeRetention = bareErr + "Couldn't parse RETENTION"
	errChunkSize         = tsErr + "Couldn't parse CHUNK_SIZE"
	errChunkRange        = tsErr + "CHUNK_SIZE value must be a multiple of 8 in the range [48 .. 1048576]"
	errEncoding          = tsErr + "unknown ENCODING parameter"
	errNoPolicy          = tsErr + "Couldn't parse DUPLICATE_POLICY"
	errPolicy            = tsErr + "Unknown DUPLICATE_POLICY"
	errIgnore            = tsErr + "Couldn't parse IGNORE"
	errNegativeIgnore    = tsErr + "IGNORE arguments cannot be negative"
)

// definition is what TS.CREATE says about a series.
type definition struct {
	series.Options
	labels series.Labels
}

func (f family) defaults() (d definition) {
	d.Retention, d.IgnoreTime = f.config.Int(settingRetentionPolicy), f.config.Int(settingIgnoreMaxTimeDiff)
	d.IgnoreValue, _ = strconv.ParseFloat(f.config.String(settingIgnoreMaxValDiff), 64)
	d.ChunkSize, d.Uncompressed = int32(f.config.Int(settingChunkSizeBytes))&^7, f.config.Int(settingEncoding) != 0
	return d
}

// parse overrides the parts of d that w gives.
func (d *definition) parse(c *command.Ctx, w words) error {
	return cmp.Or(d.parseLabels(w), d.parseSizes(w), d.parseEncoding(c, w), parsePolicy(w, "duplicate_policy", &d.Policy), d.parseIgnore(w))
}

func (d *definition) parseLabels(w words) error {
	rest, ok := w.after("labels")
	if ok {
		d.labels = nil
	}
	for ; len(rest) >= 2; rest = rest[2:] {
		if len(rest[0]) == 0 || len(rest[1]) == 0 || strings.ContainsAny(command.Text(rest[1]), "(),") {
			return errLabels
		}
		d.labels = d.labels.With(rest[0], rest[1])
	}
	return nil
}

func (d *definition) parseSizes(w words) error {
	if rest, ok := w.after("retention"); ok {
		if d.Retention, ok = num.ParseInt(rest.at(0)); !ok {
			return errRetention
		} else if d.Retention < 0 {
			return errNegativeRetention
		}
	}
	if rest, ok := w.after("chunk_size"); ok {
		n, ok := num.ParseInt(rest.at(0))
		if !ok {
			return errChunkSize
		} else if n < 48 || n > 1<<20 || n%8 != 0 {
			return errChunkRange
		}
		d.ChunkSize = int32(n)
	}
	return nil
}

func (d *definition) parseEncoding(c *command.Ctx, w words) error {
	if rest, ok := w.after("encoding"); ok {
		if len(rest) == 0 {
			return command.ErrArity(c.Spec)
		} else if w = rest[:1]; !is(w[0], "compressed", "uncompressed") {
			return errEncoding
		}
	}
	d.Uncompressed = w.has("uncompressed") || d.Uncompressed && !w.has("compressed")
	return nil
}

func parsePolicy(w words, keyword string, p *series.Policy) error {
	rest, ok := w.after(keyword)
	if !ok {
		return nil
	} else if len(rest) == 0 {
		return errNoPolicy
	}
	for *p = series.Block; *p <= series.KeepSum; *p++ {
		if is(rest[0], p.String()) {
			return nil
		}
	}
	return errPolicy
}

func (d *definition) parseIgnore(w words) error {
	if rest, ok := w.after("ignore"); ok {
		if d.IgnoreTime, ok = num.ParseInt(rest.at(0)); ok {
			d.IgnoreValue, ok = num.ParseFloat(rest.at(1))
		}
		if !ok {
			return errIgnore
		} else if d.IgnoreTime < 0 || d.IgnoreValue < 0 {
			return errNegativeIgnore
		}
	}
	return nil
}

func encodingName(o series.Options) string {
	if o.Uncompressed {
		return "uncompressed"
	}
	return "compressed"
}

// store creates the series. Its effect spells out the defaults, as a replica may have others.
func (d *definition) store(c *command.Ctx, k keyspace.Key) named {
	s := series.New(c.Tx.Heap(k), d.Options, d.labels)
	c.Tx.Store(k, value.KindSeries, uint64(s.Ref), keyspace.NoExpiry)
	c.Event(command.EventNew, "new", k.B)
	if c.Propagating() {
		options := fmt.Appendf(nil, "RETENTION %d CHUNK_SIZE %d ENCODING %s IGNORE %d %v",
			d.Retention, d.ChunkSize, encodingName(d.Options), d.IgnoreTime, d.IgnoreValue)
		if d.Policy != 0 {
			options = fmt.Append(options, " DUPLICATE_POLICY ", d.Policy)
		}
		argv := append(words{[]byte("TS.CREATE"), k.B}, bytes.Fields(append(options, " LABELS"...))...)
		for name, value := range d.labels.All {
			argv = append(argv, name, value)
		}
		c.Effect(argv...)
	}
	return named{s, k}
}

// runCreate answers TS.CREATE key [option ...].
func (f family) runCreate(c *command.Ctx) error {
	d := f.defaults()
	if err := d.parse(c, c.Argv[2:]); err != nil {
		return err
	}
	if c.Tx.Exists(c.Keys[0]) {
		return errExists
	}
	d.store(c, c.Keys[0])
	c.Event(command.EventModule, "ts.create", c.Arg(1))
	c.W.OK()
	return nil
}

// compact gives a new series the rules of a ts-compaction-policy, and creates their destinations.
func (f family) compact(c *command.Ctx, s named, policy string) {
	compactions, _ := parseCompactions(policy)
	for _, p := range compactions {
		kind, bucket := []byte(strings.ToUpper(p.Rule.State.Kind.String())), decimal(p.Rule.Duration)
		name := fmt.Appendf(nil, "%s_%s_%s", s.key.B, kind, bucket)
		if p.Rule.Align != 0 {
			name = fmt.Append(name, "_", p.Rule.Align)
		}
		k, d := keyspace.KeyOf(name), f.defaults()
		if !mayLink(c, s.key, k) || c.Tx.Exists(k) {
			continue
		}
		d.Retention, d.IgnoreTime, d.IgnoreValue = p.Retention, 0, 0
		d.labels = slices.Clone(s.Labels()).With([]byte("aggregation"), kind).With([]byte("time_bucket"), bucket)
		d.store(c, k)
		link(c, s, k, p.Rule)
		c.Effect([]byte("TS.CREATERULE"), s.key.B, name, []byte("AGGREGATION"), kind, bucket, decimal(p.Rule.Align))
	}
}

// runAlter answers TS.ALTER key [option ...].
func runAlter(c *command.Ctx) error {
	var m keyspace.Mutable
	var old definition
	s, err := mutate(c, &m, c.Keys[0])
	if err == nil {
		old = definition{s.Options(), slices.Clone(s.Labels())}
	}
	d := old
	if err := cmp.Or(d.parse(c, c.Argv[2:]), err); err != nil {
		return err
	}
	d.Uncompressed = old.Uncompressed
	if d.Options != old.Options || !bytes.Equal(d.labels, old.labels) {
		s.SetOptions(d.Options)
		s.SetLabels(d.labels)
		m.Retag()
		m.Changed(1)
		c.Event(command.EventModule, "ts.alter", s.key.B)
	}
	c.W.OK()
	return nil
}
