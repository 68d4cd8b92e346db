package sigrun

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Options configure a server. The zero value gives an in-memory server without a
// socket.
type Options struct {
	// Addr is the TCP address to listen on. "127.0.0.1:0" picks a free port. If it is
	// empty, the server does not listen on TCP.
	Addr string
	// UnixSocket is the path of a Unix socket to listen on, or empty for none.
	UnixSocket string
	// Dir is the directory for the data files. It must exist. If Dir is empty, files are
	// kept in memory and are lost when the server stops.
	Dir string
	// Settings holds config file settings by name, such as "maxmemory": "100mb". Unlike
	// the sigrun program, an embedded server has no port and no save points by default.
	Settings map[string]string
	// Clock is the server's source of time. If it is nil, the server uses real time, or
	// the fake time of the [testing/synctest] bubble in which it starts.
	Clock *Clock
	// Logger receives the server's log. If it is nil, nothing is logged.
	Logger *slog.Logger
}

// Clock is a manual clock for tests. It moves only when you call [Clock.Advance].
type Clock struct{ manual *clock.Manual }

// NewClock returns a clock set to now.
func NewClock(now time.Time) *Clock { return &Clock{clock.NewManual(clock.UnixMicro(now.UnixMicro()))} }

// Advance moves the clock by d, for example to make keys expire. A negative d moves it
// backwards, as can happen to a real clock.
func (c *Clock) Advance(d time.Duration) {
	if d >= 0 {
		c.manual.Advance(d)
		return
	}
	// The server reads the wall clock again only after a millisecond has passed, so the last step goes forward.
	c.manual.Advance(d - time.Millisecond)
	c.manual.Advance(time.Millisecond)
}

// Now returns the clock's current time.
func (c *Clock) Now() time.Time { return c.manual.Wall().Time() }

// forServer turns the options into those of the server itself.
func (o *Options) forServer() (so server.Options, err error) {
	inBubble := clock.DetectBubble()
	so.FS = vfs.FS(vfs.NewMem())
	dir := "/"
	if o.Dir != "" {
		so.FS = vfs.OS("")
		if dir, err = filepath.Abs(o.Dir); err != nil {
			return so, err
		}
		if dir, err = config.Files(so.FS).ResolveDir(dir); err != nil {
			return so, fmt.Errorf("Options.Dir: %w", err)
		}
	}
	so.Config = config.New(config.Options{
		FS: config.Files(so.FS), WorkDir: dir, Version: version.Valkey, Memory: server.Memory,
	})
	if err := o.applySettings(so.Config); err != nil {
		return so, err
	}
	if inBubble && o.needsSockets(so.Config) {
		return so, errSocketInBubble
	}
	if inBubble && so.Config.String(config.TierDir) != "" { // its reads wait in the kernel
		return so, errors.New("a server in a synctest bubble cannot use tier-dir")
	}
	if o.Clock != nil {
		so.Clock = o.Clock.manual
	}
	if o.Addr == "" && o.UnixSocket == "" && so.Config.Int(config.Port) == 0 || o.Clock != nil {
		// Nothing for event loops to do; or a clock that they can't be paced by.
		so.Driver = netio.DriverNet
	}
	if o.Logger != nil {
		so.Logf = logTo(o.Logger)
	}
	return so, nil
}

var errSocketInBubble = errors.New("a server in a synctest bubble cannot use sockets; connect with Server.Dial")

// needsSockets reports whether the server would listen on a socket, or connect to other servers.
func (o *Options) needsSockets(cfg *config.Store) bool {
	hasPort := cfg.Int(config.Port) != 0 || cfg.Int(config.TLSPort) != 0 || cfg.Int(config.MetricsPort) != 0
	hasPath := o.UnixSocket != "" || cfg.String(config.UnixSocket) != ""
	hasPeers := cfg.Bool(config.ClusterEnabled) || cfg.InGroup() || cfg.Text(config.ReplicaOf) != ""
	return o.Addr != "" || hasPort || hasPath || hasPeers
}

// applySettings sets what o wants, first what is the default of a server inside
// another program.
func (o *Options) applySettings(cfg *config.Store) error {
	defaults := map[config.ID]string{config.Port: "0", config.Save: ""}
	if clock.InBubble() {
		defaults[config.Hz] = "1" // each round of periodic work costs a sleeping test real time
	}
	for id, text := range defaults {
		if err := cfg.Assign(id, text); err != nil {
			panic("BUG: " + id.Name() + " " + text + ": " + err.Error())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.Settings)) {
		id, known := config.Lookup(name)
		if !known {
			return fmt.Errorf("there is no setting %q", name)
		}
		if err := cfg.Assign(id, o.Settings[name]); err != nil {
			return fmt.Errorf("setting %q: %w", name, err)
		}
	}
	return nil
}

// slogLevels are what the levels of the server's log become.
var slogLevels = map[logs.Level]slog.Level{
	logs.Debug: slog.LevelDebug - 4, logs.Verbose: slog.LevelDebug, logs.Notice: slog.LevelInfo,
	logs.Warning: slog.LevelWarn,
}

// logTo writes log lines to l.
func logTo(l *slog.Logger) func(level logs.Level, format string, args ...any) {
	return func(level logs.Level, format string, args ...any) {
		if to := slogLevels[level]; l.Enabled(context.Background(), to) {
			l.Log(context.Background(), to, fmt.Sprintf(format, args...))
		}
	}
}
