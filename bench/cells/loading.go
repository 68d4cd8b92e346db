package cells

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const loadedKeys = 5_000_000

// mixture is what files that are loaded hold: each command is repeated for a share,
// in twentieths, of the keys.
var mixture = []struct {
	command string
	share   int64
}{
	{"SET key:############ value:%%%%%%%%%%", 10},
	{"SET int:############ %%%%%%%%", 2},
	{"SET ttl:############ " + value64 + " EX 100000", 2},
	{"HSET hash:############ field1 %%%%%%% field2 %%%%%%% field3 %%%%%%% field4 %%%%%%% field5 %%%%%%%", 2},
	{"RPUSH list:############ elem1 elem2 elem3 elem4 %%%%%%% elem5 elem6 elem7", 1},
	{"SADD set:############ member1 member2 member3 member4 %%%%%%% member5 member6 member7", 1},
	{"ZADD zset:############ 1 member1 20 member2 300 member3 4 member4 5000 member5 %%%%%%% member6", 1},
	{"SADD ints:############ 1 20 300 4000 50000 %%%%%%%", 1},
}

func fillMixture(s *server, o rig.Options) {
	for _, part := range mixture {
		fillWith(s, part.command, o.Scaled(loadedKeys*part.share/20))
	}
}

// fillTexts sets strings of 1 KB. Their words are made up, and have the frequencies of a natural language.
func fillTexts(s *server, o rig.Options) {
	const keys, size, batch = 300_000, 1000, 100
	chance := rng.New(traffic.Seed)
	words := make([]string, 2000)
	for i := range words {
		words[i] = strconv.FormatUint(chance.Uint64()>>(16+chance.Uint64n(32)), 36) + " "
	}
	ranks := newZipf(chance, float64(len(words)), 1)
	for i := range o.Scaled(keys / batch) {
		command := []string{"MSET"}
		for j := range batch {
			var text []byte
			for len(text) < size {
				text = append(text, words[ranks.next()]...)
			}
			command = append(command, fmt.Sprint("text:", i, ":", j), string(text))
		}
		s.Do(command...)
	}
}

// loading measures how long a server takes from its start to PONG with files that
// the peer has written: an RDB file, or an append-only file of commands.
func loading(fill func(*server, rig.Options), aof bool) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		dir := r.Scope.TempDir()
		settings := []string{"dir " + testkit.Quote(dir)}
		if aof {
			settings = append(settings, withAOF("no")...)
		}
		writer := r.Start(r.Kind(peer), settings...)
		fill(writer, r.Options)
		if !aof {
			writer.Do("SAVE")
		}
		rig.Stop(writer)

		out := rig.Sample(r.Rounds, func(who int) float64 {
			s := r.Start(r.KindOnAll(who), settings...)
			defer rig.Stop(s)
			return s.Process.Startup.Seconds()
		}).Least()
		out.Note = sizeOf(dir)
		return out
	}
}

// sizeOf tells how large the files in dir are.
func sizeOf(dir string) string {
	var bytes int64
	_ = filepath.WalkDir(dir, func(_ string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			bytes += info.Size()
		}
		return err
	})
	return fmt.Sprintf("files of %d MB", bytes>>20)
}
