package quorum

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// fault is something that happens to a group. striker.heal ends it.
type fault struct {
	name   string
	strike func(s *striker, victim *member)
	// destroys says that the victim loses its files. The group has to be ok before, and nothing else may fail.
	destroys bool
	// stopsAll says that no healthy majority is left while it lasts.
	stopsAll bool
}

var faults = []fault{
	{name: "full partition", strike: func(s *striker, m *member) { s.isolate(m) }},
	{name: "partial partition", strike: func(s *striker, m *member) { s.sever(m, oneOf(s.chance, s.others(m))) }},
	{name: "one-way partition", strike: (*striker).dropOneWay},
	{name: "large packets lost", strike: (*striker).loseLargePackets},
	{name: "addresses swapped", strike: (*striker).swapSomeAddresses, stopsAll: true},
	{name: "a name lags", strike: (*striker).misleadName},
	{name: "DNS down", strike: func(s *striker, _ *member) { s.failNames() }},
	{name: "SIGSTOP", strike: func(s *striker, m *member) { s.pause(m) }},
	{name: "SIGKILL", strike: func(_ *striker, m *member) { m.Kill() }},
	{name: "SIGTERM", strike: func(s *striker, m *member) { s.terminate(m) }},
	{name: "FAILOVER", strike: func(_ *striker, m *member) { _, _ = ask(m.Public.Addr, time.Second, "FAILOVER") }},
	{name: "power cut of one", strike: func(s *striker, m *member) { s.cutPower(m) }},
	{name: "power cut of all", strike: func(s *striker, _ *member) { s.cutPower(s.running()...) }, stopsAll: true},
	{name: "wipe", strike: (*striker).wipe, destroys: true},
	{name: "damage", strike: (*striker).damage, destroys: true},
	{name: "rot", strike: (*striker).rot, destroys: true},
}

func oneOf[T any](chance *rng.Source, all []T) T { return all[chance.Uint64n(uint64(len(all)))] }

// striker causes random faults.
type striker struct {
	*group
	chance *rng.Source
	kinds  []fault
	deck   []fault // upcoming faults; each kind comes once before any repeats
	counts map[string]int
	log    []string // what has happened in the current round
	// meanwhile, unless nil, is called in each episode while its first fault lasts.
	meanwhile func()
}

func (s *striker) draw() fault {
	if len(s.deck) == 0 {
		s.deck = slices.Clone(s.kinds)
	}
	i := int(s.chance.Uint64n(uint64(len(s.deck))))
	f := s.deck[i]
	s.deck = slices.Delete(s.deck, i, i+1)
	return f
}

func (s *striker) note(format string, args ...any) {
	s.log = append(s.log, time.Now().Format(time.StampMilli)+" "+fmt.Sprintf(format, args...))
}

func (s *striker) sleepUpTo(limit time.Duration) {
	time.Sleep(time.Duration(s.chance.Uint64n(uint64(limit))))
}

func (g *group) running() []*member {
	return slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return !m.Runs() || m.paused })
}

// episode strikes a group that is ok, mostly at its leader. Sometimes a second fault meets the first, or the recovery
// from it. Sometimes the first lasts until the majority has served. All faults have ended when it returns.
func (s *striker) episode() {
	const longest = 2500 * time.Millisecond // well beyond an election
	leader, f := s.awaitOK(), s.draw()
	s.apply(f, oneOf(s.chance, append(s.running(), leader, leader)))
	s.sleepUpTo(longest)
	if s.meanwhile != nil {
		s.meanwhile()
	}
	if !f.stopsAll && s.chance.Uint64n(2) == 0 {
		s.awaitService(s.running()...)
	}
	if second := oneOf(s.chance, s.kinds); !f.destroys && !second.destroys && s.chance.Uint64n(2) == 0 {
		if len(s.running()) == 0 || s.chance.Uint64n(2) == 0 {
			s.heal()
			s.sleepUpTo(longest / 4)
		}
		s.apply(second, oneOf(s.chance, s.running()))
		s.sleepUpTo(longest)
	}
	s.heal()
}

