package verify

import (
	"hash"
	"math"
	"strconv"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// document reads a JSON document in one piece.
func (r *reader) document() {
	r.queue.ask(remote.Command{"JSON.GET", r.key}, func(text client.Reply) { r.add(text.Text) })
}

// vectorSet reads a vector set. It leaves out the graph, which each server builds in its own way.
func (r *reader) vectorSet() {
	r.queue.ask(remote.Command{"VINFO", r.key}, func(info client.Reply) {
		r.add("form", info.Field("quant-type").Text, info.Field("vector-dim").Text)
	})
	r.vectorsFrom("-")
}

// vectorsFrom reads the elements of a vector set in pages. from is a bound of VRANGE.
func (r *reader) vectorsFrom(from string) {
	command := remote.Command{vectorRange, r.key, from, "+", strconv.Itoa(pageElements)}
	r.queue.ask(command, func(page client.Reply) {
		if page.Err != nil { // without VRANGE, only VRANDMEMBER lists the elements
			listAll := remote.Command{"VRANDMEMBER", r.key, strconv.Itoa(math.MaxInt32)}
			r.queue.ask(listAll, func(all client.Reply) { r.vectors(all.Elems) })
			return
		}
		r.vectors(page.Elems)
		if len(page.Elems) == pageElements {
			r.vectorsFrom("(" + page.At(pageElements-1).Text)
		}
	})
}

// vectors reads the vectors and attributes of the named elements, one page in each pipeline.
func (r *reader) vectors(names []client.Reply) {
	for i, name := range names[:min(len(names), pageElements)] {
		r.queue.ask(remote.Command{"VEMB", r.key, name.Text, "RAW"}, func(raw client.Reply) {
			r.add("vector", name.Text, raw.At(1).Text)
			norm, _ := strconv.ParseFloat(raw.At(2).Text, 32)
			r.addDetail("norm", name.Text, strconv.FormatFloat(norm, 'x', -1, 32))
		})
		r.queue.ask(remote.Command{"VGETATTR", r.key, name.Text}, func(text client.Reply) {
			r.add("attributes", name.Text, text.Text)
			if i == pageElements-1 {
				r.vectors(names[pageElements:])
			}
		})
	}
}

// filter reads the bits of a Bloom or cuckoo filter. Servers may cut them into different chunks.
func (r *reader) filter(scanDump, cursor string, bits hash.Hash) {
	r.queue.ask(remote.Command{scanDump, r.key, cursor}, func(chunk client.Reply) {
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
		r.queue.ask(remote.Command{name, r.key}, func(reply client.Reply) {
			for i, text := range append(reply.Texts(), reply.Text) {
				r.add(name, strconv.Itoa(i), canonicalNumber(text))
			}
		})
	}
}
