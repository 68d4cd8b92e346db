package container

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/testkit"
)

// summary stands for the strings and numbers in a reply, which may be too large to keep. It ignores their order.
type summary struct {
	count, bytes int
	checksum     uint32 // the sum of the CRC of each
}

// summarize returns the summary of n elements.
func summarize(n int, element func(i int) string) (m summary) {
	for i := range n {
		m = m.plus(text(element(i)))
	}
	return m
}

func text(s string) summary { return summary{1, len(s), crc32.ChecksumIEEE([]byte(s))} }
func number(n int) summary  { return text(strconv.Itoa(n)) }

func (m summary) plus(o summary) summary {
	return summary{m.count + o.count, m.bytes + o.bytes, m.checksum + o.checksum}
}

func (m summary) times(n int) summary {
	return summary{m.count * n, m.bytes * n, m.checksum * uint32(n)}
}

// matches takes zero bytes or a zero checksum in want as unknown.
func (m summary) matches(want summary) bool {
	return m.count == want.count && (want.bytes == 0 || m.bytes == want.bytes) &&
		(want.checksum == 0 || m.checksum == want.checksum)
}

// skimmer reads RESP2 replies into a summary. Unlike testkit.ReadReply, it keeps up with a server that sends millions
// of elements, and so does not turn into a slow reader.
type skimmer struct {
	in     *bufio.Reader
	got    summary
	errors []string
}

func (k *skimmer) skim() error {
	line, err := k.in.ReadString('\n')
	if err != nil {
		return err
	}
	kind, rest := line[0], strings.TrimSuffix(line[1:], "\r\n")
	switch {
	case kind == testkit.Error:
		k.errors = append(k.errors, rest)
	case kind == testkit.Array:
		for n := atoi(rest); n > 0 && err == nil; n-- {
			err = k.skim()
		}
	case kind == testkit.Bulk && rest != "-1":
		err = k.skimString(atoi(rest))
	default:
		k.got = k.got.plus(text(rest))
	}
	return err
}

func (k *skimmer) skimString(length int) error {
	var checksum uint32
	for left := length; left > 0; {
		part, err := k.in.Peek(min(left, k.in.Size()))
		if err != nil {
			return err
		}
		checksum = crc32.Update(checksum, crc32.IEEETable, part)
		left -= len(part)
		_, _ = k.in.Discard(len(part)) // they are in the buffer
	}
	k.got = k.got.plus(summary{1, length, checksum})
	_, err := io.CopyN(io.Discard, k.in, int64(len("\r\n")))
	return err
}

// job is a pipeline that needs much memory, and its right replies.
type job struct {
	name     string
	commands [][]string
	want     summary

	mustSucceed bool
	// sources are keys that a cache may evict for what the job, or another one, writes. Any reply is right then.
	sources []string
	// result is the key that the job writes, which is deleted afterwards.
	result string
}

// command returns a job of one command, whose words have no spaces.
func command(want summary, format string, args ...any) job {
	line := fmt.Sprintf(format, args...)
	return job{name: fmt.Sprintf("%.32s", line), commands: [][]string{strings.Fields(line)}, want: want}
}

// clearErrors are the ways in which a server may say that a job is too large.
var clearErrors = []string{"OOM ", "not enough memory", "stack overflow", "'command-work-limit'", "too complex"}

func isClear(message string) bool {
	return slices.ContainsFunc(clearErrors, func(words string) bool { return strings.Contains(message, words) })
}

// worker is a client that runs jobs.
type worker struct {
	s       *server
	c       *testkit.Client
	in      *bufio.Reader
	mayDrop bool // whether the server may close the connection
}

func (s *server) newWorker() *worker {
	c := s.connect()
	c.MustDo("PING")
	return &worker{s: s, c: c, in: bufio.NewReaderSize(c.Conn(), 256<<10)}
}

// task returns a function that runs the jobs, beginning with the given one.
func (w *worker) task(jobs []job, first int) func() {
	return func() {
		for i := range jobs {
			j := jobs[(first+i)%len(jobs)]
			err := w.run(j)
			if err == nil {
				continue
			}
			if w.mayDrop {
				w.s.noteClosed("heavy clients", err)
			} else {
				w.s.tr.Errorf("%s got neither a reply nor an error: %v", j.name, err)
			}
			return
		}
	}
}

// run checks the replies to a job. It returns only the errors of the connection.
func (w *worker) run(j job) error {
	k, err := w.do(j.commands...)
	if err != nil {
		return err
	}
	switch unclear := slices.DeleteFunc(slices.Clone(k.errors), isClear); {
	case len(unclear) > 0:
		w.s.tr.Errorf("%s got the error %.200q", j.name, unclear[0])
	case len(k.errors) > 0 && j.mustSucceed:
		w.s.tr.Errorf("%s must succeed, and got the error %.200q", j.name, k.errors[0])
	case len(k.errors) > 0:
		w.s.refused.add(strconv.Quote(j.name), 1)
	case !k.got.matches(j.want) && !w.hasLost(j.sources):
		w.s.tr.Errorf("%s got %+v, want %+v", j.name, k.got, j.want)
	}
	if j.result != "" {
		_, err = w.do([]string{"DEL", j.result})
	}
	return err
}

func (w *worker) do(commands ...[]string) (skimmer, error) {
	k := skimmer{in: w.in}
	err := w.c.TrySend(commands...)
	for i := 0; i < len(commands) && err == nil; i++ {
		_ = w.c.Conn().SetReadDeadline(time.Now().Add(waitLimit)) // if it fails, so does the read
		err = k.skim()
	}
	return k, err
}

// hasLost reports whether a cache has evicted one of the keys.
func (w *worker) hasLost(keys []string) bool {
	if len(keys) == 0 || w.s.tr.policy == noEviction {
		return false
	}
	k, err := w.do(append([]string{"EXISTS"}, keys...))
	return err == nil && k.got != number(len(keys))
}

// spread has each worker run all jobs, and lets them begin at different ones.
func spread(workers []*worker, jobs []job) (tasks []func()) {
	for i, w := range workers {
		tasks = append(tasks, w.task(jobs, i*len(jobs)/len(workers)))
	}
	return tasks
}
