package compat

import (
	"strconv"
	"strings"
	"testing"
)

// With raised limits, values of many or long elements have the same encodings as in Valkey.
func TestRaisedEncodingLimits(t *testing.T) {
	d := startDuo(t)
	for _, setting := range strings.Fields(`set-max-intset-entries set-max-listpack-entries set-max-listpack-value
		hash-max-listpack-entries hash-max-listpack-value zset-max-listpack-entries zset-max-listpack-value
		list-max-listpack-size stream-node-max-bytes stream-node-max-entries`) {
		d.queue("CONFIG", "SET", setting, "100000")
	}
	for i := range 1000 {
		n, element := strconv.Itoa(i*21+1), short(i)
		if i%100 == 99 {
			element += strings.Repeat(hugeElement, 8)
		}
		d.queue("SADD", "integers", n)
		d.queue("SADD", "set", element)
		d.queue("HSET", "hash", n, element)
		d.queue("ZADD", "zset", n, element)
		d.queue("RPUSH", "list", element)
		d.queue("XADD", "stream", n, "field", element)
	}
	for _, key := range []string{"integers", "set", "hash", "zset", "list", "stream"} {
		d.queue("OBJECT", "ENCODING", key)
		d.queue("DEBUG", "DIGEST-VALUE", key)
	}
	d.sameQueue()
}
