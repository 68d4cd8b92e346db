package main

import (
	"slices"

	"sigrun/bench/host"
	"sigrun/test/harness"
)

// placement says who runs on which cores.
type placement struct {
	server, generator []int
	all               []int // both
}

// placeCores gives the server the first core and the generator the others, unless the options say otherwise.
func placeCores(o options) (p placement, err error) {
	allowed, err := host.AllowedCores()
	if err != nil {
		return p, err
	}
	p.server = allowed[:1]
	if o.serverCores != "" {
		if p.server, err = host.ParseCores(o.serverCores); err != nil {
			return p, err
		}
	}

	p.generator = slices.DeleteFunc(slices.Clone(allowed), p.runsServer)
	if len(p.generator) == 0 {
		p.generator = allowed[min(1, len(allowed)-1):]
	}
	if o.clientCores != "" {
		if p.generator, err = host.ParseCores(o.clientCores); err != nil {
			return p, err
		}
	}

	p.all = slices.Concat(p.server, p.generator)
	slices.Sort(p.all)
	p.all = slices.Compact(p.all)
	return p, nil
}

func (p placement) runsServer(core int) bool { return slices.Contains(p.server, core) }

// sharing reports whether server and generator compete for a core.
func (p placement) sharing() bool { return slices.ContainsFunc(p.generator, p.runsServer) }

// freeGenerator lets this process use all cores, until it calls the result.
func (p placement) freeGenerator() (confine func()) {
	harness.Must(host.PinSelf(p.all))
	return func() { harness.Must(host.PinSelf(p.generator)) }
}
