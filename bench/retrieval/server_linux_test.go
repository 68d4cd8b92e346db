package retrieval

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"sigrun/test/harness"
)

func load(t *testing.T, c *Corpus, index Index) *Engine {
	return Server{Node: harness.Sigrun.Start(t), Scorer: "BM25STD", Quiet: 10 * time.Millisecond}.Load(c, index)
}

func TestServerAnswersTextQueries(t *testing.T) {
	e := load(t, &Corpus{
		Documents: []Document{{Text: "a young horse"}, {Text: "an old donkey"}, {Text: "horses and mules"}},
		Words:     map[Figure][][]string{Word: {{"horse"}}, AnyOfFour: {{"zebra", "donkey", "mule", "camel"}}},
	}, Text)
	for query, want := range map[Figure][]int{Word: {0, 2}, AnyOfFour: {1, 2}} {
		got := e.ask(request{Query: query}).Found[0]
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s has found %v, want %v", query, got, want)
		}
	}
}

// The vectors lie on a circle, each further from the probe than the last.
func TestServerAnswersVectorQueries(t *testing.T) {
	direction := func(degrees int) []byte {
		sin, cos := math.Sincos(float64(degrees) * math.Pi / 180)
		vector := binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(sin)))
		return binary.LittleEndian.AppendUint32(vector, math.Float32bits(float32(cos)))
	}
	c := &Corpus{Probes: [][]byte{direction(0)}, Tag: "c1", Neighbours: map[Figure][][]int{
		Nearest:       {{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}},
		NearestTagged: {{1, 3, 5, 7, 9, 11, 13, 15, 17, 19}},
	}}
	for i := range 30 {
		c.Documents = append(c.Documents, Document{Tag: fmt.Sprint("c", i%2), Vector: direction(5 * i)})
	}

	e := load(t, c, Vectors)
	for query := range c.Neighbours {
		if recall := e.recall(query, widest); recall != 1 {
			t.Errorf("%s has a recall of %v, want 1", query, recall)
		}
	}
}
