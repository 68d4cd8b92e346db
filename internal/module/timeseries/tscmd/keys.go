package tscmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/storage/keyspace"
)

// Most errors begin with tsErr. Some lack the code ERR, as they do in RedisTimeSeries.
const (
	tsErr   = command.ReplyError("ERR TSDB: ")
	bareErr = command.ReplyError("TSDB: ")

	errNoKey     = tsErr + "the key does not exist"
	errWrongType = "ERR " + command.ErrWrongType
)

// keyedSeries is a series with its key. A series does not know its own key, but rules and events need it.
type keyedSeries struct {
	series.Series
	key keyspace.Key
}

// read looks up a series that must exist.
func read(c *command.Ctx, k keyspace.Key) (keyedSeries, error) {
	switch o, ok, err := c.Read(k, timeseries.Is); {
	case err != nil:
		return keyedSeries{}, errWrongType
	case !ok:
		return keyedSeries{}, errNoKey
	default:
		return keyedSeries{timeseries.Of(o), k}, nil
	}
}

// mutate opens an existing series for writing, through m.
func mutate(c *command.Ctx, m *keyspace.Mutable, k keyspace.Key) (keyedSeries, error) {
	switch {
	case !m.Open(c.Tx, k):
		return keyedSeries{}, errNoKey
	case !timeseries.Is(m.Object):
		return keyedSeries{}, errWrongType
	}
	return keyedSeries{timeseries.Of(m.Object), k}, nil
}

// change applies edit to a series that exists.
func change(c *command.Ctx, k keyspace.Key, edit func(series.Series)) {
	m, _ := c.Tx.Mutate(k)
	edit(timeseries.Of(m.Object))
	m.Changed(1)
}

// peek looks up a series without any side effect. It may have expired.
func peek(c *command.Ctx, k keyspace.Key) (s keyedSeries, ok bool) {
	if o, ok := c.Tx.LookupRaw(k); ok && timeseries.Is(o) {
		return keyedSeries{timeseries.Of(o), k}, true
	}
	return s, false
}
