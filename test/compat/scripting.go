package compat

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

// someScripts do what may go wrong between a script and the server. What Lua itself does
// is compared in internal/script.
var someScripts = []string{
	"return 1",
	"return {1, 'a', true, {3.7, redis.status_reply('FINE')}, nil, 2}",
	"return {KEYS, ARGV, #KEYS, #ARGV}",
	"return redis.call('SET', KEYS[1], ARGV[1])",
	"return redis.call('GET', KEYS[1])",
	"return redis.call('DEL', unpack(KEYS))",
	"return redis.pcall('INCR', KEYS[1])",
	"local r = redis.pcall('LPUSH', KEYS[1], 'x') return type(r) == 'table' and r.err or r",
	"redis.call('SET', KEYS[1], 'before') return redis.call('NOPE')",
	"redis.setresp(3) return redis.call('HGETALL', KEYS[1])",
	"redis.setresp(3) return redis.call('ZSCORE', KEYS[1], 'M')",
	"return {err = 'MY own'}",
	"return redis.error_reply('own')",
	"error('thrown')",
	"error({err = 'MY thrown'})",
	"#!lua flags=no-writes\nreturn redis.call('SET', KEYS[1], 'v')",
	"#!lua flags=no-writes\nreturn redis.call('EXISTS', KEYS[1])",
	"#!lua\nreturn redis.call('INCR', KEYS[1])",
	"#!lua flags=allow-cross-slot-keys\nreturn redis.call('MGET', 'a', 'b')",
}

var wrongScripts = []string{
	"", "return", "this is wrong", "x = 1", "return x", "return redis.call()",
	"return redis.call({})", "return redis.call('GET')",
	"return redis.call('EVAL', 'return 1', '0')", "return redis.call('MULTI')",
	"return redis.setresp(4)", "return unpack(nil)",
	"#!lua flags=nope\nreturn 1", "#!lua name=x\nreturn 1", "#!nope\nreturn 1", "#!lua", "\x1bLua", "return 1\x00",
}

// library is the code of a function library.
func library(name string, functions ...string) string {
	return "#!lua name=" + name + "\n" + strings.Join(functions, "\n")
}

// Functions of libraries. A library has only one that another one may have, too: of
// several names that are taken, the order of a hash table says which one an error tells.
const (
	functionF = "server.register_function('f', " +
		"function(keys, args) return redis.call('APPEND', keys[1] or 'a', args[1] or 'x') end)"
	otherF = "server.register_function{function_name='F', " +
		"callback=function(keys, args) return {keys, args} end, flags={'no-writes'}}"
	functionG = "redis.register_function('g', function() return redis.pcall('INCR', 'a') end)"
	functionH = "server.register_function{function_name='h', " +
		"callback=function() return redis.call('SET', 'a', 1) end, " +
		"description='sets', flags={'no-writes', 'allow-oom'}}"
	wrongFunction = "server.register_function('w', 1)"
)

var someLibraries = []string{
	library("l", functionF), library("l", functionH, otherF), library("m", functionG),
	library("n", otherF), library("long", functionG, "-- "+longText),
}

// payload is what FUNCTION DUMP would say of libraries of these codes.
func payload(codes ...string) string {
	var b []byte
	for _, code := range codes {
		b = rdb.AppendFunction(b, []byte(code), nil)
	}
	return string(rdb.AppendDumpFooter(b, 0))
}

// shas are the names that EVALSHA has for scripts.
func shas(scripts []string) (names []string) {
	for _, script := range scripts {
		sum := sha1.Sum([]byte(script))
		names = append(names, hex.EncodeToString(sum[:]))
	}
	return names
}

