package container

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/testkit"
)

const (
	valueSize = 4000

	// The rates of the ordinary client, in bytes per second.
	rate     = 20 * mb
	fillRate = 100 * mb
)

var (
	noisePool  = sync.OnceValue(func() string { return testkit.Noise(1, 16*mb) })
	noiseTaken atomic.Int64
)

// noise returns bytes that do not compress. It is cheap, so that the load leaves the CPU to the server.
func noise(size int) string {
	const stride = 1_000_003
	pool := noisePool()
	at := int(noiseTaken.Add(stride)) % (len(pool) - size)
	return pool[at : at+size]
}

// repeat returns the results of n calls of f.
func repeat[T any](n int, f func() T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = f()
	}
	return all
}

func key(i int) string { return fmt.Sprintf("k%09d", i) }

func (s *server) anyKey() string { return s.keys[s.random.Uint64n(uint64(len(s.keys)))] }

func (s *server) newKey() string {
	s.created++
	return key(s.created - 1)
}

// write sends a pipeline as the ordinary client, which must not suffer for what others do.
func (s *server) write(commands ...[]string) []testkit.Reply {
	replies, err := s.ordinary.TryPipeline(commands...)
	if err != nil {
		s.tr.Fatalf("the ordinary client has lost its connection: %v", err)
	}
	judged := ""
	for _, reply := range replies {
		if !reply.IsError() {
			continue
		}
		if reply.Text != judged && !s.mayRefuse(reply) {
			data, limit := dataOf(s.Info())
			s.tr.Fatalf("with %d of %d bytes of data, the ordinary client got %s", data, limit, reply)
		}
		judged = reply.Text
		s.refused.add(reply.Cause(), 1)
	}
	return replies
}

// send writes total bytes in requests of size bytes, and in pipelines of 1 MB. It never hurries to make up for lost
// time.
func (s *server) send(total, size, bytesPerSecond int, request func() []string) {
	depth := max(mb/size, 1)
	pace := time.Duration(depth*size) * time.Second / time.Duration(bytesPerSecond)
	for range total / (depth * size) {
		due := time.Now().Add(pace)
		s.write(repeat(depth, request)...)
		time.Sleep(time.Until(due))
	}
}

// add writes new keys, with values of size bytes.
func (s *server) add(total, size int) {
	s.send(total, size, fillRate, func() []string { return []string{"SET", s.newKey(), noise(size)} })
}

func (s *server) overwriteAny() []string { return []string{"SET", s.anyKey(), noise(valueSize)} }

// overwrite replaces total bytes of values. The data does not grow.
func (s *server) overwrite(total int) { s.send(total, valueSize, rate, s.overwriteAny) }

// overwriteUntil keeps the ordinary client busy while the test waits.
func (s *server) overwriteUntil(what string, cond func() bool) {
	s.Await(what, func() bool {
		s.overwrite(2 * mb)
		return cond()
	})
}

// fullAt says how full a server is under each policy, in percent of maxmemory.
var fullAt = map[string]struct {
	values int // what fill writes, without the overhead of the keys
	data   int // where topUp stops
}{
	noEviction: {values: 90, data: 93},
	allKeysLRU: {values: 105, data: 98},
}

// fill makes an empty server a full one.
func (s *server) fill() *server {
	s.add(s.tr.maxMemory()*fullAt[s.tr.policy].values/100, valueSize)
	s.settle()
	return s
}

// topUp fills a server without evicting the keys that it has.
func (s *server) topUp() {
	s.Await("a full server", func() bool {
		data, limit := dataOf(s.Info())
		missing := limit*fullAt[s.tr.policy].data/100 - data
		s.add(max(missing/2, 0), valueSize)
		return missing < 2*mb
	})
	s.settle()
}

// settle waits until overwriting evicts nothing. It first frees a little memory, or else any table that grows by a few
// bytes would cost a key.
func (s *server) settle() {
	const spareKeys = 64
	for range spareKeys {
		s.created--
		s.write([]string{"DEL", key(s.created)})
	}
	s.Await("the end of evictions", func() bool {
		before := s.Number("evicted_keys")
		s.findKeys()
		s.overwrite(mb)
		return s.Number("evicted_keys") == before
	})
}

// findKeys lists the keys that exist, among the newest that fit in memory.
func (s *server) findKeys() {
	var questions [][]string
	for i := max(s.created-s.tr.maxMemory()/valueSize, 0); i < s.created; i++ {
		questions = append(questions, []string{"EXISTS", key(i)})
	}
	s.keys = nil
	for batch := range slices.Chunk(questions, 1000) {
		for i, reply := range s.write(batch...) {
			if reply.Int() == 1 {
				s.keys = append(s.keys, batch[i][1])
			}
		}
	}
	if len(s.keys) == 0 {
		s.tr.Fatalf("none of the %d keys is left", s.created)
	}
}
