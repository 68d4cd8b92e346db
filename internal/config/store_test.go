package config

import (
	"slices"
	"strconv"
	"sync"
	"testing"
)

func TestTypedValues(t *testing.T) {
	s := load(t, `maxmemory 18446744073709551615
maxmemory-clients 5%
bind 127.0.0.1 -::1
save 60 5
save 1 0
client-output-buffer-limit replica 1mb 2kb 3
latency-tracking-info-percentiles 50 99.9
oom-score-adj-values -5 0 7
notify-keyspace-events KEg$
requirepass "a b"
`)
	if s.Uint(MaxMemory) != 1<<64-1 || s.Int(MaxMemoryClients) != -5 {
		t.Errorf("maxmemory %d, maxmemory-clients %d, want MaxUint64, -5", s.Uint(MaxMemory), s.Int(MaxMemoryClients))
	}
	if got := s.Words(Bind); !slices.Equal(got, []string{"127.0.0.1", "-::1"}) {
		t.Errorf("bind = %q, want 127.0.0.1 and -::1", got)
	}
	if got := s.Words(RDMABind); len(got) != 0 {
		t.Errorf("rdma-bind = %q, want none", got)
	}
	if got := s.SavePoints(); !slices.Equal(got, []SavePoint{{60, 5}, {1, 0}}) {
		t.Errorf("save = %v, want [{60 5} {1 0}]", got)
	}
	if got := s.OutputLimit(ReplicaClient); got != (OutputLimit{1 << 20, 2 << 10, 3}) {
		t.Errorf("replica output limit = %v, want 1mb 2kb 3", got)
	}
	if got := s.OutputLimit(PubSubClient); got != (OutputLimit{32 << 20, 8 << 20, 60}) {
		t.Errorf("pubsub output limit = %v, want 32mb 8mb 60", got)
	}
	if got := s.Percentiles(); !slices.Equal(got, []float64{50, 99.9}) {
		t.Errorf("percentiles = %v, want [50 99.9]", got)
	}
	if got := s.OOMScores(); got != [3]int{-5, 0, 7} {
		t.Errorf("oom-score-adj-values = %v, want [-5 0 7]", got)
	}
	if got := s.Int(NotifyKeyspaceEvents); got != NotifyKeyspace|NotifyKeyevent|NotifyGeneric|NotifyString {
		t.Errorf("notify-keyspace-events = %b, want the bits of KEg$", got)
	}
	if got := s.String(RequirePass); got != "a b" {
		t.Errorf("requirepass = %q, want %q", got, "a b")
	}
	if got := New(Options{WorkDir: "/data"}).String(Dir); got != "/data" {
		t.Errorf("dir = %q, want /data", got)
	}
}

func TestReadsDoNotAllocate(t *testing.T) {
	s := New(Options{})
	sum := 0
	allocs := testing.AllocsPerRun(100, func() {
		sum += int(s.Int(MaxMemoryPolicy)) + len(s.String(DBFilename)) + len(s.SavePoints())
		sum += int(s.OutputLimit(NormalClient).SoftSeconds) + len(s.Percentiles()) + s.OOMScores()[0]
		if s.Bool(AppendOnly) {
			sum++
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations, want 0 (sum %d)", allocs, sum)
	}
}

// Readers never see a partially updated value, and there are no data races.
func TestReadWhileSet(t *testing.T) {
	s := New(Options{})
	if err := set(s, "save", "1 1"); err != nil {
		t.Fatal(err)
	}
	s.OnApply(func() error { return nil }, Save)
	stop := make(chan struct{})
	var readers, writers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				for _, p := range s.SavePoints() {
					if p.Seconds != p.Changes {
						t.Errorf("torn save point %v, want Seconds equal to Changes", p)
						return
					}
				}
				s.Get("save", "h*")
			}
		})
	}
	for range 2 {
		writers.Go(func() {
			for i := range 200 {
				n := strconv.Itoa(i + 1)
				if err := set(s, "save", n+" "+n, "hz", n); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	close(stop)
	readers.Wait()
}
