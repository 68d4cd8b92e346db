package swarm

import (
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

// plan is all that a seed decides.
type plan struct {
	seed         uint64
	setup        setup
	features     []feature
	applications []application
	events       []event // in the order in which they happen
}

// condition says whether a row of a table suits a plan's set-up and features. Nil suits all plans.
type condition func(*plan) bool

func with(feature string) condition { return func(p *plan) bool { return p.has(feature) } }

// mayRaiseLimit is the condition of the events that need more memory than the applications have.
func mayRaiseLimit(p *plan) bool { return !p.has("container") }

// newPlan returns the plan of a seed, less the rows that are named in without.
func newPlan(seed uint64, without ...string) *plan {
	p := &plan{seed: seed, setup: setups[seed%uint64(len(setups))]}
	allows := func(name string, needs condition) bool {
		return name != "" && !slices.Contains(without, name) && (needs == nil || needs(p))
	}
	for _, alternatives := range features {
		if f := oneOf(p.random(alternatives[0].name), alternatives...); allows(f.name, nil) {
			p.features = append(p.features, f)
		}
	}
	for _, a := range applications {
		if allows(a.name, a.needs) && (a.always || p.random(a.name).Uint64n(3) > 0) {
			p.applications = append(p.applications, a)
		}
	}
	for _, e := range events {
		if !allows(e.name, e.needs) {
			continue
		}
		random := p.random(e.name)
		for range random.Uint64n(3) {
			p.events = slices.Insert(p.events, int(random.Uint64n(uint64(len(p.events)+1))), e)
		}
	}
	return p
}

// random returns a source for one subject, so that a new row in a table leaves a seed's other choices as they are.
func (p *plan) random(subject string) *rng.Source {
	return rng.New(p.seed ^ uint64(crc32.ChecksumIEEE([]byte(subject)))<<32)
}

func oneOf[T any](random *rng.Source, all ...T) T { return all[random.Uint64n(uint64(len(all)))] }

// has reports whether the name of a chosen feature contains text.
func (p *plan) has(text string) bool {
	return slices.ContainsFunc(p.features, func(f feature) bool { return strings.Contains(f.name, text) })
}

func (p *plan) keepsPersistentKeys() bool { return !p.has("allkeys") }
func (p *plan) keepsAllKeys() bool        { return !p.has("allkeys") && !p.has("volatile") }
func (p *plan) isReplicated() bool        { return p.setup.copies > 1 }
func (p *plan) isSharded() bool           { return p.setup.shards > 1 }

// names returns the names of all chosen rows.
func (p *plan) names() []string {
	names := []string{p.setup.name}
	for _, f := range p.features {
		names = append(names, f.name)
	}
	for _, a := range p.applications {
		names = append(names, a.name)
	}
	for _, e := range p.events {
		names = append(names, e.name)
	}
	return names
}

// hasRows reports whether the plan has all rows in a list that is separated by commas.
func (p *plan) hasRows(list string) bool {
	isMissing := func(name string) bool { return name != "" && !slices.Contains(p.names(), name) }
	return !slices.ContainsFunc(strings.Split(list, ","), isMissing)
}

func TestSampleUsesEveryRow(t *testing.T) {
	used := map[string]bool{}
	for _, seed := range sample {
		for _, name := range newPlan(seed).names() {
			used[name] = true
		}
	}
	for seed := range uint64(1000) {
		for _, name := range newPlan(seed).names() {
			if !used[name] {
				t.Fatalf("no seed of the sample has %q, want one such as %d", name, seed)
			}
		}
	}
}
