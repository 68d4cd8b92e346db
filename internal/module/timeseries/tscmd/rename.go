package tscmd

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// keepingRules wraps the handler of RENAME or RENAMENX, so that a series keeps its rules and its source.
func keepingRules(rename command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		linked, err := lockIfLinked(c)
		if err != nil {
			return err
		}
		if !linked {
			return rename(c)
		}
		if err := rename(c); err != nil || c.Tx.Changes() == 0 {
			return err
		}
		oldKey, newKey := c.Keys[0], c.Keys[1]
		if s, ok := peek(c, newKey); ok {
			old := keyedSeries{s.Series, oldKey} // the source and the destinations still use the old key
			relinkDestinations(c, old, newKey)
			relinkSource(c, old, newKey)
		}
		return nil
	}
}

// relinkDestinations tells the destinations of old of its new key. A destination that had this key is gone.
func relinkDestinations(c *command.Ctx, old keyedSeries, key keyspace.Key) {
	links := without(liveLinks(c, old), key.B)
	for _, l := range links {
		change(c, keyspace.KeyOf(l.Key), func(s series.Series) { s.SetSource(key.B) })
	}
	change(c, key, func(s series.Series) { s.SetLinks(links) })
}

// relinkSource tells the source of old of its new key.
func relinkSource(c *command.Ctx, old keyedSeries, key keyspace.Key) {
	source, r := sourceOf(c, old)
	if r == nil {
		change(c, key, series.Series.ClearSource)
		return
	}
	links := without(source.Links(), key.B)
	for i := range links {
		if bytes.Equal(links[i].Key, old.key.B) {
			links[i].Key = key.B
		}
	}
	change(c, source.key, func(s series.Series) { s.SetLinks(links) })
}
