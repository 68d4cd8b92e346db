package sandbox

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

const (
	databases = 3
	startTime = 1_700_000_000_000 // in Unix milliseconds
)

// server is a minimal command runner: a keyspace and a command table. Its command lines begin with a database number,
// as in "0 GET k".
type server struct {
	t          *testing.T
	table      *command.Table
	config     *config.Store
	settings   *command.Settings
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
	events     int
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTable(t *testing.T) *command.Table {
	escaped := func(*command.Ctx) error { return command.ReplyError("ERR the real handler ran") }
	handlers := map[string]command.Handler{
		"publish": escaped, "spublish": escaped, "migrate": escaped, "save": escaped, "function|flush": escaped,
		"ping": func(c *command.Ctx) error {
			c.W.SimpleString("PONG")
			return nil
		},
		"dbsize": sizeModel, "flushdb": flushModel, "flushall": flushModel, "swapdb": swapModel,
	}
	maps.Copy(handlers, stringcmd.Handlers())
	maps.Copy(handlers, listcmd.Handlers())
	maps.Copy(handlers, keycmd.Handlers())
	table, err := command.NewTable(catalog.Specs(), handlers)
	must(t, err)
	return table
}

// The real handlers of DBSIZE, FLUSHDB, FLUSHALL and SWAPDB need a whole server, so models stand in for them.

func sizeModel(c *command.Ctx) error {
	c.W.Int(int64(c.Tx.Database().Len()))
	return nil
}

func flushModel(c *command.Ctx) error {
	for db := range databases {
		if c.Spec.Name == "flushall" || db == c.Tx.DB() {
			c.Tx.Global().Flush(db, false)
		}
	}
	c.W.OK()
	return nil
}

func swapModel(c *command.Ctx) error {
	c.Tx.Global().Swap(int(c.Arg(1)[0]-'0'), int(c.Arg(2)[0]-'0'))
	c.W.OK()
	return nil
}

// newServer returns a server that has run the lines.
func newServer(t *testing.T, table *command.Table, lines ...string) *server {
	ks, err := keyspace.New(keyspace.Options{Databases: databases, Partitions: 2})
	must(t, err)
	t.Cleanup(func() { must(t, ks.Close()) })

	s := &server{t: t, table: table, config: config.New(config.Options{}), workerLock: ks.NewWorkerLock()}
	s.settings = &command.Settings{MaxBulk: 1 << 20, Limits: s.config.Limits(), Events: s}
	s.tx = ks.NewTxn(s.workerLock, nil)
	s.tx.SetNow(startTime)
	for _, line := range lines {
		if reply := s.do(nil, line); reply[0] == '-' {
			t.Fatalf("%s: %s", line, reply)
		}
	}
	return s
}

// KeyEvent implements command.Events.
func (s *server) KeyEvent(command.EventClass, string, []byte, int) { s.events++ }

// FieldEvent implements command.Events.
func (s *server) FieldEvent(string, []byte, [][]byte, int) { s.events++ }

// Wants implements command.Events.
func (s *server) Wants(command.EventClass) bool { return true }

// WantsFields implements command.Events.
func (s *server) WantsFields() bool { return true }

func (s *server) newSandbox() *Sandbox {
	box, err := New(s.tx, s.config)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, box.Close()) })
	return box
}

// do runs a line in box, or on the real data if box is nil. The reply has blanks for its line ends.
func (s *server) do(box *Sandbox, line string) string {
	argv := bytes.Fields([]byte(line))[1:]
	spec := s.table.Lookup(argv[0])
	if len(spec.Sub) > 0 {
		spec = spec.LookupSub(argv[1])
	}
	c := &command.Ctx{Tx: s.tx, W: &resp.Writer{}, Settings: s.settings}
	c.Begin(spec, argv)
	positions, _ := spec.AppendKeys(argv, nil) // AppendKeys fails for commands without keys
	for _, pos := range positions {
		c.Keys = append(c.Keys, keyspace.KeyOf(argv[pos.Index]))
	}

	s.workerLock.Lock()
	defer s.workerLock.Unlock()
	s.tx.LockAll()
	defer s.tx.Unlock()
	db := int(line[0] - '0')
	s.tx.Select(db)
	if box != nil {
		box.Run(c)
	} else if err := spec.Run(c); err != nil {
		c.W.Error(err.Error())
	}

	if c.Tx != s.tx || c.Settings != s.settings || s.tx.DB() != db {
		s.t.Errorf("%s does not restore its context", line)
	}
	return strings.Join(strings.Fields(string(c.W.Buf)), " ")
}

func (s *server) expect(box *Sandbox, line, want string) {
	s.t.Helper()
	if got := s.do(box, line); got != want {
		s.t.Errorf("%.60s: got %q, want %q", line, got, want)
	}
}

// contents describes the keys a, b and c in all databases.
func (s *server) contents(box *Sandbox) (text string) {
	for db := range databases {
		for _, question := range []string{
			"DBSIZE", "MGET a b c", "PTTL a", "PTTL b", "PTTL c", "LRANGE a 0 -1", "LRANGE b 0 -1", "LRANGE c 0 -1",
		} {
			line := fmt.Sprint(db, " ", question)
			text += line + ": " + s.do(box, line) + "\n"
		}
	}
	return text
}

