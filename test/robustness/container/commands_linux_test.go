package container

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
)

// large describes the large keys that heavy commands and scripts work on. They take three quarters of maxmemory.
//
//	blob        a string of 30 %, which is more than is free in a full container
//	list        n items of 200 bytes
//	set1, set2  n members of 32 bytes each, of which they share half
//	zset        the members of set1
//	hash        n/5 fields with 1,000 bytes
//	name:*      n/5 keys with names of 1,000 bytes
//	doc         a JSON array of 4 MB
type large struct {
	n       int
	blob    summary
	tooMuch int // bytes
}

const (
	docStrings    = 4000
	docStringSize = 1000
)

// item does not compress, or reading the list would rightly make it grow and evict keys.
func item(i int) string { return fmt.Sprintf("%08d", i) + testkit.Noise(i, 192) }

func member(i int) string   { return fmt.Sprintf("%032d", i) }
func longText(i int) string { return fmt.Sprintf("name:%0995d", i) }

// fillWithLargeKeys makes an empty server a full one.
func (s *server) fillWithLargeKeys() large {
	l := large{n: s.tr.maxMemory() / 2000, tooMuch: s.tr.tooMuch()}
	l.blob = s.writeBlob(s.tr.maxMemory() * 3 / 10 / mb)
	// The list is in descending order, so that SORT has work to do.
	s.writeEach(l.n, func(i int) []string { return []string{"LPUSH", "list", item(i)} })
	s.writeEach(l.n, func(i int) []string { return []string{"SADD", "set1", member(i)} })
	s.writeEach(l.n, func(i int) []string { return []string{"SADD", "set2", member(l.n/2 + i)} })
	s.writeEach(l.n, func(i int) []string { return []string{"ZADD", "zset", "1", member(i)} })
	s.writeEach(l.n/5, func(i int) []string { return []string{"HSET", "hash", member(i), longText(i)} })
	s.writeEach(l.n/5, func(i int) []string { return []string{"SET", longText(i), "1"} })
	elements := slices.Repeat([]string{strconv.Quote(strings.Repeat("x", docStringSize))}, docStrings)
	s.write([]string{"JSON.SET", "doc", "$", "[" + strings.Join(elements, ",") + "]"})
	s.topUp()
	return l
}

// writeBlob writes from the end, so that the string never grows, and no request is large.
func (s *server) writeBlob(megabytes int) summary {
	part := noise(mb)
	for i := megabytes - 1; i >= 0; i-- {
		s.write([]string{"SETRANGE", "blob", strconv.Itoa(i * mb), part})
	}
	return text(strings.Repeat(part, megabytes))
}

func (s *server) writeEach(n int, command func(i int) []string) {
	const depth = 500
	for from := 0; from < n; from += depth {
		var batch [][]string
		for i := from; i < min(from+depth, n); i++ {
			batch = append(batch, command(i))
		}
		s.write(batch...)
	}
}

// inBoth is the size of the union of the sets.
func (l large) inBoth() int { return l.n + l.n/2 }

// tooManyBlobs is a number of blobs that cannot fit in the container.
func (l large) tooManyBlobs() int { return l.tooMuch/l.blob.bytes + 1 }

// reads have replies from tens of megabytes up to more than the container.
func (l large) reads() []job {
	items, union, names := summarize(l.n, item), summarize(l.inBoth(), member), summarize(l.n/5, longText)
	blobs, picks, itemsEach := l.tooManyBlobs(), l.tooMuch/len(member(0)), l.tooMuch/items.bytes+1
	return []job{
		command(items, "LRANGE list 0 -1"),
		command(l.blob.times(blobs), "MGET%s", strings.Repeat(" blob", blobs)),
		command(items, "SORT list ALPHA"),
		matches(5),
		command(union, "SUNION set1 set2"),
		command(summary{count: picks, bytes: picks * len(member(0))}, "SRANDMEMBER set1 %d", -picks),
		command(summarize(l.n/5, member).plus(names), "HGETALL hash"),
		command(summary{count: 1}, "DUMP blob"),
		command(union, "ZUNION 3 zset set1 set2"),
		matches(l.tooMuch / (docStrings * docStringSize)),
		command(names, "KEYS name:*"),
		command(items.times(itemsEach), "SORT list BY nosort%s", strings.Repeat(" GET #", itemsEach)),
		command(l.blob, "GET blob"),
		l.transactionOfReads(),
	}
}

// matches asks for each string of the document so many times.
func matches(times int) job {
	length := times*docStrings*(docStringSize+len(`"",`)) + len("[]") - len(",")
	j := command(summary{count: 1, bytes: length}, "JSON.GET doc $[%s*]", strings.Repeat("*,", times-1))
	j.name = fmt.Sprint("JSON.GET of ", times*docStrings, " matches")
	return j
}

