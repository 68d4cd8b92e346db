package role

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// slowReplica is a replica that has learned that SUNIONSTORE is slow. In commands, $a to $f stand for keys in different
// partitions. $b and $d are sets with one member.
type slowReplica struct {
	*rig
	keys    *strings.Replacer
	entered chan slowCall
}

// slowCall is a handler that waits until it is told to go on.
type slowCall struct {
	key  string
	goOn chan struct{}
}

func newSlowReplica(t *testing.T) *slowReplica {
	r := &slowReplica{rig: newReplica(t, 4), entered: make(chan slowCall, 16)}
	var pairs []string
	for i := 0; len(pairs) < 12; i++ {
		key, partition := fmt.Sprint("key", i), len(pairs)/2
		if r.Keyspace.WorkerFor(keyspace.KeyOf([]byte(key)), r.Keyspace.Partitions()) == partition {
			pairs = append(pairs, fmt.Sprintf("$%c", 'a'+partition), key)
		}
	}
	r.keys = strings.NewReplacer(pairs...)
	r.before("sunionstore", func(*command.Ctx) { clock.Sleep(exec.SlowThreshold) })
	r.apply(r.keys.Replace("sadd $b 1; sadd $d 2; sunionstore none none"))
	r.trap("sunionstore")
	return r
}

// before makes the handler of a command begin with f.
func (r *rig) before(name string, f func(*command.Ctx)) {
	r.global(func() {
		spec := r.Table.Lookup([]byte(name))
		run := spec.Run
		spec.Run = func(c *command.Ctx) error {
			f(c)
			return run(c)
		}
	})
}

func (r *slowReplica) trap(name string) {
	r.before(name, func(c *command.Ctx) {
		call := slowCall{string(c.Argv[1]), make(chan struct{})}
		r.entered <- call
		select {
		case <-call.goOn:
		case <-r.t.Context().Done():
		}
	})
}

// start applies commands in the background.
func (r *slowReplica) start(commands string) <-chan error {
	input, result := encode(r.t, r.keys.Replace(commands)), make(chan error, 1)
	go func() {
		defer close(result)
		_, _, err := r.stream.Apply(input)
		result <- err
	}()
	r.t.Cleanup(func() { <-result })
	return result
}

// running waits until the handlers for all these keys have started and blocked. Closing a channel resumes that key's
// handler.
func (r *slowReplica) running(keys ...string) (goOn []chan struct{}) {
	r.t.Helper()
	testkit.Eventually(r.t, fmt.Sprint("handlers for ", keys), func() bool { return len(r.entered) == len(keys) })
	byKey := map[string]chan struct{}{}
	for range keys {
		call := <-r.entered
		byKey[call.key] = call.goOn
	}
	for _, key := range keys {
		c := byKey[r.keys.Replace(key)]
		if c == nil {
			r.t.Fatalf("the handler for %s is not running", key)
		}
		goOn = append(goOn, c)
	}
	return goOn
}

func (r *slowReplica) ask(commands string, texts ...string) client {
	r.t.Helper()
	return r.dial().do(r.keys.Replace(commands), texts...)
}

// park sends a command that has to wait for a partition.
func (r *slowReplica) park(line string) client {
	r.t.Helper()
	before := r.Sessions.Waits.Parked.Load()
	c := r.ask(line)
	testkit.Eventually(r.t, line+" waits", func() bool { return r.Sessions.Waits.Parked.Load() > before })
	return c
}

