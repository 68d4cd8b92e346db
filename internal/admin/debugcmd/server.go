package debugcmd

import (
	"errors"
	"math"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/glob"
	"sigrun/internal/base/num"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/repl"
	"sigrun/internal/sys/logs"
)

const segfault = "crashed by signal: 11, si_code: 1"

// crash returns a subcommand that ends the process with a crash report.
func crash(headline string) func(*debugger, *command.Ctx) error {
	return func(d *debugger, _ *command.Ctx) error {
		d.Crash(headline, headline == segfault)
		return command.ReplyError("ERR the server is still running")
	}
}

// DEBUG CHANGE-REPL-ID

func changeReplID(d *debugger, c *command.Ctx) error {
	d.Logf(logs.Notice, "Changing replication IDs after receiving change-repl-id")
	d.Replication(c, (*repl.Node).Abandon)
	c.W.OK()
	return nil
}

// DEBUG CONFIG-REWRITE-FORCE-ALL

func rewriteAll(_ *debugger, c *command.Ctx) error {
	if err := c.Config.RewriteAll(); err != nil {
		var system *config.RewriteError
		if errors.As(err, &system) {
			err = system.Err
		}
		return command.ReplyError("ERR CONFIG-REWRITE-FORCE-ALL failed: " + err.Error())
	}
	c.W.OK()
	return nil
}

// DEBUG ERROR text

// replyWith sends its argument as an error reply, with each CR and LF replaced by a space. The command does not count
// as failed.
func replyWith(_ *debugger, c *command.Ctx) error {
	text := slices.Clone(c.Arg(2))
	for i, b := range text {
		if b == '\r' || b == '\n' {
			text[i] = ' '
		}
	}
	c.W.Error(string(text))
	return nil
}

// DEBUG LOG message

func writeLog(d *debugger, c *command.Ctx) error {
	message := c.Arg(2)
	for i, b := range message {
		if b == 0 {
			message = message[:i]
			break
		}
	}
	d.Logf(logs.Warning, "DEBUG LOG: %s", message)
	c.W.OK()
	return nil
}

// isOn reports whether b begins with a nonzero integer.
func isOn(b []byte) bool { return leadingInt(b) != 0 }

// leadingInt is the number that b begins with, as C's atoi reads it; 0 if there is
// none.
func leadingInt(b []byte) int64 {
	end := 0
	for end < len(b) && (b[end] >= '0' && b[end] <= '9' || end == 0 && b[end] == '-') {
		end++
	}
	n, _ := num.ParseInt(b[:end])
	return n
}

// DEBUG AOF-FLUSH-SLEEP microseconds

func flushSleep(d *debugger, c *command.Ctx) error {
	d.FlushSleep(time.Duration(min(leadingInt(c.Arg(2)), math.MaxInt32)) * time.Microsecond)
	c.W.OK()
	return nil
}

// DEBUG PAUSE-CRON 0 | 1

func pauseCron(_ *debugger, c *command.Ctx) error {
	exec.EngineOf(c).Host.Knobs.NoCron.Store(isOn(c.Arg(2)))
	c.W.OK()
	return nil
}

// DEBUG SET-ACTIVE-EXPIRE 0 | 1

func setActiveExpire(_ *debugger, c *command.Ctx) error {
	exec.EngineOf(c).Host.Knobs.NoActiveExpire.Store(!isOn(c.Arg(2)))
	c.W.OK()
	return nil
}

// DEBUG SET-DISABLE-DENY-SCRIPTS 0 | 1

func setTrialScripts(_ *debugger, c *command.Ctx) error {
	exec.EngineOf(c).Host.Knobs.TrialScripts.Store(isOn(c.Arg(2)))
	c.W.OK()
	return nil
}

// DEBUG SET-SKIP-CHECKSUM-VALIDATION 0 | 1

func setSkipChecksum(_ *debugger, c *command.Ctx) error {
	exec.EngineOf(c).Host.Knobs.NoChecksum.Store(isOn(c.Arg(2)))
	c.W.OK()
	return nil
}

// DEBUG SLOTMIGRATION PREVENT-PAUSE | PREVENT-FAILOVER 0 | 1

func holdSlotMigration(_ *debugger, c *command.Ctx) error {
	knobs := &exec.EngineOf(c).Host.Knobs
	switch {
	case command.Is(c.Arg(2), "prevent-pause"):
		knobs.NoSlotPause.Store(isOn(c.Arg(3)))
	case command.Is(c.Arg(2), "prevent-failover"):
		knobs.NoSlotFailover.Store(isOn(c.Arg(3)))
	default:
		return c.ErrUsage()
	}
	c.W.OK()
	return nil
}

// DEBUG SLEEP seconds

// sleep blocks the whole server, because DEBUG runs with all partitions locked.
func sleep(_ *debugger, c *command.Ctx) error {
	seconds, ok := num.ParseFloat(c.Arg(2))
	if ok && seconds > 0 {
		clock.Sleep(time.Duration(min(seconds*float64(time.Second), math.MaxInt64/2)))
	}
	c.W.OK()
	return nil
}

// DEBUG REPLYBUFFER PEAK-RESET-TIME time | RESIZING 0 | 1

// replyBuffer only validates its arguments. Sigrun's connections lack the buffers that it tunes in Valkey.
func replyBuffer(_ *debugger, c *command.Ctx) error {
	a := c.Args(2)
	switch {
	case a.Flag("peak-reset-time"):
		if !a.Flag("never") && !a.Flag("reset") {
			a.Int()
		}
		if err := a.Err(); err != nil {
			return err
		}
	case a.Flag("resizing"):
	default:
		return c.ErrUsage()
	}
	c.W.OK()
	return nil
}

// The number of matches that DEBUG STRINGMATCH-TEST tries, and the length limit of their inputs in bytes.
const (
	matchRounds = 100_000
	matchLength = 32
)

// DEBUG STRINGMATCH-TEST

func matchTest(_ *debugger, c *command.Ctx) error {
	random := rng.NewRandom()
	letters := []byte("ab*?[]^-\\c")
	line := func() []byte {
		b := make([]byte, random.Uint64n(matchLength))
		for i := range b {
			b[i] = letters[random.Uint64n(uint64(len(letters)))]
		}
		return b
	}
	for range matchRounds {
		glob.Match(line(), line())
	}
	c.W.SimpleString("Apparently the server did not crash: test passed")
	return nil
}

// DEBUG REPLICATE command [argument ...]

func replicate(_ *debugger, c *command.Ctx) error {
	if c.Config.Bool(config.AppendOnly) {
		return command.ReplyError("ERR DEBUG REPLICATE would write the command to the append-only file too")
	}
	c.Effect(c.Argv[2:]...)
	c.Tx.AddChanges(1)
	c.W.OK()
	return nil
}
