package harness

import "sigrun/internal/testkit"

// Info returns the given sections of INFO. Without any, it returns all that have plain fields.
func (n *Node) Info(sections ...string) testkit.Info {
	n.t.Helper()
	if len(sections) == 0 {
		sections = []string{"default", "sigrun"}
	}
	return testkit.ParseInfo(n.Do(append([]string{"INFO"}, sections...)...).Text)
}

// Field returns a field of INFO, or "" if there is none.
func (n *Node) Field(name string) string {
	n.t.Helper()
	return n.Info()[name]
}

// Number returns a field of INFO that must hold an integer.
func (n *Node) Number(name string) int {
	n.t.Helper()
	return n.Info().Int(n.t, name)
}

// ExpectNumber checks an integer field of INFO.
func (n *Node) ExpectNumber(name string, want int) {
	n.t.Helper()
	if got := n.Number(name); got != want {
		n.t.Fatalf("%s on port %s is %d, want %d", name, n.Port, got, want)
	}
}

// AwaitField waits until a field of INFO has the value want.
func (n *Node) AwaitField(name, want string) {
	n.t.Helper()
	n.Await(name+":"+want, func() bool { return n.Field(name) == want })
}

// ExpectPause checks paused_reason and paused_actions, as in "client_pause write", and that the milliseconds left are
// between least and most.
func (n *Node) ExpectPause(want string, least, most int64) {
	n.t.Helper()
	info := n.Info("clients")
	got := info["paused_reason"] + " " + info["paused_actions"]
	millis := int64(info.Int(n.t, "paused_timeout_milliseconds"))
	if got != want || millis < least || millis > most {
		n.t.Errorf("%s: the pause is %q for %d ms, want %q for %d to %d ms", n.Addr, got, millis, want, least, most)
	}
}

// AwaitSaves waits until no save or rewrite is running or scheduled.
func (n *Node) AwaitSaves() {
	n.t.Helper()
	n.Await("the end of all saves", func() bool {
		info := n.Info("persistence")
		rewrites := info["aof_rewrite_scheduled"] != "0" || info["aof_rewrite_in_progress"] != "0"
		return info["rdb_bgsave_in_progress"] == "0" && !rewrites
	})
}
