package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/reshard"
)

const shardsUsage = `Usage: %[1]s shards ADDRESS... [OPTION]...

Makes a cluster of groups match the list, and waits until the slots have moved.
Shards that are not in the list are drained and removed.

Each ADDRESS is a member of one group, as HOST:PORT[@QUORUM-PORT], or several members joined by commas.
The first group is the coordinator.

  --add-only      remove no shard
  --remove-only   add no group; succeed at once if there is no cluster or nothing to remove
  --surplus HOST  with --remove-only: also succeed if this name of a surplus member is not in DNS,
                  unless the coordinator says that a surplus shard is up
  --timeout 10m   stop waiting after this time, while the moves go on; no limit by default

Connecting:
` + client.LoginUsage + `
SIGRUN_TARGET_PASSWORD, or the file in SIGRUN_TARGET_PASSWORD_FILE, overrides the other variables.

Exit status: 0 the cluster matches, 1 it has refused a change or the time is up, 2 wrong usage.
`

// runShards is "sigrun quorum shards". A signal may end it at any time, because the cluster keeps the goal.
func runShards(name string, args []string) int {
	job, timeout, err := parseShards(args)
	if err != nil {
		return reportUsage(name+" shards", fmt.Sprintf(shardsUsage, name), err, 2)
	}

	ctx := context.Background()
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not done after %v", timeout))
		defer cancel()
	}
	if err := job.Run(ctx); err != nil {
		fmt.Fprintf(os.Stderr, "%s shards: %v\n", name, err)
		return 1
	}
	return 0
}

func parseShards(args []string) (job reshard.Job, timeout time.Duration, err error) {
	login := client.Options{Passwords: client.PasswordSource{Role: "target"}}
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVar(&job.AddOnly, "add-only", false, "")
	flags.BoolVar(&job.RemoveOnly, "remove-only", false, "")
	flags.StringVar(&job.Surplus, "surplus", "", "")
	flags.DurationVar(&timeout, "timeout", 0, "")
	login.DefineLogin(flags, "")

	addresses, err := client.ParseAnywhere(flags, args)
	switch {
	case err != nil:
		return job, 0, err
	case len(addresses) == 0:
		return job, 0, errors.New("expected the address of each group, with the coordinator first")
	case job.AddOnly && job.RemoveOnly:
		return job, 0, errors.New("--add-only and --remove-only exclude each other")
	case job.Surplus != "" && !job.RemoveOnly:
		return job, 0, errors.New("--surplus needs --remove-only")
	case timeout < 0:
		return job, 0, errors.New("--timeout cannot be negative")
	}
	if job.Groups, err = reshard.ParseGroups(addresses); err != nil {
		return job, 0, err
	}
	job.Out = os.Stdout
	job.Login, err = login.Resolve(os.Getenv)
	return job, timeout, err
}
