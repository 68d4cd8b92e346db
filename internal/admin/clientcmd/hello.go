package clientcmd

import (
	"sigrun/internal/acl"
	"sigrun/internal/base/num"
	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
)

const (
	errNoPassword = command.ReplyError(
		"ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	errNotVersion = command.ReplyError("ERR Protocol version is not an integer or out of range")
	errNoProto    = command.ReplyError("NOPROTO unsupported protocol version")
	errHelloFirst = command.ReplyError(
		"NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
)

// AUTH [username] password

func auth(c *command.Ctx) error {
	for i := range c.Argv[1:] {
		c.Hide(i + 1)
	}
	if len(c.Argv) > 3 {
		return command.ErrSyntax
	}
	user, password := []byte(acl.DefaultName), c.Argv[len(c.Argv)-1]
	if len(c.Argv) == 3 {
		user = c.Argv[1]
	} else if exec.EngineOf(c).ACL.Default().NoPass() {
		return errNoPassword
	}
	if err := exec.Authenticate(c, user, password); err != nil {
		return err
	}
	c.W.OK()
	return nil
}

// HELLO [protover [AUTH username password] [SETNAME clientname]]

// helloArgs holds the parsed arguments of HELLO. Its slices point into the request.
type helloArgs struct {
	proto          int // RESP version; 0 keeps the current version
	user, password []byte
	name           []byte
	auth, setName  bool
}

func parseHello(c *command.Ctx) (h helloArgs, err error) {
	if len(c.Argv) == 1 {
		return h, nil
	}
	for i, word := range c.Argv { // hide credentials first, in case parsing fails
		if command.Is(word, "auth") {
			c.Hide(i + 1)
			c.Hide(i + 2)
		}
	}
	proto, ok := num.ParseInt(c.Argv[1])
	switch {
	case !ok:
		return h, errNotVersion
	case proto != 2 && proto != 3:
		return h, errNoProto
	}
	h.proto = int(proto)
	for i := 2; i < len(c.Argv); {
		switch left := len(c.Argv) - i; {
		case left > 2 && command.Is(c.Argv[i], "auth"):
			h.auth, h.user, h.password = true, c.Argv[i+1], c.Argv[i+2]
			i += 3
		case left > 1 && command.Is(c.Argv[i], "setname"):
			h.setName, h.name = true, c.Argv[i+1]
			if !printable(h.name) {
				return h, errBadName
			}
			i += 2
		default:
			return h, command.ReplyError("ERR Syntax error in HELLO option '" + string(c.Argv[i]) + "'")
		}
	}
	return h, nil
}

// hello applies the options of HELLO, and describes the server in the requested protocol version.
func hello(c *command.Ctx) error {
	h, err := parseHello(c)
	if err != nil {
		return err
	}
	s := exec.SessionOf(c)
	if h.auth {
		if err := exec.Authenticate(c, h.user, h.password); err != nil {
			return err
		}
	}
	if !s.LoggedIn() {
		return errHelloFirst
	}
	if h.setName {
		s.Name = string(h.name)
	}
	if h.proto != 0 {
		exec.SetProto(c, h.proto)
	}
	writeHello(c, s)
	return nil
}

func writeHello(c *command.Ctx, s *session.Session) {
	w := c.W
	zone := c.Config.String(config.AvailabilityZone)
	pairs := 7
	if zone != "" {
		pairs++
	}
	hasRole := !c.Config.Sentinel()
	if !hasRole {
		pairs--
	}
	w.Map(pairs)
	name, number := version.Server, version.Valkey
	if cfg := c.Config; cfg.Bool(config.ExtendedRedisCompatibility) {
		name, number = "redis", cfg.String(config.RedisVersion)
	}
	w.BulkString("server")
	w.BulkString(name)
	w.BulkString("version")
	w.BulkString(number)
	w.BulkString("proto")
	w.Int(int64(s.Proto()))
	w.BulkString("id")
	w.Int(int64(s.ID))
	w.BulkString("mode")
	w.BulkString(c.Config.Mode())
	if hasRole {
		w.BulkString("role")
		if exec.EngineOf(c).State.Any(state.Replica) {
			w.BulkString("replica")
		} else {
			w.BulkString("master")
		}
	}
	w.BulkString("modules")
	exec.EngineOf(c).Table.WriteModules(w)
	if zone != "" {
		w.BulkString("availability_zone")
		w.BulkString(zone)
	}
}
