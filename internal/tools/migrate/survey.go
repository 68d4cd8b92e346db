package migrate

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
)

// survey is what a server says about itself. A reply holds an error if the server would not say.
type survey struct {
	info                                       remote.Info
	settings, users, libraries, sentinels      remote.Reply
	noPsync, noFailover, noReplicaOf, noConfig error // why it forbids each; nil if it does not

	modules   []string
	search    *definitions.Set // without a snapshot
	hasSearch bool
}

// moduleSettings change what the commands of modules mean. Not all servers show them.
const moduleSettings = `search-default-dialect search-default-scorer search-min-prefix search-min-stem-len
	ts-compaction-policy ts-duplicate-policy ts-retention-policy`

func takeSurvey(ctx context.Context, c *remote.Conn) (*survey, error) {
	info, err := c.Info(ctx, "all")
	if err != nil {
		return nil, err
	}
	own, err := c.Info(ctx, "sigrun")
	if err != nil && !remote.Refused(err) {
		return nil, err
	}
	maps.Copy(info, own)
	s := &survey{info: info}
	for command, reply := range map[string]*remote.Reply{
		"CONFIG GET *":                     &s.settings,
		"ACL LIST":                         &s.users,
		"FUNCTION LIST":                    &s.libraries,
		"PUBSUB NUMSUB __sentinel__:hello": &s.sentinels,
	} {
		replies, err := c.Pipeline(ctx, strings.Fields(command))
		if err != nil {
			return nil, err
		}
		*reply = replies[0]
	}
	// Sigrun shows its own settings only when it is asked for them by name.
	named, err := c.Pipeline(ctx, strings.Fields("CONFIG GET rdb-skip-modules "+moduleSettings))
	if err != nil {
		return nil, err
	}
	s.settings.Elems = append(s.settings.Elems, named[0].Elems...)
	if s.modules, err = listModules(ctx, c); err != nil {
		return nil, err
	}
	if s.search, err = (&definitions.Reader{Conn: c}).Read(ctx); err != nil {
		return nil, err
	}
	s.hasSearch = !c.Lacks(definitions.ListCommand)
	// Each probe has a bad argument. A server that complains about it would run the command.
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
		switch _, err := c.Do(ctx, strings.Fields(probe.command)...); {
		case err != nil && !remote.Refused(err):
			return nil, err
		case !remote.Refused(err, probe.complaints...) && !remote.Refused(err, "LOADING"): // which comes after the ACL check
			*probe.forbidden = err
		}
	}
	return s, nil
}

func (s *survey) setting(name string) string { return s.settings.Field(name).Text }

func (s *survey) summary(addr string) Summary {
	sum := Summary{Address: addr, Keys: s.info.Keys(), Memory: s.info.Int("used_memory"), Libraries: len(s.libraries.Elems)}
	sum.Search = len(s.search.Objects)
	for _, product := range []string{"Redis", "Valkey", "Sigrun"} { // each also poses as those before it
		if version := s.info[strings.ToLower(product)+"_version"]; version != "" {
			sum.Version = product + " " + version
		}
	}
	return sum
}

func (s *survey) isSigrun() bool { return s.info["sigrun_version"] != "" }

// canFence reports whether we can stop all writes. Before Redis 7.0 that is not assured.
func (s *survey) canFence() bool { return s.noConfig == nil && !s.beforeRedis7() }

func (s *survey) beforeRedis7() bool {
	text, _, _ := strings.Cut(s.info["redis_version"], ".")
	major, _ := strconv.Atoi(text)
	return major < 7
}

// rules returns the ACL rules by user, without those that only some versions list.
func (s *survey) rules() map[string]string {
	rules := map[string]string{}
	for _, line := range s.users.Texts() {
		if words := strings.Fields(line); len(words) > 2 {
			kept := slices.DeleteFunc(words[2:], func(w string) bool { return w == "sanitize-payload" || w == "alldbs" || w == "resetchannels" })
			slices.Sort(kept)
			rules[words[1]] = strings.Join(kept, " ")
		}
	}
	return rules
}

// listModules also asks INFO, because MODULE LIST is often forbidden.
func listModules(ctx context.Context, c *remote.Conn) (names []string, err error) {
	replies, err := c.Pipeline(ctx, remote.Command{"MODULE", "LIST"}, remote.Command{"INFO", "modules"})
	if err != nil {
		return nil, err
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
