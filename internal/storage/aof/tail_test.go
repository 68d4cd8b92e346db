package aof

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
)

const oneIncr = "file i seq 1 type i\n"

// TestDamageIsNoTornEnd: the scanner runs out of bytes in all of these, but no crash leaves them.
func TestDamageIsNoTornEnd(t *testing.T) {
	whole := pushes(0, 40)
	overrun := strings.Replace(whole, "$4", "$4444444", 1)
	for name, text := range map[string]string{
		"LF":                         strings.ReplaceAll(whole, "\r\n", "\n"),
		"CR":                         strings.ReplaceAll(whole, "\r\n", "\r"),
		"LF in the last command":     whole + "*2\n$4\nPUSH\n$2\n40\n",
		"letter in a count":          whole + "*2x",
		"letter in a length":         whole + "*2\r\n$4x",
		"no length":                  whole + "*2\r\nPUSH",
		"leading zero":               whole + "*2\r\n$04",
		"endless length":             whole + "*2\r\n$" + strings.Repeat("9", 30),
		"argument too long":          whole + "*2\r\n$4\r\nPUSHX",
		"wrong length":               overrun,
		"two wrong lengths":          strings.Replace(whole, "$4", "$4444444", 2),
		"wrong length, torn end":     overrun[:len(overrun)-3],
		"wrong length, zeros":        overrun + strings.Repeat("\x00", 100),
		"wrong length, garbage":      overrun + "garbage",
		"wrong length, last but one": whole + "*2\r\n$4\r\nPUSH\r\n$92\r\n40\r\n" + string(command("PUSH", "41")),
		"wrong length of a command":  whole + "*2\r\n$4\r\nPUSH\r\n$912\r\n*1\r\n$4\r\nPING\r\n" + pushes(0, 2),
		"damaged EXEC":               strings.ReplaceAll(whole, "EXEC", "EXEB"),
	} {
		mem := disk(t, oneIncr, map[string]string{"i": text})
		back, err := recoverFrom(mem, true)
		if !errors.Is(err, ErrDamaged) || back.journal.has("is damaged at offset") != 1 ||
			readFile(t, mem, "appendonlydir/i") != text {
			t.Errorf("%s: load = %v, want ErrDamaged, logged, and the file unchanged\n%s",
				name, err, back.journal.String())
		}
	}
}

// TestEveryWrongLength makes each length of a file too large, by every amount up to beyond its
// end. Only the very last one is left out: nothing tells it from a torn value.
func TestEveryWrongLength(t *testing.T) {
	var text string
	for _, line := range []string{"SET a 1", "MULTI", "SET b 22", "HSET h f v", "EXEC", "SET c 3", "SET dd 4"} {
		text += string(command(strings.Fields(line)...))
	}
	for name, text := range map[string]string{"plain": text, "annotated": text + "#TS:1\r\n"} {
		lengths := regexp.MustCompile(`\$(\d+)\r`).FindAllStringSubmatchIndex(text, -1)
		if name == "plain" {
			lengths = lengths[:len(lengths)-1]
		}
		for _, at := range lengths {
			right, _ := strconv.Atoi(text[at[2]:at[3]])
			for wrong := right + 1; wrong < len(text)-at[3]+3; wrong++ {
				damaged := text[:at[2]] + strconv.Itoa(wrong) + text[at[3]:]
				if loadAnything(t, damaged).Truncated {
					t.Errorf("%s: length %d at offset %d passes for a torn end", name, wrong, at[2])
				}
			}
		}
	}
}

// loadAnything loads an increment whatever its commands are.
func loadAnything(t *testing.T, text string) LoadResult {
	c := config(disk(t, oneIncr, map[string]string{"i": text}), &journal{})
	m, err := ReadManifest(&c)
	must(t, err)
	loaded, _ := Load(m, &LoadOptions{
		Config: c, Clock: clock.NewManual(0), Truncated: true,
		Known:   func(args [][]byte) bool { return len(args[0]) <= len("MULTI") },
		NewFile: func(string) {}, Apply: func([][]byte) error { return nil },
	})
	return loaded
}

// Values that resemble parts of a file must not keep a torn end from being cut.
func TestEveryTornEnd(t *testing.T) {
	set := string(command("SET", "k", "v"))
	for _, value := range []string{"", "a\r\nb\r\n", "*", "# title\r\n# more\r\n", "$5\r\n", set + set} {
		last := string(command("MSET", "k", value, "j", value))
		for cut := 1; cut < len(last); cut++ {
			if !loadAnything(t, set+last[:cut]).Truncated {
				t.Errorf("the torn end %q was not truncated", last[:cut])
			}
		}
	}
}

// TestTornValueWithCommands: a value may look like a file of commands.
func TestTornValueWithCommands(t *testing.T) {
	before := pushes(0, 3)
	last := string(command("PUSH", strings.Repeat(string(command("SET", "k", "v")), 4)))
	for cut := 1; cut < len(last); cut++ {
		mem := disk(t, oneIncr, map[string]string{"i": before + last[:cut]})
		if back, err := recoverFrom(mem, true); err != nil || back.next != 3 {
			t.Fatalf("cut at %d: load = %v, want success with 3 effects", cut, err)
		}
	}
}

