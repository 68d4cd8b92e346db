package main

import (
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"time"

	"sigrun/bench/retrieval"

	"sigrun"
)

// The program is built with a profile of its hot path (cmd/sigrun/default.pgo),
// by which the compiler inlines what is called most. With -profile a new one is
// recorded: this program starts itself once more as a server that keeps a CPU
// profile, and puts the loads of the chosen cells on it.

// profiledEnv makes this program a server and names the file of its profile.
const profiledEnv = "SIGRUN_BENCH_PROFILE"

// profileScale is the part of each load that is run.
const profileScale = 0.5

// profiledWork is the work of the cells that have no entry in loads.
var profiledWork = map[string]func(r *rig, s *server){
	"bullmq":       func(r *rig, s *server) { r.inputs.bullMQClient(3 * r.scaled(bullMQJobs))(s) },
	"word-tantivy": profileTextQueries,
}

// profileTextQueries repeats the queries until they weigh about as much as another load.
func profileTextQueries(r *rig, s *server) {
	const rounds = 40
	corpus, _ := r.inputs.startLibrary(r.cell, retrieval.Text, r.options)
	engine := retrieval.Server{Node: s, Scorer: "BM25STD", Quiet: r.settling(time.Second)}.Load(corpus, retrieval.Text)
	for range rounds {
		engine.Meter(retrieval.Word)()
		engine.Meter(retrieval.AnyOfFour)()
	}
}

// recordProfile writes a profile of ours under the loads of the chosen cells.
func recordProfile(r *rig, chosen []*cell) {
	o := r.options
	o.scale *= profileScale
	self := newKind(contenderNames[ours], checked(os.Executable()))
	self.Env = []string{profiledEnv + "=" + checked(filepath.Abs(o.profile))} // the server works in another folder
	s := r.start(pinned(self, r.cores.server))

	loaded := map[string]bool{}
	for _, c := range chosen {
		if work := profiledWork[c.name]; work != nil {
			work(r, s)
		}
		l, ok := loads[c.name]
		if !ok {
			continue
		}
		if !loaded[l.needs] {
			l.prepare(s, o)
			loaded[l.needs] = true
		}
		l.loop(o).sendTo(s)
	}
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
