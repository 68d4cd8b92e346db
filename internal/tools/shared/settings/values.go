package settings

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// setting is one setting of one server.
type setting struct {
	value  string         // in Sigrun's spelling, so that equal values have equal text
	setter remote.Command // sets it on that server if a value is appended; nil if the server does not show it
}

func (s setting) shown() bool { return s.setter != nil }

// number returns the value as an integer, or 0.
func (s setting) number() int64 {
	n, _ := strconv.ParseInt(s.value, 10, 64)
	return n
}

func configSet(nameAndValue ...string) remote.Command {
	return append(remote.Command{"CONFIG", "SET"}, nameAndValue...)
}

// readSettings fills in s.settings. A setting that Sigrun knows and the server does not show gets Sigrun's default,
// which is how a server behaves that is too old for the setting.
func (s *Server) readSettings(ctx context.Context, conn *remote.Conn) error {
	questions := []remote.Command{{"FT.CONFIG", "GET", "*"}, {"CONFIG", "GET", "*"}}
	for _, name := range hiddenNames() {
		questions = append(questions, remote.Command{"CONFIG", "GET", name}) // Redis 6.2 takes only one name
	}
	replies, err := conn.Pipeline(ctx, questions...)
	if err != nil {
		return err
	}
	searchOptions, all := replies[0], replies[1]
	if len(all.Elems) == 0 {
		s.settingsErr = cmp.Or(all.Err, errors.New(conn.Addr+" shows no settings"))
		return nil
	}

	store := config.New(config.Options{})
	s.settings = map[string]setting{}
	for _, id := range config.All() {
		s.settings[id.Name()] = setting{value: store.Text(id)}
	}
	s.noteSearchOptions(store, searchOptions)
	for _, reply := range replies[1:] {
		for pair := range slices.Chunk(reply.Texts(), 2) {
			s.note(store, pair[0], pair[len(pair)-1], configSet(pair[0]))
		}
	}
	s.useEffectiveValues()
	return nil
}

// hiddenNames returns the names and aliases of the settings that CONFIG GET * omits on Sigrun or Valkey.
func hiddenNames() (names []string) {
	for _, id := range config.All() {
		if id.Flags()&config.Hidden != 0 {
			names = append(names, strings.Fields(id.Name()+" "+id.Alias())...)
		}
	}
	return names
}

// noteSearchOptions records the reply to FT.CONFIG GET. Before Redis 8, CONFIG GET does not show these settings.
func (s *Server) noteSearchOptions(store *config.Store, options client.Reply) {
	for _, module := range builtin.ConfigModules() {
		if module.Prefix != "search-" {
			continue
		}
		for _, option := range options.Elems {
			name := option.At(0).Text
			if id, known := module.Setting(name); known {
				value := module.Value(id, strings.Replace(option.At(1).Text, "unlimited", "-1", 1))
				s.note(store, id.Name(), value, remote.Command{"FT.CONFIG", "SET", name})
			}
		}
	}
}

// note records a setting under the name and in the spelling that Sigrun uses. It changes store, which is a scratch pad.
func (s *Server) note(store *config.Store, name, value string, setter remote.Command) {
	if id, known := config.Lookup(name); known {
		name = id.Name()
		if store.Assign(id, value) == nil {
			value = store.Text(id)
		}
	}
	if fraction, err := strconv.ParseFloat(value, 64); err == nil && strings.Contains(value, ".") {
		value = strconv.FormatFloat(fraction, 'f', -1, 64) // modules pad with zeros
	}
	s.settings[name] = setting{value, setter}
}
