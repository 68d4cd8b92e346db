package quorum

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestUserLimitsSpanTheMembers checks that a user's connections through all members share one account.
func TestUserLimitsSpanTheMembers(t *testing.T) {
	const maxClients = 12
	g := startThree(t, "maxclients 12")
	leader, followers := g.Leader(), g.Followers()
	leader.Expect("+OK", "ACL", "SETUSER", "shop", "on", ">pw", "+@all", "~*")
	followers[0].Public.Expect("+OK", "CONFIG", "SET", "user-maxclients", "shop 3", "user-max-bulk-len", "shop 100")
	var clients []*testkit.Client
	for _, m := range g.Members {
		clients = append(clients, logIn(m.Public, "shop", "pw"))
		m.AwaitReply("CONFIG GET user-maxclients", "shop 3")
	}
	for i, m := range g.Members {
		if r := m.Public.Dial().Do("AUTH", "shop", "pw"); !strings.Contains(r.Text, "user-maxclients") {
			t.Errorf("a fourth login gives %v, want the limit's error", r)
		}
		if r := clients[i].Do("SET", "k", strings.Repeat("x", 100_000)); !strings.Contains(r.Text, "max-bulk-len") {
			t.Errorf("a large value gives %v, want the limit's error", r)
		}
	}
	leader.AwaitReply("INFO users", "name=shop,connections=3,total_connections=3,rejected_connections=3,commands=3,")

	// A flood that never logs in fills neither the follower nor the leader.
	for range maxClients + 4 {
		followers[0].Public.Dial().MustDo("HELLO", "2")
	}
	followers[0].Public.Dial().MustDo("SET", "k", "v")

	leader.Expect("+OK", "CONFIG", "SET", "user-max-commands-per-second", "shop 1")
	clients[0].MustDo("EVAL", "for i = 1, 5000 do redis.call('get', 'k') end", "0")
	for _, c := range clients {
		c.Send("GET", "k")
	}
	leader.AwaitField("sigrun_parked_clients", "3")
	leader.Expect("+OK", "CONFIG", "SET", "user-max-commands-per-second", "shop 0")
	for _, c := range clients {
		if r, err := c.Receive(); err != nil || r.Text != "v" {
			t.Errorf("a slowed GET gives %v and %v, want its value", r, err)
		}
	}
}

func TestLocalPortHasRoomOnAFullServer(t *testing.T) {
	leader := startThree(t, "maxclients 8").Leader()
	for n := 0; !leader.Public.Dial().Do("PING").IsError(); n++ {
		if n > 8 {
			t.Fatal("got more than maxclients connections, want a refusal")
		}
	}
	leader.Dial().MustDo("CLIENT", "KILL", "TYPE", "normal")
}