var scriptKinds = map[string]*kind{
	"script": {plain: someScripts[2], usual: someScripts, odd: wrongScripts},
	"sha": {
		plain: shas(someScripts)[2],
		usual: shas(someScripts),
		odd:   append(shas(wrongScripts), "", "x", strings.ToUpper(shas(someScripts)[2])),
	},
	"library": {
		plain: someLibraries[1], usual: someLibraries,
		odd: []string{
			"", "return 1", library("l"), library("", functionF), library("l", functionF, functionF),
			library("l", wrongFunction), library("a b", functionF), "#!nope name=l\n" + functionF,
		},
	},
	"libname":   {plain: "l", usual: []string{"l", "m", "n", "long"}, odd: []string{"", "L", "nope", "l\x00"}},
	"libraries": {plain: "l*", usual: []string{"l", "m", "l*", "*", "?", "[l-m]"}, odd: []string{"", "[", "L", "nope"}},
	"function":  {plain: "f", usual: []string{"f", "g", "h", "G"}, odd: []string{"", "w", "nope", "f\x00"}},
	"functions": {plain: payload(someLibraries[0]), usual: []string{
		payload(), payload(someLibraries[0]), payload(someLibraries[1]),
		payload(someLibraries[2]), payload(someLibraries[3]), payload(someLibraries[4]),
	}, odd: []string{
		"", "x", dumpString, payload(someLibraries[0])[1:],
		payload(someLibraries[0], someLibraries[1]), payload(someLibraries[0], someLibraries[3]),
		payload("return 1"), payload(someLibraries[0], library("l2", wrongFunction)),
	}},
	// Where they may be there already, an error would tell of one.
	"several": {
		plain: payload(someLibraries[0], someLibraries[2]),
		usual: []string{payload(someLibraries[0], someLibraries[2]), payload(someLibraries[4], someLibraries[3])},
	},
	"afresh": {plain: "REPLACE", usual: []string{"FLUSH"}, fixed: true},
}

// scriptingGroup is scripts and functions, but for SCRIPT DEBUG, which test/e2e/clients/cli compares.
var scriptingGroup = func() *group {
	maps.Copy(kinds, scriptKinds)
	g := &group{name: "scripting", clients: 2, opening: [][]string{{"FUNCTION", "FLUSH"}, {"SCRIPT", "FLUSH"}}}
	g.before = append(slices.Clone(g.opening),
		[]string{"SET", "a", "10"},
		[]string{"SCRIPT", "LOAD", someScripts[2]},
		[]string{"FUNCTION", "LOAD", someLibraries[1]},
	)
	g.commands = parseCommands(`
		EVAL script 0 [text]
		EVAL script 1 key [text]
		EVAL script 2 key key text text
		EVAL script few key...
		EVAL_RO script 1 key [text]
		EVAL_RO script few key...
		EVALSHA sha 1 key [text]
		EVALSHA sha few key...
		EVALSHA_RO sha 1 key [text]
		SCRIPT EXISTS sha...
		SCRIPT FLUSH [ASYNC|SYNC]
		SCRIPT HELP
		SCRIPT KILL
		SCRIPT LOAD script
		SCRIPT LOAD script
		SCRIPT SHOW sha
		FCALL function 0 [text]
		FCALL function 1 key [text]
		FCALL function few key...
		FCALL_RO function 1 key [text]
		FUNCTION DELETE libname
		FUNCTION DUMP
		FUNCTION FLUSH [ASYNC|SYNC]
		FUNCTION HELP
		FUNCTION KILL
		FUNCTION LIST [LIBRARYNAME libraries] [WITHCODE]
		FUNCTION LOAD [REPLACE] library
		FUNCTION LOAD library
		FUNCTION RESTORE functions [APPEND|REPLACE|FLUSH]
		FUNCTION RESTORE several afresh
		FUNCTION STATS
	`)
	g.beside = parseCommands(`
		SET key value
		GET key
		DEL key
		HSET key text value
		ZADD key float M
		FLUSHALL
		HELLO protover
		FUNCTION LOAD REPLACE library
	`)
	return g
}()

// unorderedAll wants the same elements in whatever order, and so of each of them.
func unorderedAll(a, b testkit.Reply) bool { return sameTree(sortAll(a), sortAll(b)) }

func sortAll(r testkit.Reply) testkit.Reply {
	elems := slices.Clone(r.Elems)
	for i, elem := range elems {
		elems[i] = sortAll(elem)
	}
	r.Elems = sorted(elems)
	return r
}

// sameFunctions wants dumps of the same libraries in whatever order.
func sameFunctions(a, b testkit.Reply) bool {
	x, errA := codes(a.Text)
	y, errB := codes(b.Text)
	return errA == nil && errB == nil && slices.Equal(x, y)
}

// codes are the codes of the libraries in a dump, in order.
func codes(dump string) (all []string, err error) {
	body, err := rdb.ParseDumpFooter([]byte(dump), rdb.DumpOptions{})
	if err != nil {
		return nil, err
	}
	for r := rdb.NewBytesReader(body); r.Offset() < int64(len(body)); {
		if op, err := r.Byte(); err != nil || op != rdb.OpFunction {
			return nil, fmt.Errorf("no function at %d: %w", r.Offset(), err)
		}
		code, err := r.String()
		if err != nil {
			return nil, err
		}
		all = append(all, string(code))
	}
	slices.Sort(all)
	return all, nil
}
