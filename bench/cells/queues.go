package cells

import (
	"fmt"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
)

// queue is the commands of a job queue at low load: one job at a time, while the other workers are blocked.
type queue struct {
	workers int
	jobs    int64  // in a round
	setUp   string // a command, or empty
	wait    string // the command in which a worker blocks
	steps   []step // of one job
}

// step is a pipeline that one party sends and has answered. In it, {n} is the number of the job and {job} its payload.
type step struct {
	by       party
	commands string
}

// receives stands for the commands of a step that only reads what the party has been waiting for.
const receives = ""

type party int

const (
	producer party = iota
	worker
	caller
)

var jobPayload = `{"class":"Mail","args":["` + strings.Repeat("x", 200) + `"],"jid":"aaaaaaaaaaaaaaaaaaaaaaaa"}`

var sidekiq = queue{25, 3000, "", "BRPOP queue:critical queue:default queue:low 0", []step{
	{producer, "MULTI ; SADD queues default ; LPUSH queue:default {job} ; EXEC"},
	{worker, receives},
}}

var celery = queue{25, 800, "", "BRPOP celery celery:3 celery:6 celery:9 0", []step{
	{caller, "SUBSCRIBE task-{n}"},
	{producer, "LPUSH celery {job}{job}{job}"},
	{worker, receives},
	{worker, "MULTI ; ZADD unacked_index {n}.5 task-{n} ; HSET unacked task-{n} {job}{job}{job} ; EXEC"},
	{worker, "MULTI ; ZREM unacked_index task-{n} ; HDEL unacked task-{n} ; EXEC"},
	{worker, "GET task-{n}"},
	{worker, "MULTI ; SETEX task-{n} 86400 {job} ; PUBLISH task-{n} {job} ; EXEC"},
	{caller, receives},
	{caller, "UNSUBSCRIBE task-{n}"},
}}

var consumerGroup = queue{
	8, 2000, "XGROUP CREATE s g $ MKSTREAM", "XREADGROUP GROUP g c COUNT 10 BLOCK 0 STREAMS s >", []step{
		{producer, "XADD s MAXLEN ~ 10000 {n}-0 type order body {job}"},
		{worker, receives},
		{worker, "XACK s g {n}-0"},
	},
}

// prepare is the queue's workload.
func (q queue) prepare(s *server, o rig.Options) func() int64 {
	if q.setUp != "" {
		s.Do(strings.Fields(q.setUp)...)
	}
	// The server chooses the worker for each job, so each one waits on a goroutine of its own.
	woken := make(chan *testkit.Client, q.workers)
	block := func(c *testkit.Client) {
		c.Send(strings.Fields(q.wait)...)
		go func() {
			if reply, err := c.Receive(); err != nil || reply.IsError() {
				c.Close() // its next command fails the cell
			}
			woken <- c
		}()
	}
	for range q.workers {
		block(s.Dial())
	}
	clients, n := [...]*testkit.Client{producer: s.Dial(), caller: s.Dial()}, 0
	return repeat(o.Scaled(q.jobs), func() {
		n++
		fill := strings.NewReplacer("{n}", fmt.Sprint(n), "{job}", jobPayload)
		for _, step := range q.steps {
			switch {
			case step.commands != receives:
				rig.PipelineOK(clients[step.by], splitCommands(fill.Replace(step.commands)))
			case step.by == worker:
				clients[worker] = <-woken
			default:
				rig.Checked(clients[step.by].Receive())
			}
		}
		block(clients[worker])
	})
}

func splitCommands(text string) (commands [][]string) {
	for line := range strings.SplitSeq(text, traffic.AndThen) {
		commands = append(commands, strings.Fields(line))
	}
	return commands
}
