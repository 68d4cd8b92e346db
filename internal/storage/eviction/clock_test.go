package eviction

import "testing"

func TestKeyStoredAfterTheClockWasSetIsNoVictim(t *testing.T) {
	const minute = 60_000
	var settings Settings
	settings.SetDefaults()
	var earlier, evictor, later Clock
	earlier.Set(98*minute, &settings)
	evictor.Set(100*minute-1, &settings)
	later.Set(100*minute, &settings)
	for _, p := range []Policy{AllKeysLRU, AllKeysLRM, AllKeysLFU} {
		idle, fresh := evictor.ScoreOf(p, earlier.Fresh(p), 0), evictor.ScoreOf(p, later.Fresh(p), 0)
		if fresh >= idle {
			t.Errorf("policy %d: a fresh key scores %d, want less than the %d of an idle key", p, fresh, idle)
		}
	}
}
