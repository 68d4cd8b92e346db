package role

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// recordingIndex is an Indexer that covers the keys with a prefix, and lists the changes of each transaction.
type recordingIndex struct {
	keyspace.Indexer
	prefix string

	mu      sync.Mutex
	changes []string
}

func (r *rig) index(prefix string) *recordingIndex {
	x := &recordingIndex{prefix: prefix}
	r.global(func() { r.world.Tx.Global().SetIndexer(x) })
	return x
}

func (x *recordingIndex) Covers(_ int, key []byte) bool {
	return strings.HasPrefix(string(key), x.prefix)
}
func (x *recordingIndex) Preserves(int, []byte) bool { return false }

func (x *recordingIndex) Changed(c keyspace.Changes) {
	var keys []string
	for _, k := range c.Keys {
		keys = append(keys, string(k.B))
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.changes = append(x.changes, strings.Join(keys, " "))
}

func (x *recordingIndex) seen() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.changes)
}

// One write of a backlog is stuck in its handler. Writes to other partitions run meanwhile, and the loops answer.
func TestBacklogRunsSideBySide(t *testing.T) {
	for name, c := range map[string]struct {
		unit    string
		prepare func(r *slowReplica)
	}{
		"single writes":    {unit: "set k%d v"},
		"databases":        {unit: "select 1; set k%d v; select 0"},
		"transactions":     {unit: "multi; set k%d v; sadd s%[1]d v; exec"},
		"Celery's results": {unit: "multi; setex k%d 100 v; publish k%[1]d v; exec"},
		"shard messages":   {unit: "set k%d v; spublish k%[1]d v"},
		"timed writes":     {unit: "multi; rpush k%d v; ltrim k%[1]d 0 9; exec"},
		"two keys at once": {unit: "mset k%d v k%[1]d w"},
		"keyspace events": {"set k%d v", func(r *slowReplica) {
			r.ask("config set notify-keyspace-events EA; psubscribe *", "OK", ":1")
		}},
		"tracking": {"set k%d v", func(r *slowReplica) { r.ask("hello 3; client tracking on bcast", "proto", "OK") }},
		"an index": {"multi; set k%d v; expire k%[1]d 100; exec", func(r *slowReplica) { r.index("doc") }},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSlowReplica(t)
			if c.prepare != nil {
				c.prepare(r)
			}
			var backlog strings.Builder
			for i := range 3000 {
				fmt.Fprintf(&backlog, c.unit+";", i)
			}
			r.trap("linsert")
			changes, result := r.Dirty.Load(), r.start("linsert $a before x y;"+backlog.String())
			stuck := r.running("$a")[0]
			testkit.Eventually(t, "later writes run", func() bool { return r.Dirty.Load() > changes })
			r.ask("ping; client list", "PONG", "flags=M")
			close(stuck)
			testkit.NoError(t, <-result)
		})
	}
}

func TestMessagesOfAGroupKeepTheirOrder(t *testing.T) {
	r := newSlowReplica(t)
	subscriber := r.ask("config set notify-keyspace-events KA; psubscribe *", "OK", ":1")
	changes, result := r.Dirty.Load(), r.start("sunionstore $a $b; publish news x; sunionstore $c $d")
	goOn := r.running("$a", "$c")
	close(goOn[1])
	testkit.Eventually(t, "the end of the later write", func() bool { return r.Dirty.Load() > changes })
	subscriber.do("ping", "pong")
	close(goOn[0])
	testkit.NoError(t, <-result)
	subscriber.do("", r.keys.Replace(":$a"), "news", r.keys.Replace(":$c"))
}

func TestBacklogOfNothingButMessages(t *testing.T) {
	const messages = 3000
	r := newSlowReplica(t)
	subscriber := r.ask("subscribe news", ":1")
	testkit.NoError(t, <-r.start(strings.Repeat("publish news early;", messages)+"publish news last"))
	subscriber.do("", append(slices.Repeat([]string{"early"}, messages), "last")...)
}

func TestIndexesLearnOfAGroupInOrder(t *testing.T) {
	r := newSlowReplica(t)
	index, ended := r.index("key"), make(chan struct{})
	r.before("set", func(*command.Ctx) { close(ended) })
	result := r.start("sunionstore $a $b; multi; sunionstore $c $d; set $e 1; exec")
	goOn := r.running("$a", "$c")
	close(goOn[1])
	<-ended
	r.ask("client list", "flags=M") // it waits until the later write has left its worker lock
	if got := index.seen(); len(got) > 0 {
		t.Errorf("the index has %q before the first write", got)
	}
	close(goOn[0])
	testkit.NoError(t, <-result)
	if got, want := strings.Join(index.seen(), ","), r.keys.Replace("$a,$c $e"); got != want {
		t.Errorf("the index has got %s, want %s", got, want)
	}
}

