// Command asynq exercises github.com/hibiken/asynq with a client, a task server and a
// scheduler. Usage: asynq URL.
package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hibiken/asynq"

	"applications/rig"
)

const soon = 100 * time.Millisecond

var (
	address   = connection(rig.URL())
	client    = asynq.NewClient(address)
	inspector = asynq.NewInspector(address)
)

func connection(url string) asynq.RedisConnOpt {
	option, err := asynq.ParseRedisURI(url)
	if err != nil {
		panic(err)
	}
	return option
}

// work is the handler of all tasks.
func work(ctx context.Context, task *asynq.Task) error {
	tries, _ := asynq.GetRetryCount(ctx)
	switch {
	case task.Type() == "third time" && tries < 2:
		return errors.New("not yet")
	case task.Type() == "broken":
		return fmt.Errorf("as it should: %w", asynq.SkipRetry)
	}
	_, err := task.ResultWriter().Write(append(task.Payload(), '!'))
	return err
}

// ends enqueues a task, and wants it to end in the given state.
func ends(state asynq.TaskState, kind string, options ...asynq.Option) error {
	task := asynq.NewTask(kind, []byte("hello"), asynq.Retention(time.Minute))
	info, err := client.Enqueue(task, options...)
	if err != nil {
		return err
	}
	if err := rig.Within(kind+" "+state.String(), func() bool {
		now, err := inspector.GetTaskInfo("default", info.ID)
		if err == nil {
			info = now
		}
		return err == nil && now.State == state
	}); err != nil || state != asynq.TaskStateCompleted {
		return err
	}
	return rig.Equal("result", string(info.Result), nil, "hello!")
}

func done(options ...asynq.Option) error { return ends(asynq.TaskStateCompleted, "shout", options...) }

func password() error {
	_, err := asynq.NewClient(connection(rig.Strange())).Enqueue(asynq.NewTask("shout", nil))
	return rig.Says(err, "NOAUTH")
}

func tasks() error { return errors.Join(done(), done(), ends(asynq.TaskStateArchived, "broken")) }

func delayed() error { return done(asynq.ProcessIn(300 * time.Millisecond)) }

func retries() error { return ends(asynq.TaskStateCompleted, "third time", asynq.MaxRetry(5)) }

func unique() error {
	options := []asynq.Option{asynq.Unique(time.Minute), asynq.ProcessIn(time.Minute)}
	_, first := client.Enqueue(asynq.NewTask("once", nil), options...)
	_, second := client.Enqueue(asynq.NewTask("once", nil), options...)
	return errors.Join(first, rig.Says(second, asynq.ErrDuplicateTask.Error()))
}

func repeated() error {
	scheduler := asynq.NewScheduler(address, &asynq.SchedulerOpts{LogLevel: asynq.FatalLevel})
	defer scheduler.Shutdown()
	_, err := scheduler.Register("@every 1s",
		asynq.NewTask("tick", nil, asynq.Queue("clock"), asynq.Retention(time.Minute)))
	if err := errors.Join(err, scheduler.Start()); err != nil {
		return err
	}
	return rig.Within("two ticks", func() bool {
		ticks, err := inspector.ListCompletedTasks("clock")
		return err == nil && len(ticks) >= 2
	})
}

func cut() error { return errors.Join(rig.Ask("cut"), done()) }

func restart() error {
	later, err := client.Enqueue(asynq.NewTask("later", nil), asynq.ProcessIn(time.Hour))
	if err := errors.Join(err, rig.Ask("restart"), done()); err != nil {
		return err
	}
	return inspector.DeleteTask("default", later.ID) // fails unless the task still exists
}

func full() error {
	err := rig.Ask("full")
	_, refused := client.Enqueue(asynq.NewTask("shout", nil))
	return errors.Join(err, rig.Says(refused, "OOM"), rig.Ask("room"), done())
}

func main() {
	server := asynq.NewServer(address, asynq.Config{
		Concurrency: 4, Queues: map[string]int{"default": 1, "clock": 1}, LogLevel: asynq.FatalLevel,
		TaskCheckInterval: soon, DelayedTaskCheckInterval: soon,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	if err := server.Start(asynq.HandlerFunc(work)); err != nil {
		panic(err)
	}
	defer server.Shutdown()
	rig.Check("password", password)
	rig.Check("tasks", tasks)
	rig.Check("delayed", delayed)
	rig.Check("retries", retries)
	rig.Check("unique", unique)
	rig.Check("repeated", repeated)
	rig.Check("cut", cut)
	rig.Check("restart", restart)
	rig.Check("full", full)
}
