package verify

import (
	"hash"
	"math"
	"strconv"

	"sigrun/internal/tools/migrate/remote"
)

func (r *reader) document() {
	r.queue.ask(remote.Command{"JSON.GET", r.key}, func(text remote.Reply) { r.add(text.Text) })
}

// vectorSet leaves out the graph, which each server builds in its own way.
func (r *reader) vectorSet() {
	r.queue.ask(remote.Command{"VINFO", r.key}, func(info remote.Reply) {
		r.add("form", info.Field("quant-type").Text, info.Field("vector-dim").Text)
	})
	r.vectorsFrom("-")
}

func (r *reader) vectorsFrom(from string) {
	r.queue.ask(remote.Command{vectorRange, r.key, from, "+", strconv.Itoa(pageElements)}, func(page remote.Reply) {
		if page.Err != nil {
			r.queue.ask(remote.Command{"VRANDMEMBER", r.key, strconv.Itoa(math.MaxInt32)}, func(all remote.Reply) { r.vectors(all.Elems) })
		} else if r.vectors(page.Elems); len(page.Elems) == pageElements {
			r.vectorsFrom("(" + page.At(pageElements-1).Text)
		}
	})
}

func (r *reader) vectors(names []remote.Reply) {
	for i, name := range names[:min(len(names), pageElements)] {
		r.queue.ask(remote.Command{"VEMB", r.key, name.Text, "RAW"}, func(raw remote.Reply) {
			r.add("vector", name.Text, raw.At(1).Text)
			norm, _ := strconv.ParseFloat(raw.At(2).Text, 32)
			r.addDetail("norm", name.Text, strconv.FormatFloat(norm, 'x', -1, 32))
		})
		r.queue.ask(remote.Command{"VGETATTR", r.key, name.Text}, func(text remote.Reply) {
			r.add("attributes", name.Text, text.Text)
			if i == pageElements-1 {
				r.vectors(names[pageElements:])
			}
		})
	}
}

// filter reads the bits of a Bloom or cuckoo filter. Servers may cut them into different chunks.
func (r *reader) filter(scanDump, cursor string, bits hash.Hash) {
	r.queue.ask(remote.Command{scanDump, r.key, cursor}, func(chunk remote.Reply) {
		if cursor == "0" { // the first chunk is a header with the filter's parameters
			r.addDetail(chunk.At(1).Text)
		} else {
			bits.Write([]byte(chunk.At(1).Text))
		}
		if next := chunk.At(0); next.Int() != 0 {
			r.filter(scanDump, next.Text, bits)
		} else {
			r.add(string(bits.Sum(nil)))
		}
	})
}

// summary reads the numbers that some commands return.
func (r *reader) summary(commands []string) {
	for _, name := range commands {
		r.queue.ask(remote.Command{name, r.key}, func(reply remote.Reply) {
			for i, text := range append(reply.Texts(), reply.Text) {
				r.add(name, strconv.Itoa(i), exactly(text))
			}
		})
	}
}
