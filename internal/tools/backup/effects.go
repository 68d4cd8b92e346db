package backup

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/command"
)

// rewrites lists the commands that the stream may have under other names, because it has their effects. Any command
// that ends up deleting its key may also appear as DEL or UNLINK.
var rewrites = []struct{ commands, effects string }{
	{"EXPIRE PEXPIRE EXPIREAT", "PEXPIREAT"},
	{"GETEX", "PEXPIREAT PERSIST"},
	{"SETEX PSETEX GETSET INCRBYFLOAT INCREX BITOP", "SET"},
	{"GETDEL DELEX DELIFEQ MIGRATE", "DEL UNLINK"},
	{"MSETEX", "SET MSET"},
	{"HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT", "HPEXPIREAT HDEL"},
	{"HGETEX", "HPEXPIREAT HPERSIST HDEL"},
	{"HGETDEL", "HDEL"},
	{"HSETNX", "HSET"},
	{"HINCRBY HINCRBYFLOAT", "HSET HSETEX HPEXPIREAT"},
	{"HSETEX", "HSET HPEXPIREAT HDEL"},
	{"BLPOP", "LPOP"},
	{"BRPOP", "RPOP"},
	{"LMPOP BLMPOP", "LPOP RPOP"},
	{"BLMOVE", "LMOVE"},
	{"BRPOPLPUSH", "RPOPLPUSH"},
	{"LMOVEM BLMOVEM", "LPOP RPOP LPUSH RPUSH"},
	{"SORT", "RPUSH"},
	{"SPOP", "SREM"},
	{"BZPOPMIN", "ZPOPMIN"},
	{"BZPOPMAX", "ZPOPMAX"},
	{"ZMPOP BZMPOP", "ZPOPMIN ZPOPMAX"},
	{"ZMOVE BZMOVE ZMOVEMEMBER", "ZREM ZADD"},
	{"GEOADD GEOSEARCHSTORE GEORADIUS GEORADIUSBYMEMBER ZUNIONSTORE ZINTERSTORE ZDIFFSTORE ZRANGESTORE", "ZADD"},
	{"XADD", "XTRIM XDEL XACK XCFGSET XIDMPRECORD"},
	{"XTRIM XACKDEL XDELEX", "XDEL XACK"},
	{"XREADGROUP XCLAIM XAUTOCLAIM XNACK", "XCLAIM XACK XGROUP"},
	{"JSON.DEL JSON.FORGET", "JSON.CLEAR"},
	{"BF.ADD BF.MADD BF.INSERT BF.RESERVE", "BF.MADD BF.INSERT BF.RESERVE"},
	{"CF.ADD CF.ADDNX CF.INSERT CF.INSERTNX", "CF.INSERT CF.RESERVE"},
	{"TS.ADD TS.MADD TS.INCRBY TS.DECRBY", "TS.ADD TS.MADD TS.CREATE"},
	{"FT.DROP", "FT.DROPINDEX"},
}

// containers are the commands that run other commands. Only the inner commands' effects are archived.
var containers = strings.Fields("EVAL EVALSHA FCALL MULTI EXEC")

// effectsOf returns the names under which the stream may have a command, with the command's own name first. name is in
// upper case, and may include a subcommand. specs has the commands by their names in lower case.
func effectsOf(name string, specs map[string]*command.Spec) ([]string, error) {
	words := strings.Fields(name)
	var args [][]byte
	for _, word := range words {
		args = append(args, []byte(word))
	}
	spec := specs[strings.ToLower(words[0])]
	if spec != nil && len(words) > 1 {
		spec = command.Select(spec, args)
	}
	switch {
	case spec == nil || displayName(spec) != name:
		return nil, fmt.Errorf("there is no command %q", name)
	case slices.Contains(containers, name):
		return nil, fmt.Errorf("the archive has no %s, but the writes that each script or transaction has made, all "+
			"with the same position; search with --key, or for a command that it runs", name)
	case !mayBeEffect(spec):
		return nil, fmt.Errorf("the archive has only changes of the data, and %s is not one", name)
	}

	names := []string{name}
	for _, row := range rewrites {
		if slices.Contains(strings.Fields(row.commands), name) {
			others := slices.DeleteFunc(strings.Fields(row.effects), func(effect string) bool { return effect == name })
			names = append(names, others...)
		}
	}
	return names, nil
}

func mayBeEffect(spec *command.Spec) bool {
	return spec.Replayed() || spec.Name == "quorum|record" || slices.ContainsFunc(spec.Sub, mayBeEffect)
}

// displayName returns a command's name as users write it, such as "FUNCTION FLUSH".
func displayName(spec *command.Spec) string {
	return strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " "))
}