// queuedCommands are values that hold an EXEC, as a queue of commands does.
func queuedCommands() []string {
	set, exec := string(command("SET", "k", "v")), string(command("EXEC"))
	txn := string(command("MULTI")) + set + exec
	return []string{
		exec, txn, txn + txn, txn + set, txn + set[:9], txn + "*1\r\n$999\r\nbegun", "job\r\n" + txn + "end",
	}
}

func TestTornTransactionWithExecInAValue(t *testing.T) {
	for _, value := range queuedCommands() {
		begun := string(command("MULTI")) + string(command("RPUSH", "queue", value))
		rest := string(command("INCR", "jobs")) + string(command("EXEC"))
		for cut := range len(rest) {
			if !loadAnything(t, begun+rest[:cut]).Truncated {
				t.Errorf("the torn transaction %q was not truncated", begun+rest[:cut])
			}
		}
	}
}

// An EXEC in a value must not distract from the real one, which a wrong length covers.
func TestWrongLengthCoversExecBehindAnother(t *testing.T) {
	set, exec := string(command("SET", "k", "v")), string(command("EXEC"))
	for _, value := range queuedCommands() {
		for _, covered := range []string{exec, exec + set, exec + "#TS:1\r\n", exec + string(command("MULTI"))} {
			tooLong := value + "\r\n" + strings.TrimSuffix(covered, "\r\n")
			begun := string(command("MULTI")) + string(command("RPUSH", "queue", tooLong))
			for _, rest := range []string{"", set, set[:9]} {
				if loadAnything(t, begun+rest).Truncated {
					t.Errorf("%q passes for a torn end", begun+rest)
				}
			}
		}
	}
}

func TestShortBaseIsDamage(t *testing.T) {
	for name, text := range map[string]string{
		"a.1.base.aof": pushes(0, 9)[:50], "a.1.base.rdb": "", "a.2.base.rdb": "\x00\x00\x00",
	} {
		mem := disk(t, "file "+name+" seq 1 type b\n"+oneIncr, map[string]string{name: text, "i": ""})
		_, err := recoverFrom(mem, true)
		if !errors.Is(err, ErrDamaged) || readFile(t, mem, "appendonlydir/"+name) != text {
			t.Errorf("%s: load = %v, want ErrDamaged and the file unchanged", name, err)
		}
	}
}

// TestCutIsKept fails each operation of a repair in turn, and cuts the power afterwards.
func TestCutIsKept(t *testing.T) {
	good, torn := pushes(0, 3), "*2\r\n$4\r\nPU"
	earlier := fmt.Sprint("i.cut-at-", len(good))
	for fail, done := int32(1), false; !done; fail++ {
		mem := disk(t, oneIncr, map[string]string{"i": good + torn, earlier: "earlier"})
		must(t, mem.SyncDir("/"))
		var ops atomic.Int32
		back, err := recoverFrom(vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
			if op.Mutates() && ops.Add(1) == fail {
				f.Err = syscall.ENOSPC
			}
			return f
		}), true)
		for seed := range uint64(8) {
			left := mem.CrashClone(rng.New(seed))
			text := readFile(t, left, "appendonlydir/i")
			if text == good {
				text += readFile(t, left, "appendonlydir/"+earlier+".2")
			}
			if text != good+torn || readFile(t, left, "appendonlydir/"+earlier) != "earlier" {
				t.Fatalf("operation %d fails: %q is left, want %q and the earlier copy intact", fail, text, good+torn)
			}
		}
		done = ops.Load() < fail
		if done && (err != nil || back.journal.has(earlier+".2") != 1) {
			t.Errorf("load = %v, want success and the copy's name in the log:\n%s", err, back.journal.String())
		}
	}
}

func TestTornEndOnAFullDisk(t *testing.T) {
	good := pushes(0, 3)
	mem := disk(t, oneIncr, map[string]string{"i": good + "*2\r\n$4\r\nPU"})
	back, err := recoverFrom(vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpWrite {
			f.Err = syscall.ENOSPC
		}
		return f
	}), true)
	if err != nil || readFile(t, mem, "appendonlydir/i") != good || back.journal.has("No copy of the removed") != 1 {
		t.Errorf("load = %v, want truncation and a warning that no copy was kept:\n%s", err, back.journal.String())
	}
}

// TestWrongManifestDeletesNothing uses a manifest that omits its increment and also lists its base as history.
func TestWrongManifestDeletesNothing(t *testing.T) {
	const incr = "appendonly.aof.1.incr.aof"
	mem := disk(t, oneBase+"file b seq 1 type h\n", map[string]string{"b": pushes(0, 3), incr: pushes(3, 9)})
	back, err := recoverFrom(mem, true)
	must(t, err)
	newRig(t, mem, Settings{}, back).w.RemoveHistory()
	if readFile(t, mem, "appendonlydir/b")+readFile(t, mem, "appendonlydir/"+incr+".kept") != pushes(0, 9) {
		t.Error("the files have changed")
	}
}
