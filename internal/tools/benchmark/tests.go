package benchmark

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/resp"
)

// maxBytes bounds the prepared requests of all connections together.
const maxBytes = 8 << 30

var errTooLarge = errors.New("The requests would take more than 8 GB. Lower -c, -P or -d.")

// test is a sequence of commands, which may contain placeholders.
type test struct {
	title    string
	commands []command
	inline   bool     // send words and CRLF instead of an array
	setup    []string // a command that each primary gets first
}

type command struct {
	args    []string
	repeats int
}

// chooseTests returns the command line's own test, or the standard tests that -t selects.
func (w *workOptions) chooseTests(cluster bool, stdin io.Reader) ([]test, error) {
	if len(w.command) > 0 {
		t, err := w.customTest(stdin)
		return []test{t}, err
	}

	wanted := strings.Split(strings.ToLower(w.tests), ",")
	isWanted := func(name string) bool { return w.tests == "" || slices.Contains(wanted, name) }
	var tests []test
	for _, s := range w.standardTests() {
		if slices.ContainsFunc(strings.Fields(s.names), isWanted) {
			tests = append(tests, w.buildTest(s, cluster))
		}
	}
	if len(tests) == 0 {
		return nil, fmt.Errorf("No test is called %q; --help lists the tests", w.tests)
	}
	return tests, nil
}

// buildTest builds a test from a row of standardTests, and handles the special cases of inline PING and functions.
func (w *workOptions) buildTest(s standardTest, cluster bool) test {
	line := s.command
	if !cluster {
		line = strings.ReplaceAll(line, ":"+tagPlaceholder, "")
	}
	args := strings.Fields(line)

	t := test{title: s.title, inline: s.title == "PING_INLINE"}
	switch args[0] {
	case "function":
		args = append(args, library(w.functions, "", "0"))
	case "fcall":
		t.setup = []string{"FUNCTION", "LOAD", "REPLACE", library(1, "keys, args", "keys[0]")}
	}
	t.commands = []command{{args: args, repeats: 1}}
	return t
}

// standardTest is selected by any of its names.
type standardTest struct{ title, names, command string }

// standardTests send the same bytes as those of valkey-benchmark, so that results are comparable.
func (w *workOptions) standardTests() []standardTest {
	const key = " key:{tag}:__rand_int__"
	score := "0"
	if w.keyspace > 0 {
		score = "__rand_int__"
	}

	fcall := fmt.Appendf(nil, "fcall foo1 %d", w.functionKeys)
	for i := range w.functionKeys {
		fcall = fmt.Appendf(fcall, " key%d:{tag}", i+1)
	}
	return []standardTest{
		{"PING_INLINE", "ping ping_inline", "PING"},
		{"PING_MBULK", "ping ping_mbulk", "PING"},
		{"SET", "set", "SET" + key + " __data__"},
		{"GET", "get", "GET" + key},
		{"INCR", "incr", "INCR counter:{tag}:__rand_int__"},
		{"LPUSH", "lpush", "LPUSH mylist:{tag} __data__"},
		{"RPUSH", "rpush", "RPUSH mylist:{tag} __data__"},
		{"LPOP", "lpop", "LPOP mylist:{tag}"},
		{"RPOP", "rpop", "RPOP mylist:{tag}"},
		{"SADD", "sadd", "SADD myset:{tag} element:__rand_int__"},
		{"HSET", "hset", "HSET myhash:{tag} element:__rand_int__ __data__"},
		{"SPOP", "spop", "SPOP myset:{tag}"},
		{"ZADD", "zadd", "ZADD myzset:{tag} " + score + " element:__rand_1st__"},
		{"ZPOPMIN", "zpopmin", "ZPOPMIN myzset:{tag}"},
		{
			"LPUSH (needed to benchmark LRANGE)",
			"lrange lrange_100 lrange_300 lrange_500 lrange_600",
			"LPUSH mylist:{tag} __data__",
		},
		{"LRANGE_100 (first 100 elements)", "lrange lrange_100", "LRANGE mylist:{tag} 0 99"},
		{"LRANGE_300 (first 300 elements)", "lrange lrange_300", "LRANGE mylist:{tag} 0 299"},
		{"LRANGE_500 (first 500 elements)", "lrange lrange_500", "LRANGE mylist:{tag} 0 499"},
		{"LRANGE_600 (first 600 elements)", "lrange lrange_600", "LRANGE mylist:{tag} 0 599"},
		{"MSET (10 keys)", "mset", "MSET" + strings.Repeat(key+" __data__", 10)},
		{"MGET (10 keys)", "mget", "MGET" + strings.Repeat(key, 10)},
		{"XADD", "xadd", "XADD mystream:{tag} * myfield __data__"},
		{"FUNCTION LOAD", "function_load", "function load replace"},
		{"FCALL", "fcall", string(fcall)},
	}
}

// library returns the code of a Lua library with the functions foo1, foo2 and so on.
func library(functions int, parameters, result string) string {
	code := []byte("#!lua name=benchlib\n")
	for i := functions; i > 0; i-- {
		code = fmt.Appendf(code, "local function foo%d(%s)\nreturn %s\nend\n", i, parameters, result)
		code = fmt.Appendf(code, "server.register_function('foo%[1]d', foo%[1]d)\n", i)
	}
	return string(code)
}

// customTest parses the commands of the command line. ";" separates them, and a number before one repeats it.
func (w *workOptions) customTest(stdin io.Reader) (test, error) {
	t := test{title: strings.Join(w.command, " ")}
	for words := w.command; len(words) > 0; {
		end := slices.Index(words, ";")
		if end < 0 {
			end = len(words)
		}
		c := command{slices.Clone(words[:end]), 1}
		if n, err := strconv.ParseUint(words[0], 10, 31); err == nil && n > 0 {
			c = command{c.args[1:], int(n)}
		}
		if len(c.args) > 0 {
			t.commands = append(t.commands, c)
		}
		words = words[min(end+1, len(words)):]
	}

	if len(t.commands) == 0 {
		return t, errors.New("No command to send")
	}
	if !w.lastFromStdin {
		return t, nil
	}
	arg, err := io.ReadAll(stdin)
	last := &t.commands[len(t.commands)-1]
	last.args = append(last.args, string(arg))
	return t, err
}

// encode returns the sequence as it is sent, and the number of requests in it. It fails if that
// would take more than about limit bytes.
func (t test) encode(dataSize int, limit int64) (sequence []byte, requests int, err error) {
	data := payload(dataSize)
	for _, c := range t.commands {
		args := slices.Clone(c.args)
		for i, arg := range args {
			size := int64(len("$0\r\n\r\n") + len(arg) + strings.Count(arg, dataPlaceholder)*dataSize)
			if size > limit/int64(c.repeats) {
				return nil, 0, errTooLarge
			}
			limit -= size * int64(c.repeats)
			args[i] = strings.ReplaceAll(arg, dataPlaceholder, data)
		}
		for range c.repeats {
			if t.inline {
				sequence = append(sequence, strings.Join(args, " ")+"\r\n"...)
			} else {
				sequence = resp.AppendCommand(sequence, args...)
			}
		}
		requests += c.repeats
	}
	return sequence, requests, nil
}

// payload returns the value that valkey-benchmark writes: six bits per character, from the
// sample rand of the C standard with the seed 1234.
func payload(size int) string {
	data := make([]byte, size)
	x := uint32(1234)
	for i := range data {
		x = 1103515245*x + 12345
		data[i] = '0' + byte(x/65536%64)
	}
	return string(data)
}
