package rig

import (
	"slices"

	"sigrun/bench/host"
	"sigrun/test/harness"
)

// Placement says who runs on which cores.
type Placement struct {
	Server, Generator []int
	All               []int // both
}

// placeCores gives the server the first core and the generator the others, unless the options say otherwise.
func placeCores(o Options) (p Placement, err error) {
	allowed, err := host.AllowedCores()
	if err != nil {
		return p, err
	}
	p.Server = allowed[:1]
	if o.ServerCores != "" {
		if p.Server, err = host.ParseCores(o.ServerCores); err != nil {
			return p, err
		}
	}

	p.Generator = slices.DeleteFunc(slices.Clone(allowed), p.runsServer)
	if len(p.Generator) == 0 {
		p.Generator = allowed[min(1, len(allowed)-1):]
	}
	if o.ClientCores != "" {
		if p.Generator, err = host.ParseCores(o.ClientCores); err != nil {
			return p, err
		}
	}

	p.All = slices.Concat(p.Server, p.Generator)
	slices.Sort(p.All)
	p.All = slices.Compact(p.All)
	return p, nil
}

func (p Placement) runsServer(core int) bool { return slices.Contains(p.Server, core) }

// Sharing reports whether server and generator compete for a core.
func (p Placement) Sharing() bool { return slices.ContainsFunc(p.Generator, p.runsServer) }

// FreeGenerator lets this process use all cores, until it calls the result.
func (p Placement) FreeGenerator() (confine func()) {
	harness.Must(host.PinSelf(p.All))
	return func() { harness.Must(host.PinSelf(p.Generator)) }
}

// Halves returns a placement for a server that should have many cores: p if -server-cores has given it several, and
// otherwise half of the machine, or least cores if that is more. This process gets the other half until it calls
// restore.
func (p Placement) Halves(least int) (halves Placement, restore func()) {
	if len(p.Server) > 1 || len(p.All) == 1 {
		return p, func() {}
	}
	half := len(p.All) / 2
	halves = Placement{Server: p.All[:max(half, least)], Generator: p.All[half:], All: p.All}
	harness.Must(host.PinSelf(halves.Generator))
	return halves, func() { harness.Must(host.PinSelf(p.Generator)) }
}
