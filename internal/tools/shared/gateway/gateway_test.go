package gateway

import (
	"encoding/json"
	"errors"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

func TestEveryByteSurvivesJSON(t *testing.T) {
	var all []byte
	for b := range 256 {
		all = append(all, byte(b))
	}
	sent := Bytes(string(all) + "é")
	text, err := json.Marshal(sent)
	testkit.NoError(t, err)
	var got Bytes
	testkit.NoError(t, json.Unmarshal(text, &got))
	if got != sent {
		t.Errorf("got %q, want %q", got, sent)
	}
	for _, text := range []string{`["\u0100"]`, `[]`, `null`, `[1]`} {
		if json.Unmarshal([]byte(text), new(Command)) == nil {
			t.Errorf("%s is taken for a command", text)
		}
	}
}

func TestWhichNodesMayBeDialled(t *testing.T) {
	const seed, proposed, allowed, unknown = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"
	g := New(client.Endpoint{Addr: seed, Password: "secret"}, clock.Real)
	g.Propose(proposed)
	g.Allow(allowed)
	g.Propose(allowed) // must not revoke the earlier Allow
	g.Confirm(unknown)
	for node, want := range map[string]error{"": nil, allowed: nil, proposed: ErrUnconfirmed, unknown: ErrUnknownNode} {
		if _, err := g.find(t.Context(), node); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", node, err, want)
		}
	}

	g.Alias(proposed)
	if p, err := g.find(t.Context(), proposed); err != nil || p.endpoint.Addr != seed {
		t.Errorf("an alias must lead to the seed: got %v", err)
	}
}
