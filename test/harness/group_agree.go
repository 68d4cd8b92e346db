package harness

// Agree waits until the running members have applied all that the leader has, and reports whether they have the same
// digest. No client may be writing. Unlike Converge it allows for keys that expire meanwhile.
func (g *Group) Agree() bool {
	g.t.Helper()
	leader, followers := g.Leader(), g.Followers()
	for {
		offset, want := leader.Field("master_repl_offset"), leader.Digest()
		same := true
		for _, m := range followers {
			m.AwaitOffsetOf(leader.Node)
			same = same && m.Digest() == want
		}
		if same || leader.Field("master_repl_offset") == offset {
			return same
		}
	}
}
