package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sigrun/internal/admin/aclcmd"
	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/module/builtin"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

func checkConfigCommand(env *cmdline.Env) *cobra.Command {
	var cmd *cobra.Command
	cmd = env.Command(cmdline.Help{
		Use: "check-config FILE [--sentinel] [--name value]...", Short: "check a config file without starting a server",
		Long: `Checks a config file, the files that it includes and its ACL file, without starting a server.
Lists all errors, and the lines that Sigrun ignores or treats differently.
It does not check data files, certificates, ports or environment variables.`,
		Examples: "sigrun check-config /etc/redis/redis.conf",
		Statuses: "0 no errors, 1 there are errors, 2 wrong usage",
	}, func(args []string) error {
		env.Out.JSON = slices.Contains(args, "--json")
		args = slices.DeleteFunc(args, func(arg string) bool { return arg == "--json" })
		switch {
		case len(args) == 0 || strings.Contains(args[0], "://"):
			return cmdline.Usage("expected a config file")
		case slices.ContainsFunc(args, isHelp):
			return cmd.Help()
		}
		return printFindings(env.Out, args)
	})
	cmd.DisableFlagParsing, cmd.ValidArgsFunction = true, completeSettings // the arguments are those of a server
	return cmd
}

func printFindings(out report.Printer, args []string) error {
	findings := checkConfig(args...)
	for _, f := range findings {
		fields := map[string]any{"file": f.File, "line": f.Line, "message": f.Message, "fatal": f.Fatal}
		out.Result("finding", fields, "%v", f)
	}
	isForSentinel := func(f config.Finding) bool { return strings.Contains(f.Message, config.NeedsSentinelMode) }
	if slices.ContainsFunc(findings, isForSentinel) {
		return errors.New("This is the file of a Sentinel. Check it with 'sigrun check-config FILE --sentinel'.")
	}
	if slices.ContainsFunc(findings, isFatal) {
		return errors.New("Sigrun would not start with this configuration.")
	}
	out.Say("The configuration has no errors.")
	return nil
}

func isFatal(f config.Finding) bool { return f.Fatal }

// checkConfig returns the errors and notes for the arguments of a server: a config file, and maybe options. It only
// reads files.
func checkConfig(args ...string) []config.Finding {
	fsys := vfs.OS("")
	dir, err := os.Getwd()
	if err != nil {
		return []config.Finding{{Message: err.Error(), Fatal: true}}
	}
	options, users := configOptions(fsys, dir, args)
	options.Stdin = os.Stdin
	options.DefineUser = func(words []string) error {
		if err := users.CheckLine(words); err != nil || slices.ContainsFunc(words, namesRole) { // roles may come later
			return err
		}
		return users.Define(words) // the server finds unknown commands only later, when it no longer knows the line
	}
	cfg, findings := config.Check(args, options)
	mayRepeatAnError := slices.ContainsFunc(findings, isFatal) && cfg.String(config.ACLFile) == ""
	if err := loadUsers(cfg, fsys); err != nil && !mayRepeatAnError {
		findings = append(findings, cfg.Fatal(err))
	}
	if err := checkMemoryLimit(cfg); err != nil && !slices.ContainsFunc(findings, isFatal) {
		findings = append(findings, cfg.Fatal(err))
	}
	return append(findings, checkSentinelLines(cfg)...)
}

// checkMemoryLimit checks the databases' limits against memory-limit. The server's container may be another than this.
func checkMemoryLimit(cfg *config.Store) error {
	var limiter memory.Limiter
	limit := cfg.Int(config.MemoryLimit)
	limiter.Configure(limit, limit > 0)
	return cfg.DatabaseLimits().Check(cfg.DatabaseCount(), limiter.DataLimit(cfg.Uint(config.MaxMemory)))
}

func namesRole(rule string) bool { return strings.HasPrefix(strings.ToLower(rule), "role=") }

// loadUsers loads the users and roles as a server does. The error includes the cause, which a server only logs.
func loadUsers(cfg *config.Store, fsys vfs.FS) error {
	var warning error
	noteWarning := func(level logs.Level, format string, args ...any) {
		if level == logs.Warning {
			warning = fmt.Errorf(format, args...)
		}
	}
	if err := aclcmd.NewStore(builtin.Commands(), cfg, fsys, noteWarning).Start(); err != nil {
		return errors.Join(warning, err)
	}
	return nil
}

// checkSentinelLines finds all wrong lines with a parser that stops at the first, by leaving out one after the other.
func checkSentinelLines(cfg *config.Store) (findings []config.Finding) {
	lines := slices.Clone(cfg.Directives().Sentinel)
	for {
		_, err := conf.Parse(lines, conf.Machine{Executable: proc.Executable})
		wrong, ok := errors.AsType[*config.FileError](err)
		if !ok {
			return findings
		}
		findings = append(findings, cfg.Fatal(wrong))
		isWrong := func(l config.SentinelLine) bool { return l.File == wrong.File && l.Line == wrong.Line }
		lines = slices.DeleteFunc(lines, isWrong)
	}
}
