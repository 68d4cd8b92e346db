package breadth

import (
	"io"
	"math"
	"strings"
	"testing"
	"testing/iotest"

	"sigrun/bench/rig"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestOnlyAServerThatAcceptsTheCommandsHasAFigure(t *testing.T) {
	w := mustParse(t, client("--ratio 1:0")+"dbconfig: {configuration-parameters: {no-such-setting: 1}}")
	r := rig.WithoutPeer(t, rig.Options{})
	kinds := []harness.Kind{r.Kind(rig.Ours).With("maxmemory 1"), r.Kind(rig.Ours)}
	var micros []float64
	testkit.NoError(t, r.Try(func() { micros = w.Measure(r, kinds, 1) }))
	if micros[0] != rig.None || micros[1] <= 0 || math.IsInf(micros[1], 0) {
		t.Errorf("got %v, want a figure only for the second server", micros)
	}
}

func TestSkipRepliesFindsAnEndInPieces(t *testing.T) {
	in := strings.NewReader("+OK\r\n$16\r\n" + endMark + "\r\n")
	testkit.NoError(t, skipReplies(iotest.OneByteReader(in), make([]byte, 64)))
	if in.Len() > 0 {
		t.Errorf("%d bytes are left", in.Len())
	}
	if err := skipReplies(strings.NewReader("+OK\r\n"), make([]byte, 64)); err != io.EOF {
		t.Errorf("replies without an end give %v, want EOF", err)
	}
}
