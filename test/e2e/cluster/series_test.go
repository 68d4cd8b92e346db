package cluster

import (
	"fmt"
	"strings"
	"testing"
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
	c, single := create(t, 3, sigrun, sigrun, sigrun), sigrun(t).Dial(t)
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
	for _, n := range c.nodes {
		n.client.Pipeline(writes...) // each takes its own
	}
	for i, proto := range []int{2, 3} {
		ours := c.nodes[i].Dial(t)
		ours.Hello(proto)
		single.Hello(proto)
		for line := range strings.Lines(seriesQueries) {
			got, want := ours.Do(strings.Fields(line)...), single.MustDo(strings.Fields(line)...)
			if string(got.Raw) != string(want.Raw) || len(want.Elems) == 0 != strings.Contains(line, "none") {
				t.Errorf("RESP%d: %s got %.600q\nwant %.600q", proto, line, got.Raw, want.Raw)
			}
		}
	}
}
