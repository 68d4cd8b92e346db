package bloomcmd

import (
	"cmp"
	"fmt"

	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
)

// bloomField is a field of BF.INFO.
type bloomField struct {
	option, name string
	value        int64
	null         bool
}

// bloomFields returns the BF.INFO fields that RedisBloom has. Size is the memory that the filter would take in
// RedisBloom.
func bloomFields(b sketch.Bloom) [5]bloomField {
	const filterBytes, layerBytes = 32, 64
	size := filterBytes + layerBytes*b.Arrays() + b.ArrayBytes()
	items, capacity := b.Totals()
	return [...]bloomField{
		{option: "capacity", name: "Capacity", value: int64(capacity)},
		{option: "size", name: "Size", value: int64(size)},
		{option: "filters", name: "Number of filters", value: int64(b.Arrays())},
		{option: "items", name: "Number of items inserted", value: int64(items)},
		{option: "expansion", name: "Expansion rate", value: int64(b.Config().Expansion), null: !b.Config().Scales()},
	}
}

func (f bloomField) writeValue(c *command.Ctx) {
	if f.null {
		c.W.Null()
	} else {
		c.W.Int(f.value)
	}
}

// BF.INFO key [field]
func (in *instance) bloomInfo(c *command.Ctx) error {
	if len(c.Argv) > 3 {
		return command.ErrArity(c.Spec)
	}
	b, err := blooms.read(c, 0, errNotFound)
	if err != nil {
		return err
	}

	fields := bloomFields(b)
	a := c.Args(2)
	if !a.More() {
		c.W.Map(len(fields))
		for _, field := range fields {
			c.W.SimpleString(field.name)
			field.writeValue(c)
		}
		return nil
	}
	for _, field := range fields {
		if !a.Flag(field.option) {
			continue
		}
		if c.W.Proto3 {
			c.W.Map(1)
			c.W.SimpleString(field.name)
		} else {
			c.W.Array(1)
		}
		field.writeValue(c)
		return nil
	}
	return in.moreBloomInfo(c, &a, b)
}

// moreBloomInfo replies with a field that RedisBloom lacks.
func (in *instance) moreBloomInfo(c *command.Ctx, a *command.Args, b sketch.Bloom) error {
	switch config := b.Config(); {
	case a.Flag("error"):
		c.W.Double(b.ErrorRate())
	case config.Scales() && a.Flag("tightening"):
		c.W.Double(cmp.Or(config.Tightening, defaultTightening))
	case config.Scales() && a.Flag("maxscaledcapacity"):
		most, _ := config.MaxCapacity(b.Layers()[0], in.quota(c).Bytes)
		_, capacity := b.Totals()
		c.W.Int(int64(max(most, capacity)))
	case a.Flag("debug"):
		c.W.Map(3)
		writeDoubleField(c, "Error rate", b.ErrorRate())
		writeDoubleField(c, "Current error rate", b.ExpectedError())
		writeField(c, "Memory usage", b.Size())
	default:
		return command.ReplyError("Invalid information value")
	}
	return nil
}

// BF.DEBUG key
func bloomDebug(c *command.Ctx) error {
	b, err := blooms.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	hashWidth := 32
	if b.Config().Valkey || b.Config().Options&sketch.Hash64 != 0 {
		hashWidth = 64
	}
	items, _ := b.Totals()

	c.W.Array(1 + b.Arrays())
	c.W.BulkString(fmt.Sprint("size:", items))
	for _, l := range b.Layers() {
		c.W.BulkString(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:%d capacity:%d size:%d ratio:%.6g",
			l.Bytes, l.Bits, l.Hashes, hashWidth, l.Capacity, l.Items, l.Error))
	}
	return nil
}
