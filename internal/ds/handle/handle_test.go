package handle

import (
	"bytes"
	"math"
	"testing"

	"sigrun/internal/base/num"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

func TestEntriesAtTheLimitsOfEachForm(t *testing.T) {
	space, err := offheap.NewSpace(offheap.Options{Reserve: 16 << 20})
	testkit.NoError(t, err)
	defer space.Close()
	text := bytes.Repeat([]byte("abc"), 1<<lengthBits)
	inside := space.Bytes(offheap.NewPrivateHeap(space).Clone(text), len(text))
	view := listpack.TextEntry
	number := func(n int64) listpack.Entry { return listpack.Entry{Int: n, IsInt: true} }

	table := Table{Space: space}
	for form, entries := range map[Handle][]listpack.Entry{
		integer: {number(0), number(-1), number(1<<61 - 1), number(-1 << 61)},
		stored:  {view(inside[1:1]), view(inside[5:9]), view(inside[1 : 1<<lengthBits])},
		listed:  {number(1 << 61), number(math.MinInt64), {}, view(text[:9]), view(inside[:1<<lengthBits])},
	} {
		for _, e := range entries {
			h, want := table.Add(e), listpack.AppendText(nil, e)
			got := table.Text(h, new([num.MaxIntLen]byte))
			if h&(1<<formBits-1) != form || !bytes.Equal(got, want) {
				t.Errorf("%.30q has the handle %#x, which gives %.30q", want, h, got)
			}
		}
	}
}
