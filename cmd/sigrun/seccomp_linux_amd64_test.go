package main

import (
	"crypto/tls"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// filters are ranges of allowed system call numbers, both ends included. Any other call
// kills the process.
var filters = map[string][][2]uint32{
	// What the units of both Debian and NixOS allow, by "systemd-analyze syscall-filter":
	// @system-service without @cpu-emulation @debug @keyring @memlock @mount @obsolete
	// @privileged @resources @setuid.
	"systemd": {
		{0, 26}, {28, 91}, {95, 100}, {102, 102}, {104, 104}, {107, 112}, {115, 115}, {118, 118}, {120, 121},
		{123, 125}, {127, 133}, {135, 135}, {137, 138}, {140, 140}, {143, 143}, {145, 148}, {157, 158}, {162, 162},
		{186, 202}, {204, 211}, {213, 226}, {228, 235}, {239, 245}, {247, 247}, {252, 255}, {257, 259}, {261, 278},
		{280, 297}, {299, 299}, {302, 303}, {306, 312}, {315, 316}, {318, 319}, {322, 324}, {326, 328}, {332, 335},
		{424, 427}, {434, 437}, {439, 441}, {449, 449}, {452, 452},
	},
	"lenient": {{0, 1023}},
}

// The test binary doubles as the wrapper: BINARY under-filter NAME COMMAND...
func init() {
	if len(os.Args) > 3 && os.Args[1] == "under-filter" {
		panic(execFiltered(filters[os.Args[2]], os.Args[3:]))
	}
}

func underFilter(t *testing.T, name string) []string {
	self, err := os.Executable()
	testkit.NoError(t, err)
	return []string{self, "under-filter", name}
}

func execFiltered(allowed [][2]uint32, argv []string) error {
	code := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for _, r := range allowed {
		code = append(code,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGE, K: r[0], Jf: 2},
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGT, K: r[1], Jt: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	}
	code = append(code, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_KILL_PROCESS})
	program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return unix.Exec(argv[0], argv, os.Environ())
}

// TestSystemdFilter uses every part of the server that makes system calls of its own.
func TestSystemdFilter(t *testing.T) {
	dir, ca := t.TempDir(), testkit.NewAuthority(t, testkit.Cert{Name: "CA"})
	cert, key := ca.Issue(testkit.Cert{Name: "server"})
	for name, content := range map[string][]byte{"conf": nil, "acl": nil, "crt": cert, "key": key} {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	tlsPort, metricsPort := strconv.Itoa(testkit.FreePort(t)), strconv.Itoa(testkit.FreePort(t))
	s := testkit.StartSigrunUnder(t, underFilter(t, "systemd"), dir+"/conf", "--aclfile", dir+"/acl",
		"--appendonly", "yes", "--save", "3600 1", "--pidfile", "pid", "--audit-file", "audit",
		"--oom-score-adj", "yes", "--unixsocket", "socket", "--unixsocketperm", "770", "--metrics-port", metricsPort,
		"--tls-port", tlsPort, "--tls-cert-file", dir+"/crt", "--tls-key-file", dir+"/key", "--tls-auth-clients", "no")
	conn, err := tls.Dial("tcp", "127.0.0.1:"+tlsPort, ca.Client(nil))
	testkit.NoError(t, err)
	defer conn.Close()
	testkit.NewClient(t, conn).MustDo("PING")
	page, err := http.Get("http://127.0.0.1:" + metricsPort + "/metrics")
	testkit.NoError(t, err)
	testkit.NoError(t, page.Body.Close())

	c := s.Dial(t)
	c.MustDo("DEBUG", "POPULATE", "6000", "key", "4000") // enough for huge pages
	c.MustDo("FLUSHALL", "ASYNC")
	testkit.Eventually(t, "the snapshot that FLUSHALL has scheduled", func() bool {
		info := c.ReadInfo("persistence")
		return info.Int(t, "rdb_saves") == 1 && info.Int(t, "rdb_bgsave_in_progress") == 0
	})
	c.MustDo("SET", "large", strings.Repeat("x", 2<<20))
	c.Do("CONFIG", "SET", "maxclients", "4000000") // tries to raise the limit of open files
	for _, line := range []string{"GET large", "MEMORY PURGE", "EVAL return 0", "SAVE", "BGSAVE", "BGREWRITEAOF",
		"DEBUG RELOAD", "DEBUG LOADAOF", "CONFIG REWRITE", "ACL SAVE", "ACL LOAD", "CLIENT LIST"} {
		c.MustDo(strings.Fields(line)...)
		testkit.Eventually(t, "the end of "+line, func() bool {
			info := c.MustDo("INFO", "everything").Text
			return !strings.Contains(info, "_in_progress:1") && !strings.Contains(info, "_scheduled:1")
		})
	}
	if s.Stop() != 0 {
		t.Fatalf("the server ended with %v, want status 0", s.State())
	}
	s.Restart()
	if got := len(s.Do("GET", "large").Text); got != 2<<20 {
		t.Errorf("the value has %d bytes after the restart, want %d", got, 2<<20)
	}
}

// TestProbe: the server gives up only the calls that its filter really forbids.
func TestProbe(t *testing.T) {
	gid := "0" // any group but our own
	if os.Getegid() == 0 {
		gid = "1"
	}
	group, err := user.LookupGroupId(gid)
	testkit.NoError(t, err)
	for name, forbidden := range map[string]bool{"systemd": true, "lenient": false} {
		// The audit file ends the start if the socket does not.
		argv := append(underFilter(t, name), testkit.SigrunBinary(t), "server", "--port", "0",
			"--unixsocket", "socket", "--unixsocketgroup", group.Name, "--audit-file", "missing/audit")
		out, _, status := tool{argv[0]}.run(t, t.TempDir(), argv[1:]...)
		if status != 1 || strings.Contains(out, "does not allow chown") != forbidden {
			t.Errorf("%s: status %d, want 1 and chown reported as forbidden = %t\n%s", name, status, forbidden, out)
		}
	}
}
