package cells

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// A stall cell shows how long one client's heavy command holds up the others, the bystanders. Each of them sends a
// command, waits for the reply, and pauses.
const (
	getBystanders  = 32
	bystanderPause = 2 * time.Millisecond
	stallQuiet     = 300 * time.Millisecond // for the work that a heavy command leaves behind

	stallDocuments  = 300_000
	stallVocabulary = 500
	stallSeries     = 100
	stallSamples    = 50_000 // of each series
	stallSet        = 2_000_000
	stallSortedSet  = 500_000
	stallKeys       = 3_000_000
)

// stallFigure is what one run of a heavy command gives, in milliseconds.
type stallFigure int

const (
	heavyTime stallFigure = iota
	getWait               // the longest wait that three quarters of the readers stay under; a key may share its lock
	infoWait              // the longest
	hsetWait              // the longest
)

type stallFigures [hsetWait + 1]float64

// stallRows have the end of each figure's name, its bar and its goal, and what it is.
var stallRows = [...]struct {
	suffix    string
	bar, goal Limit
	about     string
}{
	heavyTime: {"", Times(0.7), Times(0.4), ""},
	getWait:   {"-get", Flat(15), Flat(3), "longest wait of GET meanwhile, for 24 of 32 clients"},
	infoWait:  {"-info", Flat(15), Flat(3), "longest wait of INFO meanwhile"},
	hsetWait:  {"-hset", Flat(15), Flat(3), "longest wait of HSET into that index meanwhile"},
}

// heavyCommand takes a tenth of a second or more.
type heavyCommand struct {
	name    string
	fill    func(s *server, o rig.Options)
	command string
	barred  []stallFigure // those that have a bar
	about   string
}

var heavyCommands = []heavyCommand{
	{"aggregate", fillDocuments,
		"FT.AGGREGATE i * LOAD 2 @city @text GROUPBY 1 @city REDUCE COUNT_DISTINCT 1 @text TIMEOUT 0",
		[]stallFigure{heavyTime, getWait, infoWait, hsetWait}, "FT.AGGREGATE with COUNT_DISTINCT over 300,000 hashes"},
	{"search", fillDocuments, "FT.SEARCH i w'*1*' SORTBY text LIMIT 0 10 TIMEOUT 0 DIALECT 2",
		[]stallFigure{getWait, infoWait, hsetWait}, "FT.SEARCH of them with a wildcard and SORTBY"},
	{"smembers", fillCollections, "SMEMBERS set",
		[]stallFigure{getWait, infoWait}, "SMEMBERS of 2 M members"},
	{"zunionstore", fillCollections, "ZUNIONSTORE union 2 zset set",
		[]stallFigure{getWait, infoWait}, "ZUNIONSTORE of that set and a sorted set of 500,000"},
	{"sort", fillCollections, "SORT set ALPHA LIMIT 0 500000",
		[]stallFigure{getWait, infoWait}, "SORT of that set"},
	{"keys", fillStrings, "KEYS key:1234*",
		[]stallFigure{heavyTime}, "KEYS over 3 M keys"},
}

var heavyRange = heavyCommand{"mrange", fillSeries, "TS.MRANGE - + FILTER kind=cpu GROUPBY kind REDUCE max",
	[]stallFigure{getWait, infoWait}, "TS.MRANGE with GROUPBY over 100 series of 50,000 samples"}

// stallCells returns a cell for each figure. Those of one command share their runs.
func stallCells(commands ...heavyCommand) (cells []Cell) {
	for _, h := range commands {
		outcomes := rig.Once(h.measure)
		for which := range hsetWait + 1 {
			row := stallRows[which]
			if !slices.Contains(h.barred, which) {
				if which == hsetWait {
					continue // there is no index
				}
				row.bar, row.goal = NoLimit, NoLimit
			}
			run := rig.OnAllCores(rig.WithModules(func(r *rig.Rig) rig.Outcome { return outcomes(r)[which] }))
			name, about := "stall-"+h.name+row.suffix, cmp.Or(row.about, h.about)
			cells = append(cells, Cell{name, "stalls", "ms", low, row.bar, row.goal, run, about})
		}
	}
	return cells
}

// measure returns the medians of the rounds. The longest wait of all would mostly show the machine.
func (h heavyCommand) measure(r *rig.Rig) (outcomes [hsetWait + 1]rig.Outcome) {
	var servers [2]*server
	rig.ForBoth(func(who int) {
		servers[who] = r.Start(r.Kind(who))
		h.fill(servers[who], r.Options)
	})

	var all [hsetWait + 1]rig.Samples
	rig.Sample(r.Rounds, func(who int) float64 {
		for _, s := range servers {
			harness.Must(host.AwaitIdle(s.Process.Pid, r.Settling(stallQuiet)))
		}
		for which, figure := range h.run(servers[who]) {
			all[which][who] = append(all[which][who], figure)
		}
		return rig.None
	})
	for which, rounds := range all {
		outcomes[which] = rounds.Medians()
	}
	return outcomes
}

