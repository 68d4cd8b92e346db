package pretty

import (
	"bufio"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

func TestReply(t *testing.T) {
	for _, c := range [][3]string{
		{"hgetall k", "%2 $9 日本語 $2 %d $2 %s $0 ", "field   value\n日本語  %d\n%s      \"\"\n"},
		{"hgetall k", "*1 :1", "1) (integer) 1\n"},
		{"zrange k 0 1 WITHSCORES", "*1 *2 $1 a ,1.5", "member  score\na       1.5\n"},
		{"xread streams k 0", "%1 $1 k *2 *2 $1 1 *4 $1 a $1 b $1 c $1 d *2 $1 2 *2 $1 e $1 f",
			"\"k\"\nid  field  value\n1   a      b\n    c      d\n2   e      f\n"},
		{"xclaim k", "*1 *2 $1 1 _", "1) 1) \"1\"\n   2) (nil)\n"},
		{"get k", "$2 {]", "\"{]\"\n"},
		{"x", "*3 +\a -\a =5 txt:\a", "1) \\a\n2) (error) \\a\n3) \\a\n"},
	} {
		r, err := client.ReadReply(bufio.NewReader(strings.NewReader(strings.ReplaceAll(c[1]+" ", " ", "\r\n"))))
		testkit.NoError(t, err)
		if got := (Printer{Width: 80}).Reply(strings.Fields(c[0]), r); got != c[2] {
			t.Errorf("%s:\n got %q\nwant %q", c[0], got, c[2])
		}
	}
}
