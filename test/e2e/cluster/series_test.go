package cluster

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

const seriesQueries = `TS.QUERYINDEX zone=(0,2)
TS.QUERYLABELS VALUES zone
TS.MGET LATEST WITHLABELS FILTER zone=(1,sums)
TS.MRANGE - + SELECTED_LABELS zone FILTER zone=(0,sums)
TS.MREVRANGE - + COUNT 2 AGGREGATION min,count 10 EMPTY FILTER zone=1
TS.MRANGE - + WITHLABELS AGGREGATION avg 20 FILTER zone=(0,1,2) GROUPBY zone REDUCE std.p
TS.MRANGE - + FILTER zone=none
`

func TestTimeSeriesAnswerLikeOneServer(t *testing.T) {
	t.Parallel()
	testkit.NeedModule(t, "timeseries")
	c := create(t, 3, sigrun, sigrun, sigrun)
	single := sigrun.Start(t).Client()
	var writes [][]string
	for i := range 30 {
		for line := range strings.Lines(fmt.Sprintf(`TS.CREATE {%d} LABELS zone %d
			TS.CREATE {%[1]d}sum LABELS zone sums
			TS.CREATERULE {%[1]d} {%[1]d}sum AGGREGATION sum 10
			TS.MADD {%[1]d} %[1]d 0.%[1]d {%[1]d} 50 %[1]d`, i, i%3)) {
			writes = append(writes, strings.Fields(line))
		}
	}
	single.Pipeline(writes...)
	for _, n := range c.Nodes {
		n.Client().Pipeline(writes...) // each takes its own
	}
	for i, proto := range []int{2, 3} {
		ours := c.Nodes[i].Dial()
		ours.Hello(proto)
		single.Hello(proto)
		for line := range strings.Lines(seriesQueries) {
			got, want := ours.Do(strings.Fields(line)...), single.MustDo(strings.Fields(line)...)
			isEmpty, mustBeEmpty := len(want.Elems) == 0, strings.Contains(line, "none")
			if string(got.Raw) != string(want.Raw) || isEmpty != mustBeEmpty {
				t.Errorf("RESP%d: %s got %.600q\nwant %.600q", proto, line, got.Raw, want.Raw)
			}
		}
	}
}
