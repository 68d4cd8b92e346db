package cells

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
)

var scriptCells = []Cell{
	{"bullmq", "scripts", "µs CPU/job", low, Times(0.7), Times(0.5), rig.OnAllCores(bullMQ),
		"a job of BullMQ is added, worked on and completed, all in Lua"},
	{"limiter", "scripts", CPUPerOpUnit, low, Times(0.65), Times(0.5), rig.OnAllCores(limiter),
		"a rate limiter with a sliding window in Lua, 50,000 users, pipelines of 16"},
}

const bullMQJobs = 20_000

// slidingWindow allows a user ARGV[1] calls a minute. A sorted set holds the times of the calls, in microseconds.
const slidingWindow = `
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 60000000)
local calls = redis.call('ZCARD', KEYS[1])
if calls >= tonumber(ARGV[1]) then
	return {0, calls}
end
redis.call('ZADD', KEYS[1], now, now)
redis.call('PEXPIRE', KEYS[1], 60000)
return {1, calls + 1}`

// limiter takes fresh servers for each round, because the sorted sets grow.
func limiter(r *rig.Rig) rig.Outcome {
	l := loads["limiter"]
	return r.Each(r.Rounds, nil, func(_ int, s *server) float64 {
		l.prepare(s, r.Options)
		micros, _ := cpuPerOp(s, l.loop(r.Options))
		return micros
	})
}

func bullMQ(r *rig.Rig) rig.Outcome {
	jobs := r.Scaled(bullMQJobs)
	run := bullMQClient(r.Inputs, jobs)
	return r.Each(r.Rounds, nil, func(_ int, s *server) float64 {
		before := rig.CPUNanos(s)
		run(s)
		return float64(rig.CPUNanos(s)-before) / float64(jobs) / 1000
	})
}

// bullMQClient returns a function that adds so many jobs to a server, and works them off.
func bullMQClient(in rig.Inputs, jobs int64) func(*server) {
	modules := filepath.Join(in.Folder("bullmq"), "node_modules")
	node := rig.NeedProgram("node")
	return func(s *server) {
		ctx, cancel := context.WithTimeout(context.Background(), traffic.LoadTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, node, rig.InputProgram("bullmq.js"), s.Host, s.Port, fmt.Sprint(jobs))
		cmd.Env = append(os.Environ(), "NODE_PATH="+modules)
		testkit.DieWithUs(cmd)
		if out, err := cmd.CombinedOutput(); err != nil {
			rig.Failf("%s: %w\n%s", cmd, err, out)
		}
	}
}
