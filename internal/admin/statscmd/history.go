package statscmd

import (
	"math"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/history"
)

// HistoryHandlers returns the subcommands of HISTORY by full name.
func HistoryHandlers() map[string]command.Handler {
	return map[string]command.Handler{
		"history|commands": historyCommands,
		"history|events":   historyEvents,
		"history|help":     historyHelp,
		"history|metrics":  historyMetrics,
	}
}

// The default time windows of the HISTORY subcommands, in seconds.
const (
	metricsWindow  = 10
	commandsWindow = 10 * 60
	eventsWindow   = 24 * 60 * 60
)

// parseWindow reads [LAST seconds] [UNTIL unix-time], and stops at any other word.
func parseWindow(c *command.Ctx, a *command.Args, length int64) history.Window {
	end := exec.EngineOf(c).Clock.Wall().Unix()
	for {
		switch {
		case a.Option("last"):
			length = a.IntIn(1, math.MaxInt32, "ERR LAST is out of range")
		case a.Option("until"):
			end = a.IntIn(0, math.MaxInt64, "ERR UNTIL must be a Unix time in seconds")
		default:
			return history.Window{From: end - length, To: end}
		}
	}
}

// parseOnlyWindow reads [LAST seconds] [UNTIL unix-time], and rejects any other argument. length is the default for
// LAST.
func parseOnlyWindow(c *command.Ctx, length int64) (history.Window, error) {
	a := c.Args(2)
	window := parseWindow(c, &a, length)
	if a.More() {
		a.Fail(command.ErrSyntax)
	}
	return window, a.Err()
}

// parseFields reads the remaining arguments as [FIELDS name ...]. The default is all metrics.
func parseFields(a *command.Args) (metrics []history.Metric) {
	if !a.More() {
		for m := range history.Metrics {
			metrics = append(metrics, m)
		}
		return metrics
	}
	if !a.Option("fields") {
		a.Fail(command.ErrSyntax)
	}
	for a.More() {
		word := a.Next()
		isWord := func(name string) bool { return command.Is(word, name) }
		m := history.Metric(slices.IndexFunc(history.Names[:], isWord))
		if m < 0 || slices.Contains(metrics, m) {
			a.Fail(command.ReplyError("ERR unknown or repeated metric"))
		}
		metrics = append(metrics, m)
	}
	return metrics
}

// historyMetrics is HISTORY METRICS. It replies by column, so that a day of samples names each metric once.
func historyMetrics(c *command.Ctx) error {
	a := c.Args(2)
	window := parseWindow(c, &a, metricsWindow)
	metrics := parseFields(&a)
	if err := a.Err(); err != nil {
		return err
	}
	samples := exec.EngineOf(c).Stats.History.Samples(window)
	c.W.Map(1 + len(metrics))
	c.W.BulkString("time")
	c.W.Array(len(samples))
	for i := range samples {
		c.W.Int(samples[i].Time)
	}
	for _, m := range metrics {
		c.W.BulkString(history.Names[m])
		c.W.Array(len(samples))
		for i := range samples {
			replyMeasure(c.W, float64(samples[i].Values[m]))
		}
	}
	return nil
}

// replyMeasure replies with a rounded number, or with a null for NaN.
func replyMeasure(w *resp.Writer, v float64) {
	switch {
	case math.IsNaN(v):
		w.Null()
	case v >= 100:
		w.Double(math.Round(v))
	default:
		w.Double(round(v))
	}
}

func historyCommands(c *command.Ctx) error {
	window, err := parseOnlyWindow(c, commandsWindow)
	if err != nil {
		return err
	}
	e := exec.EngineOf(c)
	uses := e.Stats.History.Commands(window)
	c.W.Array(len(uses))
	for _, use := range uses {
		c.W.Map(5)
		textField(c.W, "command", e.Table.ByID(use.ID).Name)
		intField(c.W, "calls", use.Calls)
		intField(c.W, "usec", int64(use.Micros))
		c.W.BulkString("p99-usec")
		replyMeasure(c.W, use.P99)
		intField(c.W, "errors", use.Errors)
	}
	return nil
}

func historyEvents(c *command.Ctx) error {
	window, err := parseOnlyWindow(c, eventsWindow)
	if err != nil {
		return err
	}
	events := exec.EngineOf(c).Stats.History.Events.In(window)
	c.W.Array(len(events))
	for _, event := range events {
		c.W.Map(3)
		intField(c.W, "time", event.Time)
		textField(c.W, "event", string(event.Kind))
		textField(c.W, "detail", event.Detail)
	}
	return nil
}

func historyHelp(c *command.Ctx) error {
	c.Help(
		"METRICS [LAST <seconds>] [UNTIL <unix-time>] [FIELDS <name> ...]",
		"    Show rates, latency and memory: by the second for ten minutes, and by the minute for a day.",
		"COMMANDS [LAST <seconds>] [UNTIL <unix-time>]",
		"    List the commands that took the most time.",
		"EVENTS [LAST <seconds>] [UNTIL <unix-time>]",
		"    List saves, full syncs, flushes, and changes of role, settings and users.",
	)
	return nil
}
