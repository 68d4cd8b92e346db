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
	added, err := containerVariables(argv, os.LookupEnv)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	program, err := exec.LookPath(argv[0])
	if err == nil {
		err = syscall.Exec(program, argv, append(os.Environ(), added...))
	}
	fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	return 127 // a shell's status for "command not found"
}

// containerCommand reads args as the official images of Valkey and Redis do: options or a config
// file mean the server, and anything else is a command.
func containerCommand(args []string, getenv func(string) string) []string {
	server, args := cutServerCommand(args)
	if server == nil {
		return args
	}
	for _, name := range []string{"VALKEY_EXTRA_FLAGS", "REDIS_EXTRA_FLAGS", "REDIS_ARGS"} {
		args = slices.Concat(args, strings.Fields(getenv(name)))
	}

	// No client of a container comes from its loopback, so protected mode has to admit its network. An option
	// would override a config file or a variable, though, and those must decide if there are any.
	setByVariable := getenv("SIGRUN_PROTECTED_MODE") != "" || getenv("SIGRUN_PROTECTED_MODE_FILE") != ""
	if onlySettings(args) && !setByVariable {
		args = slices.Insert(args, 0, "--protected-mode", "private")
	}
	return slices.Concat(server, args)
}

// containerVariables returns the variables to add for the command argv, or why it must not run. A shell or a script may
// start a server too. A Sentinel gets none, because REDIS_PASSWORD is the password of the servers that it monitors.
func containerVariables(argv []string, env environment) ([]string, error) {
	server, _ := cutServerCommand(argv)
	program := path.Base(argv[0])
	isTool := program == "sigrun" || strings.HasPrefix(program, "valkey-") || strings.HasPrefix(program, "redis-")
	startsSentinel := strings.Contains(strings.Join(argv, " "), "sentinel")
	if slices.Contains(argv, sentinelFlag) || server == nil && (isTool || startsSentinel) {
		return nil, nil
	}
	if err := refuseForeignSettings(env); err != nil {
		return nil, err
	}
	return foreignPassword(env)
}

// cutServerCommand splits args into the words that start a server, and its arguments. server is nil for another
// command.
func cutServerCommand(args []string) (server, rest []string) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.HasSuffix(args[0], ".conf") {
		return []string{"sigrun", "server"}, args
	}
	switch program := path.Base(args[0]); {
	case program == "valkey-server", program == "redis-server":
		return args[:1], args[1:]
	case program == "sigrun" && len(args) > 1 && args[1] == "server":
		return args[:2], args[2:]
	}
	return nil, args
}

// onlySettings reports whether a server's arguments start it without a config file.
func onlySettings(args []string) bool {
	if len(args) == 0 {
		return true
	}
	hasFile := !strings.HasPrefix(args[0], "--") || args[len(args)-1] == "-"
	exitsAtOnce := slices.Contains([]string{"--version", "--help", "--check-system"}, args[0])
	return !hasFile && !exitsAtOnce
}
