package compat

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestFunctionDumps has both servers restore what either has dumped, under each policy,
// into libraries that are in the way and into such as are not.
func TestFunctionDumps(t *testing.T) {
	d := startDuo(t)
	dumps := [][]string{
		{}, someLibraries[:1], {someLibraries[1], someLibraries[2]}, {someLibraries[3], someLibraries[4]},
	}
	for _, dumped := range dumps {
		dumps := d.dumpFunctions(dumped)
		loadedBefore := [][]string{
			{}, {someLibraries[0]}, {someLibraries[3]}, {someLibraries[4]},
			{library("other", "server.register_function('o', function() end)")},
		}
		for _, there := range loadedBefore {
			for _, policy := range [][]string{nil, {"APPEND"}, {"REPLACE"}, {"FLUSH"}} {
				for _, dump := range dumps {
					d.restoreFunctions(there, dump, policy)
				}
			}
		}
	}
}

// dumpFunctions returns the dumps that both servers make of libraries.
func (d *duo) dumpFunctions(libraries []string) (dumps [2]string) {
	d.t.Helper()
	d.loadFunctions(libraries)
	peer, ours := d.both("FUNCTION", "DUMP")
	if !sameFunctions(peer, ours) {
		d.t.Errorf("FUNCTION DUMP has different libraries:\nvalkey: %s\nsigrun: %s", peer, ours)
	}
	return [2]string{peer.Text, ours.Text}
}

func (d *duo) loadFunctions(libraries []string) {
	d.t.Helper()
	d.same("FUNCTION", "FLUSH")
	for _, code := range libraries {
		if reply := d.same("FUNCTION", "LOAD", code); reply.IsError() {
			d.t.Fatal(reply)
		}
	}
}

// restoreFunctions restores dump where libraries are, and compares what is there then. The
// error may name either of two functions.
func (d *duo) restoreFunctions(libraries []string, dump string, policy []string) {
	d.t.Helper()
	d.loadFunctions(libraries)
	peer, ours := d.both(append([]string{"FUNCTION", "RESTORE", dump}, policy...)...)
	taken := func(r testkit.Reply) bool { return r.IsError() && strings.HasSuffix(r.Text, " already exists") }
	if !sameTree(peer, ours) && !(taken(peer) && taken(ours)) {
		d.t.Errorf("%q, restored %v over %q:\nvalkey: %s\nsigrun: %s", dump, policy, libraries, peer, ours)
	}
	d.same("FUNCTION", "LIST", "WITHCODE")
	d.same("FUNCTION", "STATS")
	d.same("SET", "a", "1")
	for _, name := range []string{"f", "g", "h", "o"} {
		d.same("FCALL", name, "1", "a", "2")
	}
}
