package console

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec/measure"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/console/findings"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/remote"
)

// This file has the endpoints that report the status of the session and its servers.

func (r *request) describeSession(struct{}) (any, error) {
	c, s := r.console, r.session
	return map[string]any{
		"user": s.User, "seed": s.gateway.Seed(), "db": c.Server.DB, "production": c.Production, "readOnly": c.ReadOnly,
		"unlockedSeconds": max(s.unlockedUntil.Load().Sub(c.Clock.Mono()), 0).Seconds(),
		"hasBackups":      c.Backups != nil,
		"polls":           measure.Polls,
	}, nil
}

type statusRequest struct {
	Node     string
	SkipInfo bool // the user has been denied INFO, and asking again would only fill ACL LOG
}

// nodeStatus is what the head of every page shows.
type nodeStatus struct {
	Version string      `json:"version"`
	Mode    string      `json:"mode"`
	Role    string      `json:"role"`
	Info    client.Info `json:"info"`
	NoInfo  string      `json:"noInfo"`  // why Info is empty
	Trouble string      `json:"trouble"` // the error that clients get now, such as LOADING or BUSY
	Touches bool        `json:"touches"` // looking at a key delays its eviction
}

// statusTimeout is short, so that a page soon says that its node hangs.
const statusTimeout = 4 * time.Second

func (r *request) status(in statusRequest) (any, error) {
	ctx, cancel := context.WithTimeout(r.ctx, statusTimeout)
	defer cancel()
	commands := [][]string{{"HELLO", "2"}}
	if !in.SkipInfo {
		commands = append(commands, []string{"INFO", "default", "sigrun"})
	}
	var s nodeStatus
	err := r.session.gateway.With(ctx, gateway.Target{Node: in.Node}, func(ctx context.Context, c *remote.Conn) error {
		s.Touches = remote.Unavailable(c.NoTouchErr)
		replies, err := c.Pipeline(ctx, commands...)
		if err == nil && remote.HasCode(replies[len(replies)-1].Err, "ERR syntax") {
			replies, err = c.Pipeline(ctx, commands[0], []string{"INFO"}) // before Redis 7, INFO takes one section
		}
		s.read(client.Reply{Elems: replies})
		if err != nil || in.SkipInfo || s.Trouble != "" { // without a leader, PING would close the connection
			return err
		}
		if _, err = c.Do(ctx, "PING"); !remote.Refused(err) {
			return err
		}
		if !remote.Unavailable(err) {
			s.Trouble = err.Error()
		}
		return nil
	})
	return s, err
}

// read takes the replies to HELLO and INFO.
func (s *nodeStatus) read(replies client.Reply) {
	hello, info := replies.At(0), replies.At(1)
	s.Mode, s.Role = hello.Field("mode").Text, hello.Field("role").Text
	s.Info = client.ParseInfo(info.Text)
	if len(s.Info) > 0 {
		s.Version = s.Info.Product()
	}
	if info.Err != nil {
		s.NoInfo = info.Err.Error()
	}
	s.Trouble = s.Info.GroupOutage()
}

func (r *request) findings(in gateway.Target) (any, error) {
	return findings.Examine(r.ctx, r.session.gateway, in.Node)
}

func (r *request) commandLog(in findings.LogQuery) (any, error) {
	return findings.GroupLog(r.ctx, r.session.gateway, in)
}

func (r *request) topology(struct{}) (any, error) { return r.session.findTopology(r.ctx) }

// confirmNodes lets the session sign in to nodes that have announced themselves.
func (r *request) confirmNodes(in struct{ Nodes []string }) (any, error) {
	for _, addr := range in.Nodes {
		r.session.gateway.Confirm(addr)
	}
	return struct{}{}, nil
}

// bundled are the commands of a support bundle. None of their replies has a key, a value or an argument.
var bundled = []string{
	"INFO everything", "CONFIG GET *", "CLIENT LIST", "MEMORY STATS", "MEMORY DOCTOR", "LATENCY LATEST",
	"LATENCY HISTOGRAM", "MODULE LIST", "CLUSTER NODES", "SENTINEL MASTERS", "HISTORY METRICS LAST 600",
	"HISTORY METRICS LAST 86400", "HISTORY COMMANDS LAST 86400", "HISTORY EVENTS",
}

// bundle sends a support bundle: a ZIP file with the reply to each command in bundled.
func (r *request) bundle(in gateway.Target) (any, error) {
	var commands [][]string
	for _, line := range bundled {
		commands = append(commands, strings.Fields(line))
	}
	replies, err := r.session.gateway.Run(r.ctx, gateway.Target{Node: in.Node}, commands...)
	if err != nil {
		return nil, err
	}
	r.beginAttachment()
	archive := zip.NewWriter(r.response)
	for i, command := range commands {
		text := pretty.Printer{Width: 1000}.Reply(command, replies[i])
		if command[0] == "CONFIG" && replies[i].Err == nil {
			text = withoutSecrets(replies[i])
		}
		name := strings.ToLower(strings.TrimSuffix(strings.Join(command, "-"), "-*")) + ".txt"
		file, err := archive.CreateHeader(&zip.FileHeader{
			Name: name, Method: zip.Deflate, Modified: r.console.Clock.Wall().Time(),
		})
		if err != nil {
			return streamed{}, err
		}
		_, _ = io.WriteString(file, text) // Close reports write errors
	}
	return streamed{}, archive.Close()
}

// withoutSecrets formats the reply to CONFIG GET. A setting that Sigrun does not know may be a secret too.
func withoutSecrets(settings client.Reply) string {
	var lines []string
	for i := 0; i < len(settings.Elems); i += 2 {
		name, value := settings.At(i).Text, config.Word(settings.At(i+1).Text)
		if id, known := config.Lookup(name); !known || id.Flags()&config.Sensitive != 0 {
			value = "(redacted)"
		}
		lines = append(lines, fmt.Sprintln(name, value))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}
