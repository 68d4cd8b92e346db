package workload

import (
	"encoding/binary"
	"strconv"
	"strings"

	"sigrun/internal/base/rng"
)

// The keys that a Load writes are named type:number.
var (
	databases = []string{"0", "1", "9", "15"}
	keyTypes  = strings.Fields("string number float bits log list set ints hash zset geo stream large")
)

const keysPerType = 3

// commonWrites are what all servers since Redis 7.0 accept, whatever the keys hold. A
// semicolon separates commands. For the placeholders see expand.
var commonWrites = []string{
	"SET string:# $text", "SET string:# $text EX 100000 GET", "SET string:# $n KEEPTTL", "SETEX string:# 90000 $text",
	"MSET string:# $text string:? $n", "MSETNX string:# $text", "APPEND string:# $text", "SETRANGE string:# $n x",
	"GETDEL string:#", "GETEX string:# PX 80000000", "GETEX string:# PERSIST", "GETSET string:# $text",
	"INCRBY number:# $n", "DECR number:#", "INCRBYFLOAT float:# 0.1",
	"SET brief:a $text PX 1", "MULTI; RPUSH brief:b $text; PEXPIRE brief:b 3; EXEC", "GET brief:a",
	"SETBIT bits:# $n 1", "BITFIELD bits:# INCRBY u8 $n 7", "BITOP XOR bits:# bits:? string:?",
	"PFADD log:# $n $text",
	"RPUSH list:# $text $n $text", "LPUSH list:# $many", "LPOP list:# 2", "LTRIM list:# 1 300", "LREM list:# 0 $n",
	"LMOVE list:# list:? LEFT RIGHT", "LMPOP 2 list:# list:? RIGHT COUNT 3",
	"MULTI; BLPOP list:# 0; BLMOVE list:# list:? RIGHT LEFT 0; EXEC", "SORT ints:? LIMIT 0 20 STORE list:#",
	"SADD set:# $text $n", "SADD set:# $many", "SADD ints:# $n $n", "SPOP set:#", "SPOP set:# 40", "SREM ints:# $n",
	"SMOVE ints:# set:? $n", "SUNIONSTORE set:# set:? ints:?",
	"HSET hash:# $n $text", "HSET hash:# $many", "HDEL hash:# $n $n", "HINCRBY hash:# count $n", "HSETNX hash:# $n $n",
	"HINCRBYFLOAT hash:# float 0.25",
	"ZADD zset:# $n $text", "ZADD zset:# GT $many", "ZINCRBY zset:# 0.5 $n", "ZPOPMIN zset:# 2",
	"ZREMRANGEBYRANK zset:# 150 -1", "ZUNIONSTORE zset:# 2 zset:? ints:? AGGREGATE MAX",
	"ZRANGESTORE zset:# zset:? 0 50", "MULTI; BZMPOP 0 1 zset:# MAX; EXEC",
	"GEOADD geo:# 13.4 52.5 $n -70.6 -33.4 $n",
	"XADD stream:# * field $text", "XADD stream:# MAXLEN ~ 20 * a $n b $text", "XTRIM stream:# MAXLEN 30",
	"XGROUP CREATE stream:# group 0 MKSTREAM; XADD stream:# * a $n; XREADGROUP GROUP group reader:? COUNT 2 STREAMS stream:# >",
	"XGROUP CREATE stream:# group 0 MKSTREAM; XAUTOCLAIM stream:# group reader:? 0 0 COUNT 2",
	"EXPIRE hash:# 70000", "PEXPIRE zset:# 60000000 NX", "PERSIST hash:#", "EXPIRE list:# -1",
	"DEL set:# string:?", "UNLINK zset:#",
	"MULTI; SADD moving $n; RENAME moving set:#; EXEC", "COPY hash:# hash:? DB 2 REPLACE", "MOVE list:# 3",
	"SWAPDB 2 3", "SELECT 3; FLUSHDB ASYNC; SELECT $db", // why ASYNC: findings/redis8-flush-forgets-primary.sh
	"MULTI; INCR number:#; SELECT $db; INCR number:#; EXEC", "PUBLISH channel $text",
	"EVAL $script 2 set:# list:? $text", "FUNCTION LOAD REPLACE $library; FCALL count 1 number:#",
}

// valkeyWrites need Valkey 9.
var valkeyWrites = []string{
	"HSETEX hash:# EX 50000 FIELDS 2 $n $text a $n", "HEXPIRE hash:# 40000 FIELDS 2 $n float",
	"HPERSIST hash:# FIELDS 1 a", "HGETEX hash:# PX 30000000 FIELDS 1 a",
	"SET number:# 1; SET number:# $n IFEQ 1", "SET string:# x; DELIFEQ string:# x",
}

// largeWrites each put one value of more than a megabyte into the stream.
var largeWrites = []string{
	"SET large:0 $large", "MULTI; LPUSH large:1 $large; LTRIM large:1 0 0; EXEC", "HSET large:2 field $large",
}

// script has effects that a replica could not reproduce by running it.
const script = `redis.call('SADD', KEYS[1], ARGV[1])
return redis.call('RPUSH', KEYS[2], redis.call('SPOP', KEYS[1]), redis.call('TIME')[2])`

// Library returns a library whose function count adds step to its key.
func Library(step string) string {
	return `#!lua name=fleet
redis.register_function('count', function(keys) return redis.call('INCRBY', keys[1], ` + step + `) end)`
}

// generator turns patterns into commands.
type generator struct{ *rng.Source }

func (g generator) number(below uint64) string { return strconv.FormatUint(g.Uint64n(below), 10) }

func (g generator) pick(from []string) string { return from[g.Uint64n(uint64(len(from)))] }

func (g generator) bytes(n uint64) string {
	b := make([]byte, 0, n+8)
	for uint64(len(b)) < n {
		b = binary.LittleEndian.AppendUint64(b, g.Uint64())
	}
	return string(b[:n])
}

// expand fills in a pattern. Every # becomes the same key number, and each ? a new one.
func (g generator) expand(pattern string) (commands [][]string) {
	for command := range strings.SplitSeq(strings.ReplaceAll(pattern, "#", g.number(keysPerType)), ";") {
		var args []string
		for word := range strings.FieldsSeq(command) {
			if word != "$many" {
				args = append(args, g.argument(word))
				continue
			}
			for range 2 + 2*g.Uint64n(150) { // often too many for a compact encoding
				args = append(args, g.number(1000))
			}
		}
		commands = append(commands, args)
	}
	return commands
}

func (g generator) argument(word string) string {
	switch word {
	case "$n":
		return g.number(200)
	case "$db":
		return g.pick(databases)
	case "$text":
		return g.bytes(g.Uint64n(80))
	case "$large":
		return g.bytes(1<<20 + g.Uint64n(1<<18))
	case "$script":
		return script
	case "$library":
		return Library(g.number(100))
	}
	return strings.Replace(word, "?", g.number(keysPerType), 1)
}
