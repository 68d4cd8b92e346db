package zsetcmd_test

import (
	"fmt"
	"testing"

	"sigrun/internal/datatype/cmdtest"
)

func TestManyMembersAtOnce(t *testing.T) {
	r := newRig(t)
	cmdtest.Bulk{
		Add: "zadd", Remove: "zrem", Get: "zmscore",
		Element: func(member string, i int) []string { return []string{fmt.Sprint(float64(i*7%23) / 2), member} },
		Content: func(key string) []string { return r.Ask(t, "zrange", key, "0", "-1", "withscores").Texts() },
	}.LikeOneByOne(t, r)
}