// randomLine returns a command that reads, changes or moves the keys a, b and c.
func randomLine(src *rng.Source) string {
	pick := func(from ...string) string { return from[src.Uint64n(uint64(len(from)))] }
	words := strings.Fields("<db> " + pick(
		"GET <key>", "SET <key> 5", "INCR <key>", "APPEND <key> x", "DEL <key>", "PEXPIRE <key> 700", "PTTL <key>",
		"RPUSH <key> a", "LPOP <key>", "SORT <key> BY nosort GET *", "RENAME <key> <key>", "MOVE <key> <db>",
		"COPY <key> <key> DB <db>", "DBSIZE", "KEYS <key>", "SWAPDB <db> <db>", pick("FLUSHDB", "FLUSHALL ASYNC"),
	))
	for i, word := range words {
		switch word {
		case "<db>":
			words[i] = pick("0", "1", "2")
		case "<key>":
			words[i] = pick("a", "b", "c")
		}
	}
	return strings.Join(words, " ")
}

// The model of a sandbox is a second server with the same data, as a fork would be.
func TestActsLikeAFork(t *testing.T) {
	table := newTable(t)
	data := []string{
		"0 SET a 1", "0 SET b text PX 9000", "0 RPUSH c a b",
		"1 SET a other", "1 RPUSH b c a",
		"2 SET c 7",
	}
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			live, fork := newServer(t, table, data...), newServer(t, table, data...)
			before := live.contents(nil)
			live.events = 0
			box, src := live.newSandbox(), rng.New(seed)
			for range 15 {
				line := randomLine(src)
				t.Log(line)
				live.expect(box, line, fork.do(nil, line))
			}

			if live.events != 0 {
				t.Error("the sandbox sent keyspace events")
			}
			if got, want := live.contents(box), fork.contents(nil); got != want {
				t.Errorf("the sandbox holds\n%swant\n%s", got, want)
			}
			if after := live.contents(nil); after != before {
				t.Errorf("the real data changed from\n%sto\n%s", before, after)
			}
		})
	}
}

func TestCopiesAKeyAtItsFirstUse(t *testing.T) {
	s := newServer(t, newTable(t), "0 MSET used old unused old", "0 SET brief x PX 100")
	box := s.newSandbox()
	s.expect(box, "0 MGET used absent brief", "*3 $3 old $-1 $1 x")

	s.expect(nil, "0 MSET used new unused new absent new", "+OK")
	s.expect(box, "0 MGET used unused absent", "*3 $3 old $3 new $-1")

	s.tx.SetNow(startTime + 60)
	s.expect(nil, "0 PTTL brief", ":40")
	s.expect(box, "0 PTTL brief", ":100")
}

func TestCommandsWithoutKeys(t *testing.T) {
	s := newServer(t, newTable(t), "0 SET k v")
	box := s.newSandbox()
	for line, want := range map[string]string{
		"0 PING":                 "+PONG",
		"0 PUBLISH news hello":   ":0",
		"0 SPUBLISH news hello":  ":0",
		"0 SAVE":                 "-" + errEscapes.Error(),
		"0 FUNCTION FLUSH":       "-" + errEscapes.Error(),
		"0 MIGRATE host 1 k 0 1": "-" + errEscapes.Error(),
		"0 FLUSHALL LATER":       "-ERR syntax error",
		"0 FLUSHDB SYNC ASYNC":   "-ERR syntax error",
		"0 SWAPDB 0 3":           "-ERR DB index is out of range",
		"0 SWAPDB -1 0":          "-ERR DB index is out of range",
	} {
		s.expect(box, line, want)
	}

	s.settings.Cluster = strictCluster{}
	s.expect(box, "0 SWAPDB 0 1", "-ERR SWAPDB is not allowed in cluster mode")
	s.expect(box, "0 GET k", "$1 v")
}

func TestMemoryLimit(t *testing.T) {
	const limit = 256 << 10
	tooMuch := "-" + errTooMuch.Error()
	s := newServer(t, newTable(t), "0 SET small v", fmt.Sprint("0 SETRANGE large ", limit, " x"))
	box := s.newSandbox()
	box.limit = limit

	s.expect(box, "0 STRLEN large", tooMuch)
	s.expect(box, "0 DBSIZE", ":2") // an unchanged database needs no copy
	s.expect(box, "0 APPEND small w", ":2")
	s.expect(box, "0 DBSIZE", tooMuch)
	s.expect(box, "0 STRLEN large", tooMuch) // a refused key must not pass for an absent one
	s.expect(box, "0 GET small", "$2 vw")

	// The sandbox remembers absent keys too, so their names count.
	s.expect(box, "0 GET "+strings.Repeat("n", limit), tooMuch)
}

type strictCluster struct{}

func (strictCluster) OneSlot() bool { return true }
