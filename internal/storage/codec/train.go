package codec

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/base/invariant"
)

// The minimum and maximum total size of the samples for one call of Train, in bytes. Doubling the maximum would save
// only 1 % more on documents.
const (
	LeastSamples = 128 << 10
	MostSamples  = 1 << 20
)

const (
	heldOut        = 8   // one in this many samples is held out to evaluate the dictionary
	samplesPerByte = 14  // sample bytes per dictionary byte, so that MostSamples give 64 KB
	entropySamples = 256 // number of samples used for the symbol statistics
	leastGain      = 5   // percent by which a new dictionary has to beat the current one
)

// Train builds a dictionary from sample values of an audience other than Blind, and makes it the current one if it
// compresses them clearly better. It reports whether it did. A megabyte takes about 20 ms.
func (c *Codec) Train(a Audience, samples [][]byte) (adopted bool) {
	invariant.Assert(a != Blind, "codec: a dictionary for values that a writer cannot read")
	var training, judges [][]byte
	for i, s := range samples {
		if i%heldOut == heldOut-1 {
			judges = append(judges, s)
		} else {
			training = append(training, s)
		}
	}
	candidate, err := buildDictionary(training)
	if err != nil {
		return false // zstd refuses samples without repetitions, or with nothing else
	}
	candidate.audience = a
	current := c.Encoder()
	defer c.Return(current)
	if !current.choose(a) {
		return false
	}
	before := current.measure(judges)
	after := (&Encoder{codec: c, dictionary: candidate}).measure(judges)
	if 100*after >= (100-leastGain)*before {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if blank := c.currentOf(Blind); blank != nil {
		blank.writers.releaseIdle() // they may never be needed again
	}
	return c.adopt(candidate)
}

// measure returns the number of bytes that the values take when e compresses them.
func (e *Encoder) measure(values [][]byte) (size int) {
	for _, v := range values {
		size += leastSaving + len(e.encode(v).Body)
	}
	return size
}

func buildDictionary(samples [][]byte) (*dictionary, error) {
	text := bytes.Join(samples, nil)
	statistics := slices.Clone(samples[:min(len(samples), entropySamples)])
	if isBinary := bytes.IndexByte(text, 0) >= 0; isBinary {
		statistics = append(statistics, everyByte())
	}
	encoded, err := zstd.BuildDict(zstd.BuildDictOptions{
		ID:       dictionaryID,
		History:  selectSegments(text, len(text)/samplesPerByte/segmentLength),
		Contents: statistics,
		Offsets:  [3]int{1, 4, 8}, // zstd's default repeat offsets
		Level:    level,
	})
	if err != nil {
		return nil, err
	}
	return newDictionary(encoded)
}

// everyByte returns a sample with each byte value once, so that the dictionary has a Huffman code for all of them. A
// frame with a byte that has no code needs its own table, and reading that table can double the time for decoding.
// Text does not need it, and the unused codes would only make its frames longer.
func everyByte() []byte {
	sample := make([]byte, 256)
	for i := range sample {
		sample[i] = byte(i)
	}
	return sample
}

const (
	segmentLength = 512 // bytes
	gramLength    = 8   // bytes
	gramBits      = 17  // bits in a gram's hash
)

// gramCounts has a number for each hash of a gram, which is a short run of bytes.
type gramCounts [1 << gramBits]uint16

// gramAt returns the hash of the gram at offset i.
func gramAt(text []byte, i int) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	return binary.LittleEndian.Uint64(text[i:]) * goldenRatio >> (64 - gramBits)
}

// selectSegments returns up to n segments of text that together cover its most frequent grams. It divides the text into
// n parts and takes the best segment of each. A gram that is covered no longer counts.
//
// This is the algorithm of Liao, Petri, Moffat and Wirth, "Effective Construction of Relative Lempel-Ziv Dictionaries"
// (2016). The trainer that comes with the library takes 25 times as long, and its dictionaries are worse on documents.
func selectSegments(text []byte, n int) (content []byte) {
	worth, inSegment := countGrams(text), new(gramCounts)
	for i := range n {
		segment := bestSegment(text[i*len(text)/n:(i+1)*len(text)/n], worth, inSegment)
		for at := 0; at+gramLength <= len(segment); at++ {
			worth[gramAt(segment, at)] = 0
		}
		content = append(content, segment...)
	}
	return content
}

// countGrams returns how much more often each gram occurs than the collisions of hashes explain.
func countGrams(text []byte) *gramCounts {
	counts := new(gramCounts)
	for at := 0; at+gramLength <= len(text); at++ {
		if count := &counts[gramAt(text, at)]; *count < math.MaxUint16 {
			*count++
		}
	}
	noise := uint16(len(text)/len(counts) + 1)
	for i := range counts {
		counts[i] -= min(counts[i], noise)
	}
	return counts
}

// bestSegment returns the segment of part whose distinct grams are worth the most, or nil if none is worth anything.
// inSegment is scratch, and all zero before and after.
func bestSegment(part []byte, worth, inSegment *gramCounts) (best []byte) {
	const segmentGrams = segmentLength - gramLength + 1
	grams := len(part) - gramLength + 1
	score, bestScore := 0, 0
	for at := range grams + segmentGrams {
		if at >= segmentGrams {
			leaves := gramAt(part, at-segmentGrams)
			inSegment[leaves]--
			if inSegment[leaves] == 0 {
				score -= int(worth[leaves])
			}
		}
		if at >= grams {
			continue
		}
		enters := gramAt(part, at)
		if inSegment[enters] == 0 {
			score += int(worth[enters])
		}
		inSegment[enters]++
		if score > bestScore {
			end := at + gramLength
			best, bestScore = part[max(end-segmentLength, 0):end], score
		}
	}
	return best
}
