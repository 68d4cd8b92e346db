package move

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/move/remote"
	"sigrun/internal/move/verify"
)

// survey is what a server says about itself. A reply holds an error if the server would not say.
type survey struct {
	info                                           remote.Info
	settings, users, modules, libraries, sentinels remote.Reply
	noPsync, noFailover, noReplicaOf, noConfig     error // why it forbids each; nil if it does not
}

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
		"MODULE LIST":                      &s.modules,
		"FUNCTION LIST":                    &s.libraries,
		"PUBSUB NUMSUB __sentinel__:hello": &s.sentinels,
	} {
		replies, err := c.Pipeline(ctx, strings.Fields(command))
		if err != nil {
			return nil, err
		}
		*reply = replies[0]
	}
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
	for _, product := range []string{"Redis", "Valkey", "Sigrun"} { // each also poses as those before it
		if version := s.info[strings.ToLower(product)+"_version"]; version != "" {
			sum.Version = product + " " + version
		}
	}
	return sum
}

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

// typeSample is how many keys the checks look at.
const typeSample = 1000

func sampleTypes(ctx context.Context, c *remote.Conn) (map[string]int, error) {
	types := map[string]int{}
	err := verify.Scan(ctx, c, typeSample, func(_ int, keys []string) error {
		kinds, err := c.All(ctx, remote.ForKeys("TYPE", keys)...)
		for _, kind := range kinds {
			types[kind.Text]++
		}
		return err
	})
	delete(types, "none")
	return types, err
}

// missingCommands returns the commands that a server has run, by its INFO, and that c lacks.
func missingCommands(ctx context.Context, used remote.Info, c *remote.Conn) (missing []string, err error) {
	names := []string{"ping"} // without a name, COMMAND INFO lists them all
	for field := range used {
		if name, ok := strings.CutPrefix(field, "cmdstat_"); ok {
			name, _, _ = strings.Cut(name, "|")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	known, err := c.Do(ctx, append(remote.Command{"COMMAND", "INFO"}, names...)...)
	if remote.Refused(err) {
		return nil, nil
	}
	for i, name := range names {
		if known.At(i).Nil && name != "hpexpiretime" && name != "pexpiretime" { // an earlier comparison ran these
			missing = append(missing, strings.ToUpper(name))
		}
	}
	return missing, err
}
