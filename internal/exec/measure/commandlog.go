package measure

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/telemetry/stats"
)

// commandLog names one of the command logs and its settings.
type commandLog struct {
	kind              stats.LogKind
	threshold, maxLen config.ID
}

var (
	slowLog         = commandLog{stats.Slow, config.CommandLogExecutionSlowerThan, config.CommandLogSlowExecutionMaxLen}
	largeRequestLog = commandLog{
		stats.LargeRequest, config.CommandLogRequestLargerThan, config.CommandLogLargeRequestMaxLen,
	}
	largeReplyLog = commandLog{stats.LargeReply, config.CommandLogReplyLargerThan, config.CommandLogLargeReplyMaxLen}
)

// usualLogLength is the default number of entries. A longer log takes no more while memory is short.
const usualLogLength = 128

// logIfOver adds a command to l if amount, in microseconds or bytes, reaches its threshold.
func (r *Recorder) logIfOver(l *commandLog, c *command.Ctx, s *session.Session, amount int64) {
	if limit := r.config.Int(l.threshold); amount >= limit && limit >= 0 {
		r.log(l, c, s, amount)
	}
}

func (r *Recorder) log(l *commandLog, c *command.Ctx, s *session.Session, amount int64) {
	if c.Spec.Is(command.SkipCommandLog) || s.Conn == nil && !s.Is(session.Primary) {
		return
	}
	if l == &slowLog && isPoll(c, s) {
		return
	}
	if r.server.Limiter.Short() && r.server.CommandLog.Len(l.kind) > usualLogLength {
		return
	}
	e := stats.Entry{
		Time: r.tx.Now().Unix(), Value: amount, Args: c.Outcome.Secrets.Redact(c.Argv), Client: s.Addr(), Name: s.Name,
	}
	r.server.CommandLog.Add(l.kind, e, stats.LogLimits{
		Entries: int(r.config.Int(l.maxLen)),
		Args:    int(r.config.Int(config.SlowLogEntryMaxArgc)),
		Bytes:   int(r.config.Int(config.SlowLogEntryMaxStringLen)),
	})
}
