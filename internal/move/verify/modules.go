package verify

import (
	"hash"
	"math"
	"strconv"

	"sigrun/internal/move/remote"
)

func (r *reader) document() {
	r.queue.ask(remote.Command{"JSON.GET", r.key}, func(text remote.Reply) { r.add(text.Text) })
}

// samples leaves out the labels and settings of a series. RedisTimeSeries counts TS.INFO as a write,
// so asking would abort the transactions of clients that watch the key.
func (r *reader) samples(from int64) {
	r.queue.ask(remote.Command{"TS.RANGE", r.key, strconv.FormatInt(from, 10), "+", "COUNT", strconv.Itoa(pageElements)}, func(page remote.Reply) {
		for _, sample := range page.Elems {
			v, _ := strconv.ParseFloat(sample.At(1).Text, 64) // versions print it differently
			r.add(sample.At(0).Text, strconv.FormatFloat(v, 'x', -1, 64))
		}
		if last := page.At(pageElements - 1).At(0).Int(); len(page.Elems) == pageElements && last < math.MaxInt64 {
			r.samples(last + 1)
		}
	})
}

// vectorSet leaves out the graph, which each server builds in its own way.
func (r *reader) vectorSet(from string) {
	r.queue.ask(remote.Command{vectorRange, r.key, from, "+", strconv.Itoa(pageElements)}, func(page remote.Reply) {
		if page.Err != nil {
			r.queue.ask(remote.Command{"VRANDMEMBER", r.key, strconv.Itoa(math.MaxInt32)}, func(all remote.Reply) { r.vectors(all.Elems) })
		} else if r.vectors(page.Elems); len(page.Elems) == pageElements {
			r.vectorSet("(" + page.At(pageElements-1).Text)
		}
	})
}

func (r *reader) vectors(names []remote.Reply) {
	for i, name := range names[:min(len(names), pageElements)] {
		r.queue.ask(remote.Command{"VEMB", r.key, name.Text, "RAW"}, func(raw remote.Reply) { r.add("vector", name.Text, raw.At(1).Text) })
		r.queue.ask(remote.Command{"VGETATTR", r.key, name.Text}, func(text remote.Reply) {
			if r.add("attributes", name.Text, text.Text); i == pageElements-1 {
				r.vectors(names[pageElements:])
			}
		})
	}
}

// filter reads the bits of a Bloom or cuckoo filter. Servers may cut them into different chunks.
func (r *reader) filter(scanDump, cursor string, bits hash.Hash) {
	r.queue.ask(remote.Command{scanDump, r.key, cursor}, func(chunk remote.Reply) {
		if cursor != "0" { // the first chunk is a header
			bits.Write([]byte(chunk.At(1).Text))
		}
		if next := chunk.At(0); next.Int() != 0 {
			r.filter(scanDump, next.Text, bits)
		} else {
			r.add(string(bits.Sum(nil)))
		}
	})
}

// summary compares only the numbers that some commands return. It is for types whose content no
// command shows, or which differ even between a primary and its replica.
func summary(commands ...string) func(*reader) {
	return func(r *reader) {
		for _, name := range commands {
			r.queue.ask(remote.Command{name, r.key}, func(reply remote.Reply) {
				for i, text := range append(reply.Texts(), reply.Text) {
					if v, err := strconv.ParseFloat(text, 64); err == nil {
						r.add(name, strconv.Itoa(i), strconv.FormatFloat(v, 'x', -1, 64))
					}
				}
			})
		}
	}
}