// run sends the heavy command once, among bystanders.
func (h heavyCommand) run(s *server) stallFigures {
	var bystanders []*bystander
	for i := range getBystanders {
		bystanders = append(bystanders, newBystander(s, func() []string {
			return []string{"GET", "bystander:" + strconv.Itoa(i)}
		}))
	}
	chance := rng.NewRandom() // an HSET that changes nothing would not reach the index
	monitor := newBystander(s, func() []string { return []string{"INFO", "clients"} })
	writer := newBystander(s, func() []string { return []string{"HSET", "doc:0", "text", stallWord(chance)} })
	bystanders = append(bystanders, monitor, writer)
	runtime.GC() // or the garbage of filling the server might be collected meanwhile

	over := make(chan struct{})
	var jobs []*rig.Job
	_, took, err := traffic.Filling(strings.Fields(h.command), 1, 1, &traffic.Counting{}).Run(s.Addr, func() {
		for _, b := range bystanders {
			jobs = append(jobs, rig.InBackground(func() { b.askUntil(over) }))
		}
	})
	close(over)
	harness.Must(err)
	for _, j := range jobs {
		j.Wait()
	}

	var gets []float64
	for _, b := range bystanders[:getBystanders] {
		gets = append(gets, b.longest)
	}
	slices.Sort(gets)
	return stallFigures{
		heavyTime: rig.Millis(took.Microseconds()),
		getWait:   gets[getBystanders*3/4-1],
		infoWait:  monitor.longest,
		hsetWait:  writer.longest,
	}
}

// bystander is a client that times its commands.
type bystander struct {
	client  *testkit.Client
	command func() []string
	longest float64 // milliseconds
}

// newBystander returns when the server has accepted the connection.
func newBystander(s *server, command func() []string) *bystander {
	b := &bystander{client: s.Dial(), command: command}
	b.client.MustDo(command()...)
	return b
}

// askUntil sends at least one command, and closes the connection in the end.
func (b *bystander) askUntil(over <-chan struct{}) {
	defer b.client.Close()
	for {
		sent := time.Now()
		b.client.MustDo(b.command()...)
		b.longest = max(b.longest, rig.Millis(time.Since(sent).Microseconds()))
		select {
		case <-over:
			return
		case <-time.After(bystanderPause):
		}
	}
}

func stallWord(chance *rng.Source) string { return fmt.Sprint("w", chance.Uint64n(stallVocabulary)) }

func fillDocuments(s *server, o rig.Options) {
	const cities = 100
	s.Run("FT.CREATE i PREFIX 1 doc: SCHEMA text TEXT city TAG")
	chance := rng.New(traffic.Seed)
	var words [8]string
	sendAll(s, o.Scaled(stallDocuments), func(i int) []string {
		for j := range words {
			words[j] = stallWord(chance)
		}
		text := strings.Join(words[:], " ")
		return []string{"HSET", fmt.Sprint("doc:", i), "text", text, "city", fmt.Sprint("c", i%cities)}
	})
}

func fillSeries(s *server, o rig.Options) {
	const period = 97
	for series := range stallSeries {
		key := fmt.Sprint("ts:", series)
		s.Run("TS.CREATE %s LABELS kind cpu", key)
		addInBulk(s, "TS.MADD", o.Scaled(stallSamples), func(i int) []string {
			return []string{key, strconv.Itoa(i + 1), strconv.Itoa(i % period)}
		})
	}
}

func fillCollections(s *server, o rig.Options) {
	member := func(i int) string { return "member:" + strconv.Itoa(i) }
	addInBulk(s, "SADD set", o.Scaled(stallSet), func(i int) []string { return []string{member(i)} })
	addInBulk(s, "ZADD zset", o.Scaled(stallSortedSet), func(i int) []string {
		return []string{strconv.Itoa(i), member(i)}
	})
}

func fillStrings(s *server, o rig.Options) {
	addInBulk(s, "MSET", o.Scaled(stallKeys), func(i int) []string { return []string{"key:" + strconv.Itoa(i), "1"} })
}

// addInBulk writes n entries with a command that takes many at once.
func addInBulk(s *server, command string, n int64, entry func(i int) []string) {
	const bulk = 1000
	for first := 0; first < int(n); first += bulk {
		args := strings.Fields(command)
		for i := first; i < min(first+bulk, int(n)); i++ {
			args = append(args, entry(i)...)
		}
		s.Do(args...)
	}
}
