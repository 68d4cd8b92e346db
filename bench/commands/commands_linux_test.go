package commands

import (
	"math"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/bench/rig"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// smallSets leaves out the largest size, which takes long to build.
var smallSets = regexp.MustCompile(`^[^/]*/(1|100) `)

// measuredCommands returns the names of all commands that a workload measures, with and without their second word.
func measuredCommands() map[string]bool {
	names := map[string]bool{}
	for _, d := range DataSets(smallSets) {
		for _, line := range d.workloads {
			for _, words := range d.parse(line).measured {
				names[strings.ToLower(words[0])] = true
				names[strings.ToLower(strings.Join(words[:min(2, len(words))], "|"))] = true
			}
		}
	}
	return names
}

func excusedPatterns(t *testing.T) (patterns []string) {
	text, err := os.ReadFile("testdata/untimed.txt")
	testkit.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if names, _, hasReason := strings.Cut(line, ": "); hasReason && line[0] != '#' {
			patterns = append(patterns, strings.Fields(names)...)
		}
	}
	return patterns
}

func TestEveryCommandHasAWorkloadOrAReason(t *testing.T) {
	measured, patterns := measuredCommands(), excusedPatterns(t)
	needed := map[string]bool{}
	for _, parent := range builtin.Commands() {
		specs := parent.Sub
		if specs == nil {
			specs = []*command.Spec{parent}
		}
		for _, spec := range specs {
			at := slices.IndexFunc(patterns, func(p string) bool { return rig.Checked(path.Match(p, spec.Name)) })
			switch {
			case measured[spec.Name]:
			case at >= 0:
				needed[patterns[at]] = true
			default:
				t.Errorf("%s has no workload, and no reason in testdata/untimed.txt", spec.Name)
			}
		}
	}
	for _, pattern := range patterns {
		if !needed[pattern] {
			t.Errorf("testdata/untimed.txt no longer needs %s", pattern)
		}
	}
}

func TestWorkloadsSucceedAndKeepTheSizes(t *testing.T) {
	for _, d := range DataSets(smallSets) {
		t.Run(d.nameOf(""), func(t *testing.T) {
			s := d.buildOn(harness.Sigrun.Start(t))
			testkit.NoError(t, s.refusal)
			probe := func() []testkit.Reply {
				return rig.PipelineOK(s.Client(), d.parse(strings.Join(append(d.probes, "PING"), " ; ")).measured)
			}
			want := probe()
			for _, line := range d.workloads {
				for range 2 {
					if err := s.try(d.parse(line), 3); err != nil {
						t.Fatalf("%s: %v", line, err)
					}
				}
				if got := probe(); !reflect.DeepEqual(got, want) {
					t.Fatalf("after %s: got %v, want %v", line, got, want)
				}
			}
		})
	}
}

func TestMarks(t *testing.T) {
	d := DataSet{elements: 3}
	w, g := d.parse("DEL c{j} => SET c{j} [<<{even}|,>>] ; X <<e{i} {n}>> {half} {last} {seq}"), newGenerator(d)
	got := slices.Concat(g.requests(w.preparing, 2), g.requests(w.measured, 1))
	want := [][]string{
		{"DEL", "c0"}, {"DEL", "c1"}, {"SET", "c0", "[0,2,4]"}, {"X", "e0", "3", "e1", "3", "e2", "3", "2", "2", "3"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyAServerThatAcceptsAWorkloadHasAFigure(t *testing.T) {
	r := rig.WithoutPeer(t, rig.Options{})
	ours := r.Kind(rig.Ours)
	kinds := Servers{Ours: ours, Valkey: ours.With("maxmemory 1"), Redis: ours.With(`rename-command LLEN ""`)}
	d := DataSets(regexp.MustCompile(`^list/1 LLEN`))[0]
	var got rig.Workload
	testkit.NoError(t, r.Try(func() { got = d.Measure(r, kinds, 1)[0] }))
	if got.Ours <= 0 || math.IsInf(got.Ours, 0) || got.BetterPeer() != rig.None {
		t.Errorf("got %+v, want a figure only for ours", got)
	}
}
