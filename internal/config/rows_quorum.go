package config

import (
	"errors"
	"math"
	"slices"
	"strings"
)

// quorumRows are the settings of a quorum group. Valkey has none of them.
var quorumRows = []row{
	{id: QuorumLease, name: "quorum-lease", kind: boolKind{}, def: "yes", flags: Hidden | Local},
	{
		id: QuorumLocalPort, name: "quorum-local-port", kind: integer(0, math.MaxUint16), def: "0",
		flags: Hidden | Immutable,
	},
	{id: QuorumMembers, name: "quorum-members", kind: wordsKind{}, flags: Hidden | Local | MultiArg},
	{id: QuorumName, name: "quorum-name", kind: optional, def: "mymaster", flags: Hidden},
	{id: QuorumPort, name: "quorum-port", kind: integer(0, math.MaxUint16), def: "0", flags: Hidden | Local},
	{id: QuorumPriority, name: "quorum-priority", kind: integer(0, 100), def: "0", flags: Hidden | Local},
	{id: QuorumSecret, name: "quorum-secret", kind: secretsKind{}, flags: Hidden | Local | MultiArg | Sensitive},
	{id: QuorumSharded, name: "quorum-sharded", kind: boolKind{}, def: "no", flags: Hidden | Immutable},
	{id: QuorumTimeout, name: "quorum-timeout", kind: integer(300, 60_000), def: "1000", flags: Hidden | Local},
}

// wordsKind is a list of words: []string. The code that uses the setting validates them.
type wordsKind struct{ bindKind }

func (wordsKind) parse(in input) (stored, error) {
	words := slices.DeleteFunc(slices.Clone(in.words), func(word string) bool { return word == "" })
	return stored{str: strings.Join(words, " "), list: words}, nil
}

// minSecretLength is the minimum length of quorum-secret, in bytes. Anyone who can reach the quorum port can test
// guesses offline.
const minSecretLength = 32

const errSecrets = reason("expected one or two secrets of at least 32 random characters each, " +
	"such as 'openssl rand -hex 32' prints")

// secretsKind is up to two secrets: []string.
type secretsKind struct{ wordsKind }

func (k secretsKind) parse(in input) (stored, error) {
	v, _ := k.wordsKind.parse(in) // never fails
	secrets := v.list.([]string)
	if len(secrets) > 2 || slices.ContainsFunc(secrets, func(s string) bool { return len(s) < minSecretLength }) {
		return stored{}, errSecrets
	}
	return v, nil
}

// lines quotes any secret that would otherwise be parsed differently when the file is loaded.
func (secretsKind) lines(v, _ stored) []fileLine {
	secrets, _ := v.list.([]string)
	if len(secrets) == 0 {
		return nil
	}
	words := make([]string, len(secrets))
	for i, secret := range secrets {
		words[i] = Word(secret)
	}
	return []fileLine{{strings.Join(words, " "), true}}
}

// InGroup reports whether the server is a member of a quorum group, or about to become one.
func (s *Store) InGroup() bool { return s.Text(QuorumMembers) != "" }

// CheckGroup returns why the other settings do not go with quorum-members, or nil.
func (s *Store) CheckGroup() error {
	switch {
	case !s.InGroup() && s.Bool(QuorumSharded):
		return errors.New("quorum-sharded needs quorum-members")
	case !s.InGroup():
	case s.Bool(QuorumSharded) && !s.Bool(ClusterEnabled):
		return errors.New("quorum-sharded needs cluster-enabled yes")
	case s.Sentinel():
		return errors.New("quorum-members is not allowed in a Sentinel")
	case s.Primary() != (Primary{}):
		return errors.New("quorum-members is not allowed in a replica: a group elects its own leader")
	case s.Text(QuorumSecret) == "" && (!s.Bool(TLSCluster) || s.Text(TLSExpectedPeerName) == ""):
		// Without that name, any client's certificate would give full access to the group.
		return errors.New("quorum-members needs quorum-secret, or tls-cluster yes with tls-expected-peer-name: " +
			"give all members the same secret, such as 'openssl rand -hex 32' prints")
	}
	return nil
}
