// Package nodetest compresses the nodes of lists and streams at random, for their model tests.
package nodetest

import (
	"pgregory.net/rapid"

	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

// Compressor does to the nodes of a value what the server's compressor and its readers may do.
type Compressor struct {
	codec   codec.Codec
	encoder *codec.Encoder
	expands bool // there is room: reads expand the nodes that they have to decode, and edits leave them plain
}

// New returns a Compressor. The test fails if a frame has not been freed when it ends.
func New(t heaptest.TB) *Compressor {
	c := new(Compressor)
	c.encoder = c.codec.Encoder()
	t.Cleanup(func() {
		if n := c.codec.Stats.Frames.Load(); n != 0 {
			t.Fatalf("%d frames were not freed", n)
		}
	})
	return c
}

// Serve lets the values in h have compressed nodes, and returns h.
func (c *Compressor) Serve(h *offheap.Heap) *offheap.Heap {
	h.Space().CompressedNodes = &nodecodec.Shared{Codec: &c.codec, Policy: c}
	return h
}

// AdmitNode implements nodecodec.Policy.
func (c *Compressor) AdmitNode(*offheap.Heap, codec.Frame, *codec.ReadCount, bool) bool {
	return c.expands
}

// CompressAll compresses all nodes that the server may compress.
func (c *Compressor) CompressAll(chain nodecodec.Chain) { nodecodec.CompressAll(chain, c.encoder, 0) }

// Disturb gives about half of the nodes a random state, puts the hand on any node, and decides whether reads expand.
func (c *Compressor) Disturb(t *rapid.T, chain nodecodec.Chain) {
	c.expands = rapid.IntRange(0, 3).Draw(t, "reads expand") == 0
	choices := rapid.SliceOfN(rapid.IntRange(0, 7), 1, 9).Draw(t, "states")
	hand := rapid.IntRange(0, chain.Len()).Draw(t, "hand")
	p := chain.End(false)
	for i := range chain.Len() {
		if i == hand {
			chain.Status().Hand = p
		}
		c.change(chain, p, choices[i%len(choices)])
		p = chain.Beside(p, false)
	}
}

func (c *Compressor) change(chain nodecodec.Chain, p nodecodec.Position, choice int) {
	n := chain.Node(p)
	switch {
	case n.State == nodecodec.Compressed && choice == 0:
		chain.Expand(p)
	case n.State == nodecodec.Compressed && choice == 1: // as for a new dictionary
		chain.Compress(p, c.encoder.EncodeAnyway(0, c.codec.Decode(nil, n.Frame)))
	case n.State == nodecodec.Compressed:
	case choice < int(nodecodec.Compressed):
		chain.Mark(p, nodecodec.State(choice))
	case choice < 7 && n.Length() > 0:
		chain.Compress(p, c.encoder.EncodeAnyway(0, n.Plain))
	}
}
