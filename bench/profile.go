package main

import (
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"

	"sigrun"
	"sigrun/bench/cells"
	"sigrun/bench/rig"
)

// The program is built with a profile of its hot path (cmd/sigrun/default.pgo),
// by which the compiler inlines what is called most. With -profile a new one is
// recorded: this program starts itself once more as a server that keeps a CPU
// profile, and puts the loads of cells.Exercise on it.

// profiledEnv makes this program a server and names the file of its profile.
const profiledEnv = "SIGRUN_BENCH_PROFILE"

// recordProfile writes a profile of ours under loads that no cell measures.
func recordProfile(r *rig.Rig, file string) {
	self := rig.NewKind(rig.ContenderNames[rig.Ours], rig.Checked(os.Executable()))
	self.Env = []string{profiledEnv + "=" + rig.Checked(filepath.Abs(file))} // the server works in another folder
	s := r.Start(rig.Pinned(self, r.Cores.Server))
	cells.Exercise(s, r.Options)
	s.Shutdown("NOSAVE")
}

// serveProfiled is the server that recordProfile starts. args are those of the
// program sigrun server.
func serveProfiled(file string, args []string) error {
	settings := map[string]string{}
	for i := 0; i+1 < len(args); i += 2 {
		settings[strings.TrimPrefix(args[i], "--")] = args[i+1]
	}
	addr := net.JoinHostPort(settings["bind"], settings["port"])
	for _, embedded := range []string{"bind", "port", "dir"} {
		delete(settings, embedded)
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	s, err := sigrun.Start(sigrun.Options{Addr: addr, Settings: settings})
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return err
	}
	s.Wait()
	pprof.StopCPUProfile()
	return f.Close()
}
