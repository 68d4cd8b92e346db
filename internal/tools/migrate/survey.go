package migrate

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
)

// serverFacts holds the facts that the checks need about one server. A reply holds an error if the server refused the
// command.
type serverFacts struct {
	info      client.Info
	settings  client.Reply // CONFIG GET
	libraries client.Reply // FUNCTION LIST
	sentinels client.Reply // PUBSUB NUMSUB of the channel of Sentinel

	noPsync, noFailover, noReplicaOf, noConfig error // the refusal of each command; nil if allowed

	modules   []string
	outline   *definitions.Set // the search definitions, as far as it can be read without a snapshot
	hasSearch bool
}

// collectFacts asks a server all that the checks need to know. It changes nothing.
func collectFacts(ctx context.Context, c *remote.Conn) (*serverFacts, error) {
	info, err := c.Info(ctx, "everything")
	if err != nil {
		return nil, err
	}
	replies, err := c.Pipeline(ctx,
		remote.Command{"FUNCTION", "LIST"},
		remote.Command{"PUBSUB", "NUMSUB", "__sentinel__:hello"},
		remote.Command{"CONFIG", "GET", "*"},
		remote.Command{"CONFIG", "GET", "rdb-skip-modules", "value-compression", "quorum-name"}, // shown only by name
	)
	if err != nil {
		return nil, err
	}
	s := &serverFacts{info: info, libraries: replies[0], sentinels: replies[1], settings: replies[2]}
	s.settings.Elems = append(s.settings.Elems, replies[3].Elems...)
	if s.modules, err = listModules(ctx, c); err != nil {
		return nil, err
	}
	searchReader := definitions.Reader{Conn: c}
	if s.outline, err = searchReader.Read(ctx); err != nil {
		return nil, err
	}
	s.hasSearch = !c.Lacks(definitions.ListCommand)
	return s, s.probeCommands(ctx, c)
}

// probeCommands finds out which commands the server forbids, without running them. Each probe has a bad argument. A
// server that complains about that argument would run the command.
func (s *serverFacts) probeCommands(ctx context.Context, c *remote.Conn) error {
	for _, probe := range []struct {
		command    string
		complaints []string
		forbidden  *error
	}{
		{"PSYNC ? 0 FAILOVER", []string{"PSYNC FAILOVER", "wrong number"}, &s.noPsync},
		{"FAILOVER TIMEOUT 0", []string{"greater than 0"}, &s.noFailover},
		{"REPLICAOF localhost none", []string{"Invalid", "not an integer"}, &s.noReplicaOf},
		{"CONFIG SET " + fenceSetting + " none", []string{"integer", "Invalid argument"}, &s.noConfig},
	} {
		_, err := c.Do(ctx, strings.Fields(probe.command)...)
		if err != nil && !remote.Refused(err) {
			return err
		}
		// A server says LOADING only after the ACL check has passed.
		allowed := remote.Refused(err, probe.complaints...) || remote.Refused(err, "LOADING")
		if !allowed {
			*probe.forbidden = err
		}
	}
	return nil
}

func (s *serverFacts) setting(name string) string { return s.settings.Field(name).Text }

func (s *serverFacts) isSigrun() bool { return s.info.IsSigrun() }

// canFence reports whether we can stop all writes. Before Redis 7.0 that is not assured.
func (s *serverFacts) canFence() bool { return s.noConfig == nil && !s.beforeRedis7() }

func (s *serverFacts) beforeRedis7() bool {
	text, _, _ := strings.Cut(s.info["redis_version"], ".")
	major, _ := strconv.Atoi(text)
	return major < 7
}

// listModules returns the sorted names of the modules. It also asks INFO, because MODULE LIST is often forbidden.
// If neither answers, the only name is "".
func listModules(ctx context.Context, c *remote.Conn) (names []string, err error) {
	replies, err := c.Pipeline(ctx, remote.Command{"MODULE", "LIST"}, remote.Command{"INFO", "modules"})
	if err != nil {
		return nil, err
	}
	if replies[0].Err != nil && !strings.Contains(replies[1].Text, "# Modules") {
		return []string{""}, nil
	}
	for _, module := range replies[0].Elems {
		names = append(names, module.Field("name").Text)
	}
	for line := range strings.Lines(replies[1].Text) {
		if rest, found := strings.CutPrefix(line, "module:name="); found {
			name, _, _ := strings.Cut(rest, ",")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
