package suggest

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit/heaptest"
)

// begins reports whether text begins with prefix, give or take some edits.
func begins(text, prefix []rune, edits int) bool {
	switch {
	case edits < 0 || len(prefix) == 0 || len(text) == 0:
		return len(prefix) <= edits
	case text[0] == prefix[0]:
		return begins(text[1:], prefix[1:], edits)
	}
	return begins(text[1:], prefix, edits-1) ||
		begins(text, prefix[1:], edits-1) ||
		begins(text[1:], prefix[1:], edits-1)
}

func complete(model map[string]float32, prefix string, edits, most int) (all []Entry) {
	prefix = strings.ToLower(prefix)
	for text, score := range maps.All(model) {
		switch lower := []rune(strings.ToLower(text)); {
		case text == prefix:
			score = math.MaxInt32
		case !begins(lower, []rune(prefix), edits):
			continue
		case !begins(lower, []rune(prefix), 0):
			score = float32(float64(score) * typoWeight)
		}
		score = (&search{prefix: []byte(prefix)}).discount(score, len([]rune(text)))
		all = append(all, Entry{Text: []byte(text), Score: score})
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Or(cmp.Compare(b.Score, a.Score), Compare(a.Text, b.Text)) })
	return all[:min(most, len(all))]
}

func FuzzDictionary(f *testing.F) {
	ops, src := make([]byte, 12000), rng.New(1)
	for i := range ops {
		ops[i] = byte(src.Uint64())
	}
	f.Add(ops)
	f.Fuzz(func(t *testing.T, ops []byte) {
		d, model := New(heaptest.New(t)), map[string]float32{}
		for ; len(ops) >= 3; ops = ops[3:] {
			text, n := "", int(ops[2]%8)
			for i := range 1 + ops[0]/64 {
				text += []string{"a", "é", "É", "\x00"}[ops[1]>>(2*i)&3]
			}
			switch op := int(ops[0] % 4); op {
			case 3:
				model[text] = float32(n - 2)
				d.Put(Entry{Text: []byte(text), Payload: []byte(text), Score: model[text]})
			case 2:
				_, had := model[text]
				delete(model, text)
				if d.Delete([]byte(text)) != had || d.Len() != len(model) {
					t.Fatalf("Delete(%q): want %t and %d entries left, got %d entries", text, had, len(model), d.Len())
				}
			default:
				got, want := d.Complete([]byte(text), op == 1, 1+n*n), complete(model, text, op, 1+n*n)
				if !slices.EqualFunc(got, want, func(a, b Entry) bool {
					return a.Score == b.Score && slices.Equal(a.Text, b.Text) && slices.Equal(a.Payload, b.Text)
				}) {
					t.Fatalf("%q with %d edits:\n got %v\nwant %v", text, op, got, want)
				}
			}
		}
		for !d.FreeSome(3) {
		}
	})
}
