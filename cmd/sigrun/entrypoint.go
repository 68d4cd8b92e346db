package main

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"syscall"
)

// runEntrypoint is the first program in the container image, which has no shell for a script.
// It replaces itself with the command that the arguments mean.
func runEntrypoint(name string, args []string) int {
	argv := containerCommand(args, os.Getenv)
	program, err := exec.LookPath(argv[0])
	if err == nil {
		err = syscall.Exec(program, argv, os.Environ())
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	return 127
}

// containerCommand reads args as the official images of Valkey and Redis do: options or a config
// file mean the server, and anything else is a command.
func containerCommand(args []string, getenv func(string) string) []string {
	var server []string
	switch {
	case len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.HasSuffix(args[0], ".conf"):
		server = []string{"sigrun", "server"}
	case path.Base(args[0]) == "valkey-server" || path.Base(args[0]) == "redis-server":
		server, args = args[:1], args[1:]
	case path.Base(args[0]) == "sigrun" && len(args) > 1 && args[1] == "server":
		server, args = args[:2], args[2:]
	default:
		return args
	}
	args = slices.Concat(args, strings.Fields(getenv("VALKEY_EXTRA_FLAGS")), strings.Fields(getenv("REDIS_ARGS")))
	// No client of a container comes from its loopback, so protected mode would refuse them all.
	// An option would override a config file or a variable, though, and those must have their way.
	onlySettings := len(args) == 0 || strings.HasPrefix(args[0], "--") &&
		!slices.Contains([]string{"--version", "--help", "--check-system"}, args[0]) && args[len(args)-1] != "-"
	if onlySettings && getenv("SIGRUN_PROTECTED_MODE")+getenv("SIGRUN_PROTECTED_MODE_FILE") == "" {
		args = slices.Insert(args, 0, "--protected-mode", "no")
	}
	return slices.Concat(server, args)
}
