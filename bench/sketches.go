package main

import "strings"

func init() {
	dataSets["sketches"] = func(r *rig, s *server) error {
		for _, line := range []string{"DEL new known cuckoo", "BF.RESERVE new 0.01 10000000", "BF.RESERVE known 0.01 1000000", "CF.RESERVE cuckoo 30000000"} {
			if _, err := s.control.do(strings.Fields(line)...); err != nil {
				return err
			}
		}
		return fillWith(s, "BF.ADD known item:############", r.opts.keys)
	}
	for _, c := range []struct{ name, command, about string }{
		{"bf-add", "BF.ADD new ############:############", "BF.ADD to a filter of 14 MB, in pipelines of 50"},
		{"bf-exists", "BF.EXISTS known item:############", "BF.EXISTS of a known item"},
		{"cf-add", "CF.ADD cuckoo ############:############", "CF.ADD to a filter of 32 MB"},
	} {
		loads[c.name] = loadSpec{c.command, manyKeys, 50, 1_000_000, "sketches", true}
		cells = append(cells, cell{c.name, "sketches", "µs CPU/op", false, times(0.6), times(0.4), withModules(speed(c.name)), c.about})
	}
}
