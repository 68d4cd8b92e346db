package container

import (
	"fmt"
	"strings"
)

// script returns a job for a script in which n is a number.
func script(name string, want summary, n int, lines ...string) job {
	source := fmt.Sprintf("local n = %d\n%s", n, strings.Join(lines, "\n"))
	return job{name: name, commands: [][]string{{"EVAL", source, "0", noise(valueSize)}}, want: want}
}

// greedyScripts each keep more than the container can hold, and write nothing.
func (l large) greedyScripts() []job {
	numbers, values, blobs := l.tooMuch/8, l.tooMuch/valueSize, l.tooManyBlobs()
	lists := l.tooMuch/(l.n*len(item(0))) + 1
	return []job{
		script("table of numbers", number(numbers), numbers,
			"local t = {} for i = 1, n do t[i] = i end return #t"),
		script("table of tables", number(numbers/4), numbers/4,
			"local t = {} for i = 1, n do t[i] = {i, i} end return #t"),
		script("table of strings", number(values), values,
			"local t = {} for i = 1, n do t[i] = ARGV[1] .. i end return #t"),
		script("doubled string", text("done"), l.tooMuch,
			"local s = ARGV[1] while #s < n do s = s .. s end return 'done'"),
		script("string.rep", number(values*valueSize), values,
			"return #string.rep(ARGV[1], n)"),
		script("table.concat", number(values*valueSize), values,
			"local t = {} for i = 1, n do t[i] = ARGV[1] end return #table.concat(t)"),
		script("cjson.encode", number(values*(valueSize+len(`"",`))+1), values,
			"local s = string.rep('x', #ARGV[1])",
			"local t = {} for i = 1, n do t[i] = s end return #cjson.encode(t)"),
		script("recursion", number(values), values,
			"local function down(i) if i == 0 then return 0 end local s = ARGV[1] .. i return down(i - 1) + 1 end",
			"return down(n)"),
		script("many large replies", number(lists), lists,
			"local t = {} for i = 1, n do t[i] = redis.call('LRANGE', 'list', 0, -1) end return #t"),
		script("one huge reply", number(blobs), blobs,
			"local t = {} for i = 1, n do t[i] = 'blob' end return #redis.call('MGET', unpack(t))"),
		script("huge result", summary{count: values, bytes: values * valueSize}, values,
			"local t = {} for i = 1, n do t[i] = ARGV[1] end return t"),
	}
}

// modestScripts keep little at a time, and must succeed.
func (l large) modestScripts() []job {
	values, ranges := 2*l.tooMuch/valueSize, l.tooMuch/(1000*len(item(0)))
	jobs := []job{
		script("garbage", number(values), values,
			"local s for i = 1, n do s = ARGV[1] .. i end return n"),
		script("garbage from replies", number(1000), ranges,
			"local t for i = 1, n do t = redis.call('LRANGE', 'list', 0, 999) end return #t"),
		script("small table", number(10_000), 10_000,
			"local t = {} for i = 1, n do t[i] = {i} end return #t"),
	}
	for i := range jobs {
		jobs[i].mustSucceed = true
	}
	return jobs
}

// heavyScripts runs scripts that need too much memory, then modest ones, and at last one that writes too much.
func heavyScripts(tr *trial) {
	s := tr.start("busy-reply-threshold 600000") // a slow machine must not make the ordinary client see BUSY
	l := s.fillWithLargeKeys()
	w, expectKeys := s.newWorker(), s.keepsKeys()

	s.overwriteUntil("the greedy scripts", tr.beside(w.task(l.greedyScripts(), 0)))
	s.overwriteUntil("the modest scripts", tr.beside(w.task(l.modestScripts(), 0)))
	expectKeys()

	s.othersFillIt = true
	values := l.tooMuch / valueSize
	writer := script("writing loop", number(values), values,
		"for i = 1, n do redis.call('SET', 'written' .. i, ARGV[1]) end return n")
	s.overwriteUntil("the writing script", tr.beside(w.task([]job{writer}, 0)))
	s.overwrite(rate)
}

// recallingScript changes more cold hashes than the container can hold. It declares no keys and adds no data, so only
// the values that come back from the tier show how much it takes.
func recallingScript(tr *trial) {
	const fields = 250
	s := tr.start("tier-dir tier", "busy-reply-threshold 600000")
	hashes := tr.tooMuch() / (fields * 1000)
	for i := range hashes {
		command := []string{"HSET", fmt.Sprint("hash", i)}
		for field := range fields {
			command = append(command, fmt.Sprint(field), noise(1000))
		}
		s.write(command)
	}
	const source = "for i = 0, ARGV[1] - 1 do redis.call('HDEL', 'hash' .. i, 0) end"
	s.Expect("-OOM", "EVAL", source, "0", fmt.Sprint(hashes))
	s.Expect(fmt.Sprint(":", hashes, "\r"), "DBSIZE")
}
