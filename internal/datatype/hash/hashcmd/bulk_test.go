package hashcmd_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/datatype/cmdtest"
)

func TestManyFieldsAtOnce(t *testing.T) {
	r := newRig(t)
	cmdtest.Bulk{
		Add: "hset", Remove: "hdel", Get: "hmget",
		Element: func(field string, i int) []string { return []string{field, strconv.Itoa(i)} },
		Content: func(key string) (pairs []string) {
			for pair := range slices.Chunk(r.Ask(t, "hgetall", key).Texts(), 2) {
				pairs = append(pairs, strings.Join(pair, "="))
			}
			return slices.Sorted(slices.Values(pairs))
		},
	}.LikeOneByOne(t, r)
}
