package searchcmd

import (
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/module/search"
)

func TestLifeOfALargeDictionary(t *testing.T) {
	r, src := newSuggestionRig(t), rng.New(1)
	for i := range 4000 {
		r.Line(fmt.Sprintf("FT.SUGADD s Word%d 1 PAYLOAD %[1]d", i))
	}
	for range 5000 {
		r.Line(fmt.Sprint("FT.SUGDEL s Word", src.Uint64n(4000)))
	}
	cmdtest.CopiesAndMoves(t, r, "s")
	cmdtest.SavesInParts(t, r, "s", func() {
		for range 5 {
			r.Line(fmt.Sprintf("FT.SUGADD s Word%d 1 INCR", src.Uint64n(4000)))
			r.Line(fmt.Sprint("FT.SUGDEL s Word", src.Uint64n(4000)))
		}
	})
}

func TestDamagedPayloads(t *testing.T) {
	r := newSuggestionRig(t)
	r.Line("FT.SUGADD s Über 1 PAYLOAD p")
	r.Line("FT.SUGADD s übel inf")
	cmdtest.SurvivesDamage(t, r, "s", func() { r.Line("FT.SUGGET s üb FUZZY WITHSCORES") })
}

func newSuggestionRig(t *testing.T) *cmdtest.Rig {
	unused := search.New(search.Options{})
	return cmdtest.NewWithRows(t, Module.Specs, handlers(unused), keycmd.Handlers())
}
