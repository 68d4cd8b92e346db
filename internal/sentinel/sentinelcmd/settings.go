package sentinelcmd

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/sys/proc"
)

func errorf(format string, args ...any) error {
	return command.ReplyError(fmt.Sprintf("ERR "+format, args...))
}

func errUnknown(subcommand, option string) error {
	return errorf("Unknown option or number of arguments for SENTINEL %s '%s'", subcommand, option)
}

func errInvalid(subcommand, option, value string) error {
	return errorf("Invalid argument '%s' for SENTINEL %s '%s'", value, subcommand, option)
}

// hideSecrets keeps passwords out of the audit log.
func (c call) hideSecrets(options []conf.Option) {
	for i := 1; i < len(c.args); i++ {
		if o, _ := conf.Find(options, c.args[i-1]); o.Is(conf.Secret) {
			c.ctx.Hide(firstArg + i)
		}
	}
}

// SENTINEL FLUSHCONFIG

func flushConfig(c call) error {
	c.node.Configure(c.node.Settings())
	return c.commit()
}

// SENTINEL SET name option value [option value ...]

func set(c call) error {
	c.hideSecrets(new(conf.Policy).Options())
	return named(setPolicy)(c)
}

func setPolicy(c call, g *sentinel.Group) error {
	policy := g.Policy()
	for args := c.args[1:]; len(args) > 0; {
		shown, err := setOne(&policy, args, c.node.Settings().DenyScriptsReconfig)
		if err != nil {
			return err
		}
		g.SetPolicy(policy, strings.Join(shown, " "))
		args = args[len(shown):]
	}
	return c.commit()
}

// setOne applies the first option in args. It returns the words that it took, as an event may show them.
func setOne(p *conf.Policy, args []string, denyScripts bool) (shown []string, err error) {
	if strings.EqualFold(args[0], "rename-command") && len(args) > 2 {
		if args[1] == "" || args[2] == "" {
			return nil, errInvalid("SET", args[0], "")
		}
		p.Rename(args[1], args[2])
		return args[:3], nil
	}
	switch o, ok := conf.Find(p.Options(), args[0]); {
	case !ok || len(args) < 2:
		return nil, errUnknown("SET", args[0])
	case o.Script != "" && denyScripts:
		return nil, errorf("Reconfiguration of scripts path is denied for security reasons. " +
			"Check the deny-scripts-reconfig configuration directive in your Sentinel configuration")
	case o.Script != "" && args[1] != "" && !proc.Executable(args[1]):
		return nil, errorf("%s seems non existing or non executable", o.Script)
	case !o.Set(args[1]):
		return nil, errInvalid("SET", args[0], args[1])
	case o.Is(conf.Secret):
		return []string{args[0], "******"}, nil
	}
	return args[:2], nil
}

// SENTINEL DEBUG [period milliseconds ...]

func debug(c call) error {
	options := c.node.Periods().Options()
	if len(c.args) == 0 {
		c.showOptions(options, "*")
		return nil
	}
	for pair := range slices.Chunk(c.args, 2) {
		switch o, ok := conf.Find(options, pair[0]); {
		case !ok || len(pair) < 2:
			return errUnknown("DEBUG", pair[0])
		case !o.Set(pair[1]):
			return errInvalid("DEBUG", pair[0], pair[1])
		}
	}
	c.w.OK()
	return nil
}

// showOptions replies with the options that match any pattern, each once.
func (c call) showOptions(options []conf.Option, patterns ...string) {
	var f sentinel.Fields
	shown := make([]bool, len(options))
	for _, pattern := range patterns {
		for i, o := range options {
			if !shown[i] && matches(pattern, o) {
				shown[i] = true
				f = append(f, o.Name, o.Get())
			}
		}
	}
	c.writeFields(f)
}

// matches reports whether pattern selects o. An option that Valkey lacks has to be named, so that "*" gives the same
// list as there.
func matches(pattern string, o conf.Option) bool {
	if strings.EqualFold(pattern, o.Name) {
		return true
	}
	return !o.Is(conf.Own) && glob.MatchFold([]byte(pattern), []byte(o.Name))
}

// SENTINEL CONFIG GET pattern [pattern ...] | SET option value [option value ...]

func configure(c call) error {
	store := c.ctx.Config

	// The options are bound to copies, so nothing changes unless all values are valid.
	settings := c.node.Settings()
	level := store.Text(config.LogLevel)
	options := slices.DeleteFunc(settings.Options(), func(o conf.Option) bool { return o.Is(conf.FileOnly) })
	options = append(options, logLevel(&level))

	switch {
	case strings.EqualFold(c.args[0], "get"):
		c.showOptions(options, c.args[1:]...)
		return nil
	case !strings.EqualFold(c.args[0], "set") || len(c.args) < 3:
		return errorf("Only SENTINEL CONFIG GET <param> [<param> <param> ...] / " +
			"SET <param> <value> [<param> <value> ...] are supported.")
	}

	c.hideSecrets(options)
	if err := setAll(options, c.args[1:]); err != nil {
		return err
	}
	if level != store.Text(config.LogLevel) {
		if err := store.Set([]config.Pair{{Name: "loglevel", Value: level}}, config.Caller{}); err != nil {
			return errorf("%v", err)
		}
	}
	c.node.Configure(settings)
	return c.commit()
}

var logLevels = []string{"debug", "verbose", "notice", "warning", "nothing"}

// logLevel is the one setting of the server that SENTINEL CONFIG reaches. A Sentinel has no CONFIG command.
func logLevel(level *string) conf.Option {
	return conf.Option{
		Name: "loglevel",
		Get:  func() string { return *level },
		Set: func(value string) bool {
			ok := slices.Contains(logLevels, strings.ToLower(value))
			if ok {
				*level = value
			}
			return ok
		},
	}
}

// setAll applies pairs of names and values, up to the first mistake.
func setAll(options []conf.Option, args []string) error {
	var seen []string
	for pair := range slices.Chunk(args, 2) {
		o, ok := conf.Find(options, pair[0])
		switch {
		case !ok:
			return errorf("Invalid argument '%s' to SENTINEL CONFIG SET", pair[0])
		case slices.Contains(seen, o.Name):
			return errorf("Duplicate argument '%s' to SENTINEL CONFIG SET", pair[0])
		case len(pair) < 2:
			return errorf("Missing argument '%s' value", pair[0])
		case !o.Set(pair[1]):
			return errorf("Invalid value '%s' to SENTINEL CONFIG SET '%s'", pair[1], pair[0])
		}
		seen = append(seen, o.Name)
	}
	return nil
}