func (s *striker) apply(f fault, victim *member) {
	s.note("%s at %s", f.name, victim.Listed)
	s.counts[f.name]++
	f.strike(s, victim)
}

func (s *striker) heal() {
	s.checkCrashes()
	s.note("the faults end")
	s.reconnect()
	s.publishNames()
	for _, m := range s.members {
		m.machine.widen(s.t)
	}
	for _, m := range s.network.members {
		m.resume()
		if !m.Runs() {
			m.Restart()
		}
	}
}

// dropOneWay drops all that m sends, or all that it should receive.
func (s *striker) dropOneWay(m *member) {
	outgoing := s.chance.Uint64n(2) == 0
	for _, other := range s.others(m) {
		if outgoing {
			m.machine.drop(s.t, other.machine)
		} else {
			other.machine.drop(s.t, m.machine)
		}
	}
}

func (s *striker) loseLargePackets(m *member) {
	outgoing := s.chance.Uint64n(2) == 0
	m.machine.narrow(s.t, outgoing)
}

// swapSomeAddresses strikes m and one or both of the others.
func (s *striker) swapSomeAddresses(m *member) {
	s.swapAddresses(append(s.others(m)[s.chance.Uint64n(2):], m)...)
}

// misleadName restarts m, as if at a new address. Its name leads to another member meanwhile.
func (s *striker) misleadName(m *member) {
	wrong := oneOf(s.chance, s.others(m)).machine.roaming
	for _, asker := range s.network.members {
		asker.machine.names.Set(m.name, wrong)
	}
	restart(m)
}

func (s *striker) wipe(m *member) {
	m.Kill()
	testkit.NoError(s.t, os.RemoveAll(m.folder()))
}

// damage removes a segment or a snapshot, cuts it, or flips one of its bits.
func (s *striker) damage(m *member) {
	const used = 64 << 10 // beyond that, a segment may well hold only zeros
	m.Kill()
	files, err := filepath.Glob(filepath.Join(m.folder(), "s*-[0-9]*"))
	testkit.NoError(s.t, err)
	path := oneOf(s.chance, files)
	content, err := os.ReadFile(path)
	testkit.NoError(s.t, err)
	at := s.chance.Uint64n(uint64(min(len(content), used)))
	how := oneOf(s.chance, []string{"removed", "cut", "flipped"})
	switch how {
	case "removed":
		err = os.Remove(path)
	case "cut":
		err = os.Truncate(path, int64(at))
	case "flipped":
		content[at] ^= 1 << s.chance.Uint64n(8)
		err = os.WriteFile(path, content, 0o600)
	}
	testkit.NoError(s.t, err)
	s.note("%s is %s at byte %d", filepath.Base(path), how, at)
}

// rot flips a bit near the start of a file while the member runs. The member has to replace the file, and keep its log.
func (s *striker) rot(m *member) {
	const gaveUp = "files are damaged"
	before := strings.Count(m.Process.Log(), gaveUp)
	var path string
	s.await("a file that stays long enough", func() bool {
		files, err := filepath.Glob(filepath.Join(m.folder(), "s*-[0-9]*"))
		testkit.NoError(s.t, err)
		path = oneOf(s.chance, files)
		return flipInPlace(path, int64(s.chance.Uint64n(100))) == nil
	})
	s.note("%s rots", filepath.Base(path))
	s.await("the end of "+path, func() bool {
		_, err := os.Stat(path)
		return err != nil
	})
	if strings.Count(m.Process.Log(), gaveUp) != before {
		s.t.Fatalf("%s has given up its log", m.Listed)
	}
}

func flipInPlace(path string, offset int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], offset); err != nil {
		return err
	}
	b[0] ^= 1
	_, err = f.WriteAt(b[:], offset)
	return err
}

func (s *striker) total() (faults int) {
	for _, count := range s.counts {
		faults += count
	}
	return faults
}

func (s *striker) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.counts)) {
		all = append(all, fmt.Sprint(name, " ", s.counts[name]))
	}
	return strings.Join(all, ", ")
}
