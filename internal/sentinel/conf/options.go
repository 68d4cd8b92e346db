package conf

import (
	"math"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/repl/wire"
)

// Option gives access to one field by its name.
type Option struct {
	Name string
	Get  func() string
	// Set reports whether the value is valid. If it is not, nothing changes.
	Set    func(value string) bool
	Script string // if the value is a script's path, what error messages call that script

	traits    Trait
	errorText string // for a bad value in a file
}

// Trait is a set of flags that say how an option is shown, set and saved.
type Trait uint8

// The flags that an option can have.
const (
	Secret       Trait = 1 << iota // logs and events do not show the value
	Own                            // Sigrun only; not matched by glob patterns
	FileOnly                       // can be set only in the config file
	numeric                        // the value is a number
	milliseconds                   // and that number is a time
	unwritten                      // another line of the file has the value
)

// Is reports whether the option has a trait.
func (o Option) Is(t Trait) bool { return o.traits&t != 0 }

func (o Option) with(t Trait) Option {
	o.traits |= t
	return o
}

// Find returns the option with that name, in upper or lower case.
func Find(options []Option, name string) (o Option, ok bool) {
	for _, o := range options {
		if strings.EqualFold(o.Name, name) {
			return o, true
		}
	}
	return o, false
}

// Options returns the options of SENTINEL CONFIG, bound to s.
func (s *Settings) Options() []Option {
	return []Option{
		yesNo("resolve-hostnames", &s.ResolveHostnames),
		yesNo("announce-hostnames", &s.AnnounceHostnames),
		text("announce-ip", &s.AnnounceHost, func(v string) bool { return v == "" || wire.IsWord(v) }),
		number("announce-port", &s.AnnouncePort, 0, math.MaxUint16, string(ErrPort)),
		text("sentinel-user", &s.User, anyText),
		text("sentinel-pass", &s.Password, anyText).with(Secret),
		yesNo("deny-scripts-reconfig", &s.DenyScriptsReconfig).with(FileOnly),
		yesNo("coordinated-failover", &s.CoordinatedFailover).with(Own),
		period("handover-timeout", &s.HandoverTimeout).with(Own),
		yesNo("durable-votes", &s.DurableVotes).with(Own),
		yesNo("identify-by-run-id", &s.IdentifyByRunID).with(Own),
		yesNo("fast-demotion", &s.FastDemotion).with(Own),
		yesNo("failover-empty-primary", &s.FailoverEmptyPrimary).with(Own),
	}
}

// Options returns the options of SENTINEL SET that take one value, bound to p.
func (p *Policy) Options() []Option {
	const negative = "negative time parameter."
	return []Option{
		period("down-after-milliseconds", &p.DownAfter),
		period("failover-timeout", &p.FailoverTimeout),
		number("parallel-syncs", &p.ParallelSyncs, 1, math.MaxInt64, "parallel-syncs must be 1 or greater."),
		script("notification-script", &p.NotificationScript, "Notification script"),
		script("client-reconfig-script", &p.ReconfigScript, "Client reconfiguration script"),
		text("auth-pass", &p.Password, anyText).with(Secret),
		text("auth-user", &p.User, anyText),
		number("primary-reboot-down-after-period", &p.RebootDownAfter, 0, math.MaxInt64, negative).with(unwritten),
		number("master-reboot-down-after-period", &p.RebootDownAfter, 0, math.MaxInt64, negative), // Redis's only name
		number("quorum", &p.Quorum, 1, math.MaxInt64, string(ErrQuorum)).with(unwritten),
	}
}

// Options returns the options of SENTINEL DEBUG, bound to p.
func (p *Periods) Options() []Option {
	return []Option{
		period("INFO-PERIOD", &p.Info),
		period("PING-PERIOD", &p.Ping),
		period("ASK-PERIOD", &p.Ask),
		period("PUBLISH-PERIOD", &p.Hello),
		period("DEFAULT-DOWN-AFTER", &p.DownAfter),
		period("DEFAULT-FAILOVER-TIMEOUT", &p.FailoverTimeout),
		period("TILT-TRIGGER", &p.TiltTrigger),
		period("TILT-PERIOD", &p.Tilt),
		period("SLAVE-RECONF-TIMEOUT", &p.Reconf),
		period("MIN-LINK-RECONNECT-PERIOD", &p.MinLinkAge),
		period("ELECTION-TIMEOUT", &p.Election),
		period("SCRIPT-MAX-RUNTIME", &p.ScriptRuntime),
		period("SCRIPT-RETRY-DELAY", &p.ScriptRetryDelay),
	}
}

// bind returns an option that reads and writes field.
func bind[T any](name string, field *T, format func(T) string, parse func(string) (T, bool), errorText string) Option {
	return Option{
		Name:      name,
		errorText: errorText,
		Get:       func() string { return format(*field) },
		Set: func(value string) bool {
			v, ok := parse(value)
			if ok {
				*field = v
			}
			return ok
		},
	}
}

func anyText(string) bool { return true }

func text(name string, field *string, valid func(string) bool) Option {
	parse := func(v string) (string, bool) { return v, valid(v) }
	return bind(name, field, func(v string) string { return v }, parse, "Malformed value in "+name+" option.")
}

func script(name string, field *string, title string) Option {
	o := text(name, field, anyText)
	o.Script = title
	return o
}

func yesNo(name string, field *bool) Option {
	format := func(v bool) string {
		if v {
			return "yes"
		}
		return "no"
	}
	parse := func(v string) (bool, bool) {
		yes := strings.EqualFold(v, "yes")
		return yes, yes || strings.EqualFold(v, "no")
	}
	return bind(name, field, format, parse, "Please specify yes or no for the "+name+" option.")
}

func number[T ~int64](name string, field *T, least, most int64, errorText string) Option {
	parse := func(v string) (T, bool) {
		n, ok := num.ParseInt([]byte(v))
		return T(n), ok && n >= least && n <= most
	}
	format := func(v T) string { return strconv.FormatInt(int64(v), 10) }
	return bind(name, field, format, parse, errorText).with(numeric)
}

func period(name string, field *Millis) Option {
	return number(name, field, 1, math.MaxInt64, "negative or zero time parameter.").with(milliseconds)
}

func epoch(name string, field *int64) Option {
	return number(name, field, 0, math.MaxInt64-1, "Invalid epoch.")
}
