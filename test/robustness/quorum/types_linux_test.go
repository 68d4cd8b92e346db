package quorum

import (
	"slices"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// allTypes writes each token to a list and to a key of every type, in one transaction. At the end a single server runs
// the same transactions in the order of that list, and has to get the same values.
type allTypes struct {
	model     *harness.Node
	prefix    string
	writes    []string // the part of typedWrites that the server has
	additions journal[addition]
}

// In these commands the second word is a key, and # is the token.
var typedWrites = []string{
	"RPUSH order #", "APPEND string #", "INCRBY number #", "PEXPIREAT number 41000#", "SADD ints #", "SADD set m#",
	"ZADD zset # m#", "HSET hash # v#", "HPEXPIREAT hash 41000# FIELDS 1 #", "XADD stream 1-* f #", "PFADD log #",
	"BITFIELD bits INCRBY u32 64 #", "GEOADD geo 13.# 52.# m#", "JSON.MERGE json $ {\"m#\":[#]}", "BF.ADD bloom #",
	"CF.ADD cuckoo #", "TS.ADD series # #", "VADD vectors VALUES 2 1 0.# m#",
}

func (w *allTypes) start(r *round) {
	w.prefix = r.prefix + "types:"
	w.writes = slices.DeleteFunc(slices.Clone(typedWrites), func(line string) bool {
		return w.model.Do("COMMAND", "INFO", strings.Fields(line)[0]).Elems[0].Nil
	})
	r.spawn(2, r.public, func(c *client) {
		token := c.token()
		w.additions.add(addition{token, c.call(c.atomically(w.commands(token)...))[0]})
	})
}

func (w *allTypes) commands(token string) (all [][]string) {
	for _, line := range w.writes {
		words := strings.Fields(strings.ReplaceAll(line, "#", token))
		words[1] = w.prefix + words[1]
		all = append(all, words)
	}
	return all
}

func (w *allTypes) queries() [][]string {
	all := [][]string{{"LRANGE", w.prefix + "order", "0", "-1"}, {"PEXPIRETIME", w.prefix + "number"}}
	for _, words := range w.commands("") {
		all = append(all, []string{"DUMP", words[1]})
	}
	for _, a := range w.additions.entries {
		all = append(all, []string{"HPEXPIRETIME", w.prefix + "hash", "FIELDS", "1", a.token})
	}
	return all
}

func (w *allTypes) judge(r *round, final []testkit.Reply) {
	order := final[0].Texts()
	missing := judgeAdditions(r, w.prefix, w.additions.entries, order)
	r.blameMany(lost, len(missing), "%s lacks %v", w.prefix, missing)

	w.model.Do("FLUSHALL")
	for _, token := range order {
		w.model.Client().Pipeline(w.commands(token)...)
	}
	for i, query := range w.queries() {
		got, want := final[i], w.model.Do(query...)
		if query[0] == "DUMP" {
			got, want = w.digest(got), w.digest(want)
		}
		if got.String() != want.String() {
			r.blame(torn, "%v gives %.100s, and on a single server %.100s", query, got, want)
		}
	}
}

// digest makes a reply to DUMP comparable. Equal values may have different encodings.
func (w *allTypes) digest(dump testkit.Reply) testkit.Reply {
	if dump.Nil {
		return dump
	}
	w.model.Do("RESTORE", "copy", "0", dump.Text, "REPLACE")
	return w.model.Do("DEBUG", "DIGEST-VALUE", "copy")
}
