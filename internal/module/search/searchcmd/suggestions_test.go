package searchcmd

import (
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
)

func TestLifeOfALargeDictionary(t *testing.T) {
	r, src := cmdtest.NewWithRows(t, Module.Specs, SuggestionHandlers(), keycmd.Handlers()), rng.New(1)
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
	r := cmdtest.NewWithRows(t, Module.Specs, SuggestionHandlers(), keycmd.Handlers())
	r.Line("FT.SUGADD s Über 1 PAYLOAD p")
	r.Line("FT.SUGADD s übel inf")
	cmdtest.SurvivesDamage(t, r, "s", func() { r.Line("FT.SUGGET s üb FUZZY WITHSCORES") })
}
