package module

import "sigrun/internal/command"

// ForValkey reports whether a command follows Valkey's module where that conflicts with the one of Redis. Replicas
// do not learn of it. So a command that changes something else because of it must propagate that as other commands.
func ForValkey(c *command.Ctx) bool { return c.Caller != nil && c.Caller.WantsValkeyReplies() }

// InRESP2ForValkey returns run in the form that Valkey's modules would give it. Those do not use the maps and sets of
// RESP3, so a client that wants their replies gets the shapes of RESP2 in either protocol. Only null keeps the spelling
// of RESP3. run must not call Writer.View.
func InRESP2ForValkey(run command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		w := c.W
		if !w.Proto3 || !ForValkey(c) {
			return run(c)
		}
		mark := w.Mark()
		w.Proto3 = false
		defer func() { w.Proto3 = true }()
		if err := run(c); err != nil {
			return err
		}
		w.UpgradeNulls(mark)
		return nil
	}
}