func TestSlowWritesOverlapAndAppearTogether(t *testing.T) {
	for name, stream := range map[string]string{
		"plain": "sunionstore $a $b; sadd $d 3; ping; get $f; set $e 1; sunionstore $c $d",
		"multi": "multi; sunionstore $a $b; set $e 1; exec; multi; sadd $d 3; sunionstore $c $d; exec",
	} {
		t.Run(name, func(t *testing.T) {
			r := newSlowReplica(t)
			offset, changes := r.Feed.End(), r.Dirty.Load()
			result := r.start(stream)
			goOn := r.running("$a", "$c")
			r.ask("ping; client list; get $f", "PONG", "flags=M", "$-1")

			close(goOn[1])
			testkit.Eventually(t, "the end of the later write", func() bool { return r.Dirty.Load() > changes })
			reader := r.park("scard $c")
			seen := make(chan uint64, 1)
			go r.global(func() { seen <- r.Feed.End() })

			close(goOn[0])
			testkit.NoError(t, <-result)
			reader.do(r.keys.Replace("scard $a; get $e"), ":2", ":1", "\n1")
			if got, want := <-seen, offset+uint64(len(encode(t, r.keys.Replace(stream)))); got != want {
				t.Errorf("with all partitions locked, the feed ends at %d, want %d", got, want)
			}
		})
	}
}

func TestSlowWritesThatMustNotOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		between, source string
		prepare         func(r *slowReplica)
	}{
		"a common shard":    {source: "$b"},
		"a write with both": {between: "smove $b $d 1"},
		"a script":          {between: `script load "return 1"`},
		"a monitor":         {prepare: func(r *slowReplica) { r.ask("monitor", "OK") }},
		"a blocked client": {prepare: func(r *slowReplica) {
			r.ask("xread block 0 streams $e 0")
			r.waiting(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSlowReplica(t)
			if c.prepare != nil {
				c.prepare(r)
			}
			result := r.start("sunionstore $a $b;" + c.between + "; sunionstore $c $d " + c.source)
			first := r.running("$a")
			r.ask("exists $c", ":0") // applying both writes in parallel would have locked $c
			close(first[0])
			close(r.running("$c")[0])
			testkit.NoError(t, <-result)
		})
	}
}

func TestGroupDoesNotWaitForASlowRead(t *testing.T) {
	r := newSlowReplica(t)
	r.trap("smembers")
	reader := r.ask("smembers $d")
	read := r.running("$d")
	result := r.start("sunionstore $a $b; sunionstore $c $d")
	close(r.running("$a")[0])
	r.ask("scard $a", ":1")
	close(read[0])
	reader.do("", "2")
	close(r.running("$c")[0])
	testkit.NoError(t, <-result)
}

func TestFailedGroupIsNotRelayed(t *testing.T) {
	r, reported := newSlowReplica(t), 0
	r.applier.Failed = func() { reported++ }
	offset := r.Feed.End()
	result := r.start("sunionstore $a $b; incr $b; sunionstore $c $d; set $e 1")
	for _, goOn := range r.running("$a", "$c") {
		close(goOn)
	}
	if err := <-result; err == nil || reported != 1 || r.Feed.End() != offset {
		t.Errorf("error %v, %d reports, %d bytes relayed; want an error, 1 and 0", err, reported, r.Feed.End()-offset)
	}
	r.ask("exists $b $d $e", ":2")
}

// The reference is a replica with one CPU, which applies all writes serially.
func TestGroupsGiveTheSameDataAsOneWorker(t *testing.T) {
	const keys = 40
	forms := []string{
		"sunionstore %[1]d %[2]d;", "sadd %[1]d %[2]d;", "sadd %[1]d %[2]d;", "srem %[1]d %[2]d;",
		"multi; sadd %[1]d %[2]d; sunionstore %[2]d %[1]d %[2]d; exec;", "smove %[1]d %[2]d %[2]d;",
	}
	random := rng.New(1)
	var stream strings.Builder
	for range testkit.Cases(400, 5000) {
		fmt.Fprintf(&stream, forms[random.Uint64()%uint64(len(forms))], random.Uint64()%keys, random.Uint64()%keys)
	}
	r, model := newReplica(t, 4), newReplica(t, 1)
	r.before("sunionstore", func(*command.Ctx) { clock.Sleep(exec.SlowThreshold) })
	r.apply("sunionstore none none")
	r.apply(stream.String())
	model.apply(stream.String())
	got, want := r.dial(), model.dial()
	for key := range keys {
		got.do(fmt.Sprint("smembers ", key), string(want.MustDo("smembers", fmt.Sprint(key)).Raw))
	}
}