// A slow write in a backlog locks only its own partitions.
func TestLoneSlowWriteJoinsNoGroup(t *testing.T) {
	r := newSlowReplica(t)
	backlog := strings.Repeat("set $c 1; set $e 1; set $f 1;", 1000)
	result := r.start(backlog + "sunionstore $a $b;" + backlog)
	slow := r.running("$a")[0]
	r.ask("exists $c $e $f", ":3")
	close(slow)
	testkit.NoError(t, <-result)
}

// The reference is a replica with one CPU, which applies all writes serially.
func TestBacklogLooksTheSameAsFromOneWorker(t *testing.T) {
	const keys = 300
	common := []string{
		"append s%[1]d %[2]d;", "multi; rpush l%[1]d %[2]d; ltrim l%[1]d -5 -1; append s%[2]d x; exec;",
		"multi; setex e%[1]d 1000 %[2]d; publish e%[1]d %[2]d; exec;", "del s%[1]d;",
	}
	rare := []string{
		"select 0;", "select 1;", "lmove l%[1]d l%[2]d left right;", "mset s%[1]d a s%[2]d b;", "ping;",
		"multi; set doc%[1]d 1; set doc%[2]d 2; exec;", "set doc%[1]d %[2]d;",
	}
	for seed := range testkit.Cases(2, 40) {
		chance := rng.New(uint64(seed))
		var stream strings.Builder
		for range 6000 {
			forms := common[:1+3*(seed%2)]
			if chance.Uint64()%100 == 0 {
				forms = rare
			}
			form := forms[chance.Uint64()%uint64(len(forms))]
			text, _, _ := strings.Cut(fmt.Sprintf(form, chance.Uint64()%keys, chance.Uint64()%keys), "%!")
			stream.WriteString(text)
		}
		observe := func(cpus int) (seen []string) {
			r, index := newReplica(t, cpus), new(recordingIndex)
			if seed%2 == 0 {
				index = r.index("doc")
			}
			c := r.dial().do("config set notify-keyspace-events KA; psubscribe *", "OK", ":1")
			r.apply(stream.String() + "publish news the-end")
			for len(seen) == 0 || !strings.Contains(seen[len(seen)-1], "the-end") {
				message, err := c.ReceiveAny()
				testkit.NoError(t, err)
				seen = append(seen, string(message.Raw))
			}
			var reads [][]string
			for i := range 2 * keys {
				db, n := fmt.Sprint(i%2), fmt.Sprint(i/2)
				reads = append(reads, []string{"select", db}, []string{"mget", "s" + n, "e" + n, "doc" + n},
					[]string{"lrange", "l" + n, "0", "-1"})
			}
			for _, reply := range r.dial().Pipeline(reads...) {
				seen = append(seen, string(reply.Raw))
			}
			return append(seen, index.seen()...)
		}
		if !slices.Equal(observe(4), observe(1)) {
			t.Errorf("seed %d: messages, data or indexes differ", seed)
		}
	}
}

// A subscription to a pinned channel stops the world, and so would wait for the slow write.
func TestGroupLeavesNoChannelPinned(t *testing.T) {
	r := newSlowReplica(t)
	r.apply(r.keys.Replace(strings.Repeat("set $c 1; publish news x; set $e 1; set $f 1;", 1000)))
	result := r.start("sunionstore $a $b")
	slow := r.running("$a")[0]
	r.ask("subscribe news", ":1")
	close(slow)
	testkit.NoError(t, <-result)
}

// Each transaction deletes one key and adds another, mostly in the share of another apply worker.
func TestKeyCountShowsNoPartOfAGroup(t *testing.T) {
	const keys = 500
	r := newReplica(t, 16)
	var fill, move strings.Builder
	for i := range keys {
		fmt.Fprintf(&fill, "set a%d 1;", i)
		fmt.Fprintf(&move, "multi; getdel a%d; set b%[1]d 1; exec;", i)
	}
	r.apply(fill.String())
	back := strings.NewReplacer(" a", " b", " b", " a").Replace(move.String())
	inputs, result := [][]byte{encode(t, move.String()), encode(t, back)}, make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < testkit.Cases(200, 5000) && err == nil; i++ {
			_, _, err = r.stream.Apply(inputs[i%2])
		}
		result <- err
	}()
	counts := slices.Repeat([][]string{{"dbsize"}}, 50)
	for c := r.dial(); len(result) == 0 && !t.Failed(); {
		for _, reply := range c.Pipeline(counts...) {
			if n := reply.Int(); n != keys {
				t.Errorf("DBSIZE is %d, want %d", n, keys)
				break
			}
		}
	}
	testkit.NoError(t, <-result)
}
