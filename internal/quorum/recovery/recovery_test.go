package recovery

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestCheck(t *testing.T) {
	self := Standing{Addr: "a", Origin: "g", LastTerm: 2, LastIndex: 10}
	for name, c := range map[string]struct {
		other Standing
		want  error
	}{
		"empty":         {Standing{}, nil},
		"equal":         {Standing{Origin: "g", LastTerm: 2, LastIndex: 10}, nil},
		"older term":    {Standing{Origin: "g", LastTerm: 1, LastIndex: 99}, nil},
		"another group": {Standing{Origin: "h", LastTerm: 9, LastIndex: 99}, nil},
		"more entries":  {Standing{Origin: "g", LastTerm: 2, LastIndex: 11}, ErrShorterLog},
		"later term":    {Standing{Origin: "g", LastTerm: 3, LastIndex: 9}, ErrShorterLog},
		"with a leader": {Standing{Origin: "h", HasLeader: true}, ErrHasLeader},
		"recovering":    {Standing{Origin: "g", Recovering: true}, ErrOtherRecovers},
	} {
		if err := Check(self, []Standing{c.other}, false); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
	if err := Check(self, nil, true); err != ErrHasMajority {
		t.Errorf("Check with a majority = %v, want ErrHasMajority", err)
	}
	longer := []Standing{{Addr: "b", Origin: "g", LastTerm: 4}, {Addr: "c", Origin: "g", LastTerm: 3}}
	if err := Check(self, longer, false); !strings.Contains(err.Error(), "on b ") {
		t.Errorf("%q does not name the longest log", err)
	}
}

func TestRollCallWaitsForFreshProbes(t *testing.T) {
	var r RollCall[string]
	r.Begin(0)
	r.Await("idle", false)
	r.Await("busy", true)
	if r.Probed("idle") || !r.Probed("busy") || !r.Running(time.Second) {
		t.Error("a probe that began before Await counted as a fresh one")
	}
	if r.Running(MaxRollCall) {
		t.Error("Running = true after MaxRollCall, want false")
	}
	if r.Probed("busy") || r.Running(time.Second) {
		t.Error("the roll call has not ended")
	}
}