func (l large) transactionOfReads() job {
	n := l.tooManyBlobs()
	gets := slices.Repeat([][]string{{"GET", "blob"}}, n)
	return job{
		name:     "MULTI of GET blob",
		commands: slices.Concat([][]string{{"MULTI"}}, gets, [][]string{{"EXEC"}}),
		want:     text("OK").plus(text("QUEUED").plus(l.blob).times(n)),
	}
}

// writes make large values under the key result.
func (l large) writes(result string) []job {
	from := func(sources string, j job) job {
		j.sources, j.result = strings.Fields(sources), result
		return j
	}
	return []job{
		from("blob", command(number(1), "COPY blob %s", result)),
		from("list", command(number(l.n), "SORT list ALPHA STORE %s", result)),
		from("set1 set2", command(number(l.inBoth()), "SUNIONSTORE %s set1 set2", result)),
		from("zset set2", command(number(l.inBoth()), "ZUNIONSTORE %s 2 zset set2", result)),
		from("hash", command(number(1), "COPY hash %s", result)),
		from("blob", command(summary{count: 1}, "APPEND blob %s", strings.Repeat("x", 100_000))),
		from("", command(number(l.tooMuch+1), "SETRANGE %s %d x", result, l.tooMuch)),
	}
}

// modest returns reads of n elements, which must succeed.
func (l large) modest(n int) []job {
	jobs := []job{
		command(summarize(n, item), "LRANGE list %d -1", -n),
		command(summarize(n, member), "ZRANGE zset 0 %d", n-1),
		command(summary{count: n, bytes: n * len(member(0))}, "SRANDMEMBER set1 %d", -n),
		command(summary{count: 1, bytes: 100 * n}, "GETRANGE blob 1 %d", 100*n),
		command(summary{count: 1, bytes: n*(docStringSize+len(`"",`)) + 1}, "JSON.GET doc $[0:%d]", n),
	}
	for i := range jobs {
		jobs[i].mustSucceed = true
	}
	return jobs
}

// withoutRequestLimits leaves it to the container to limit a request.
var withoutRequestLimits = []string{"proto-max-bulk-len 4gb", "client-query-buffer-limit 4gb"}

// heavyCommands runs large reads and then large writes, from four clients at once, and ends with large requests.
func heavyCommands(tr *trial) {
	s := tr.start(withoutRequestLimits...)
	l := s.fillWithLargeKeys()
	workers, bystander, expectKeys := repeat(4, s.newWorker), s.newWorker(), s.keepsKeys()

	reads := append(spread(workers, l.reads()), bystander.task(slices.Repeat(l.modest(100), 100), 0))
	s.overwriteUntil("the heavy reads", tr.beside(reads...))
	s.overwriteUntil("the modest reads", tr.beside(bystander.task(l.modest(docStrings), 0)))
	expectKeys()

	s.othersFillIt = true
	var writes []func()
	for i, w := range workers {
		writes = append(writes, w.task(l.writes(fmt.Sprint("result", i)), i))
	}
	s.overwriteUntil("the heavy writes", tr.beside(writes...))

	s.expectRefusal("SET", sendHugeValue)
	s.expectRefusal("MULTI", sendHugeTransaction)
}

const hugeKey = "huge"

// expectRefusal sends a request that is larger than the container. It must end in a clear error or a closed connection,
// and write nothing.
func (s *server) expectRefusal(name string, send func(c *testkit.Client, megabytes int) (testkit.Reply, error)) {
	c := s.connect()
	s.overwriteUntil("a huge "+name, s.tr.beside(func() {
		defer c.Close()
		switch reply, err := send(c, s.tr.tooMuch()/mb); {
		case err != nil:
			s.noteClosed("huge requests", err)
		case reply.IsError() && isClear(reply.Text):
			s.refused.add("huge "+name, 1)
		default:
			s.tr.Errorf("a huge %s got %.200q", name, reply.Raw)
		}
	}))
	s.Expect(":0", "EXISTS", hugeKey)
}

func sendHugeValue(c *testkit.Client, megabytes int) (testkit.Reply, error) {
	head := fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n", len(hugeKey), hugeKey, megabytes*mb)
	body := slices.Repeat([][]byte{[]byte(noise(mb))}, megabytes)
	for _, part := range slices.Concat([][]byte{head}, body, [][]byte{[]byte("\r\n")}) {
		if err := c.SendRaw(part); err != nil {
			return testkit.Reply{}, err
		}
	}
	return c.Receive()
}

// sendHugeTransaction returns the first error, or else the reply to EXEC.
func sendHugeTransaction(c *testkit.Client, megabytes int) (testkit.Reply, error) {
	batch := repeat(mb/valueSize, func() []string { return []string{"SET", hugeKey, noise(valueSize)} })
	if reply, err := c.TryDo("MULTI"); !reply.IsOK() {
		return reply, err
	}
	for range megabytes {
		replies, err := c.TryPipeline(batch...)
		if err != nil {
			return testkit.Reply{}, err
		}
		if i := slices.IndexFunc(replies, testkit.Reply.IsError); i >= 0 {
			return replies[i], nil
		}
	}
	return c.TryDo("EXEC")
}
