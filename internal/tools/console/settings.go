package console

import (
	"context"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/gateway"
)

// setting is a row of the Settings screen. Of a setting that Sigrun does not know, the description has only the name.
type setting struct {
	reference.Setting
	Value     gateway.Bytes `json:"value"`   // masked for a secret, unless that is empty
	Differs   bool          `json:"differs"` // Value differs from Sigrun's default
	Secret    bool          `json:"secret"`
	Immutable bool          `json:"immutable"` // false on other servers, which decide for themselves
	Local     bool          `json:"local"`     // not shared within a quorum group
}

const masked = "********"

// looksSecret guesses which settings of other servers and their modules are secrets.
func looksSecret(name string) bool {
	name = strings.ToLower(name)
	has := func(word string) bool { return strings.Contains(name, word) }
	words := []string{"pass", "auth", "secret", "token", "credential"}
	return slices.ContainsFunc(words, has) || strings.HasSuffix(name, "key")
}

// settings returns all settings of a node, sorted by name.
func (r *request) settings(in gateway.Target) (any, error) {
	g := r.session.gateway
	values, err := readSettings(r.ctx, g, in.Node)
	if err != nil {
		return nil, err
	}
	_, isSigrun := values[config.QuorumSecret.Name()] // unlike INFO, this needs no further permission
	defaults := config.New(config.Options{Memory: func() int64 { return totalMemory(r.ctx, g, in.Node) }})
	all := []setting{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		s := setting{Value: gateway.Bytes(values[name]), Secret: looksSecret(name)}
		if id, known := config.Lookup(name); known {
			if _, listed := values[id.Name()]; listed && name != id.Name() {
				continue // an alias
			}
			s.describe(id, defaults.Text(id), isSigrun)
		}
		s.Name = name
		if s.Secret && s.Value != "" {
			s.Value = masked
		}
		all = append(all, s)
	}
	return map[string]any{"isSigrun": isSigrun, "settings": all}, nil
}

// totalMemory returns the bytes of memory on a node's machine, on which a default can depend, or 0 if that is unknown.
func totalMemory(ctx context.Context, g *gateway.Gateway, node string) int64 {
	reply, _ := g.Do(ctx, gateway.Target{Node: node}, "INFO", "memory")
	return client.ParseInfo(reply.Text).Int("total_system_memory")
}

// describe adds what Sigrun knows about a setting. defaultValue is spelled as CONFIG GET would return it.
func (s *setting) describe(id config.ID, defaultValue string, isSigrun bool) {
	s.Setting, _ = reference.LookupSetting(id.Name())
	s.Default = defaultValue
	s.Differs = string(s.Value) != defaultValue
	s.Secret = id.Flags()&config.Sensitive != 0
	s.Local = id.Flags()&config.Local != 0
	s.Immutable = isSigrun && id.Flags()&config.Immutable != 0
	s.NoEffect = isSigrun && s.NoEffect
}

// readSettings returns the values by name, including those of hidden settings, which no wildcard matches.
func readSettings(ctx context.Context, g *gateway.Gateway, node string) (map[string]string, error) {
	getHidden := []string{"CONFIG", "GET"}
	for _, id := range config.All() {
		if id.Flags()&config.Hidden != 0 {
			getHidden = append(getHidden, id.Name())
		}
	}
	replies, err := g.Run(ctx, gateway.Target{Node: node}, []string{"CONFIG", "GET", "*"}, getHidden)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, reply := range replies {
		for i := 0; i < len(reply.Elems); i += 2 {
			values[reply.At(i).Text] = reply.At(i + 1).Text
		}
	}
	return values, replies[0].Err // before Redis 7, the second command fails because it has several names
}
