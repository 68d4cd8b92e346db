package cells

import (
	"bufio"
	"fmt"
	"net"
	"os/exec"
	"os/user"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// peerStride keeps two keys that are read from sharing a page or a block, which a peer would have cached.
const peerStride = 8

// peerMegabytes is the memory of a peer. memcached needs some to work at all.
func peerMegabytes(o rig.Options) int64 { return max(64, cacheSize(o)>>20) }

// startDiskPeer starts an empty server on the server's cores, which ends with the cell.
func startDiskPeer(r *rig.Rig, name string, args func(port, dir string) []string) *diskStore {
	program := rig.NeedProgram(name)
	port, dir := fmt.Sprint(testkit.FreePort(r.Scope)), r.Scope.TempDir()
	cmd := exec.Command(program, args(port, dir)...)
	var log strings.Builder
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &log, &log
	testkit.DieWithUs(cmd)
	harness.Must(host.StartPinned(cmd, r.Cores.Server))
	process := rig.InBackground(func() { _ = cmd.Wait() }) // it ends by a signal
	r.Scope.Cleanup(func() {
		_ = cmd.Process.Kill() // it may be gone already
		process.Wait()
	})

	addr := net.JoinHostPort(harness.Host, port)
	rig.PollUntil(lookEvery, time.Minute, "the start of "+name, func() bool {
		if process.Ended() {
			rig.Failf("%s has ended: %s", name, log.String())
		}
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return &diskStore{addr: addr, dir: dir, pid: cmd.Process.Pid, keys: newColdKeys(r.Options, peerStride)}
}

// startMemcached returns a filled memcached with extstore. It drops values that come faster than it can write them
// out, so the fill waits for it. Its keys alone would nearly fill maxmemory, so it gets half as much again.
func startMemcached(r *rig.Rig) *diskStore {
	keys := tierKeys(r.Options)
	d := startDiskPeer(r, "memcached", func(port, dir string) []string {
		fileMegabytes := 512 + 2*keys*traffic.ValueSize>>20 // so much that it never compacts
		return []string{
			"-l", harness.Host, "-p", port, "-u", rig.Checked(user.Current()).Username,
			"-t", fmt.Sprint(len(r.Cores.Server)), "-m", fmt.Sprint(peerMegabytes(r.Options) * 3 / 2),
			"-o", fmt.Sprintf("ext_path=%s/extstore:%dm,ext_item_age=0,ext_max_sleep=10000", dir, fileMegabytes),
		}
	})
	stat := func(name string) float64 { return memcachedStats(d.addr).Float(r.Scope, name) }
	d.protocol, d.fetches = traffic.Memcached, func() float64 { return stat("get_extstore") }

	const step = 4096 // values
	numbers := &traffic.Counting{}
	for sent := int64(0); sent < keys; sent += step {
		sendChecked(d.addr, writing(d.protocol, numbers, min(step, keys-sent)))
		rig.PollUntil(rig.InfoEvery, time.Minute, "memcached's writes to its file", func() bool {
			return stat("curr_items")-stat("extstore_objects_written") <= 2*step
		})
	}
	awaitRest(d.pid, r.Options)
	if held := int64(stat("curr_items")); held != keys {
		rig.Failf("memcached has kept %d of %d keys", held, keys)
	}
	return d
}

func memcachedStats(addr string) testkit.Info {
	conn := rig.Checked(net.Dial("tcp", addr))
	defer conn.Close()
	harness.Must(conn.SetDeadline(time.Now().Add(rig.ReplyTimeout)))
	rig.Checked(conn.Write([]byte("stats\r\n")))
	stats := testkit.Info{}
	for lines := bufio.NewScanner(conn); lines.Scan() && lines.Text() != "END"; {
		name, value, _ := strings.Cut(strings.TrimPrefix(lines.Text(), "STAT "), " ")
		stats[name] = value
	}
	return stats
}

// startKvrocks returns a filled Kvrocks in its best state for reads: with small blocks, and fully compacted.
func startKvrocks(r *rig.Rig) *diskStore {
	d := startDiskPeer(r, "kvrocks", func(port, dir string) []string {
		return []string{
			"--bind", harness.Host, "--port", port, "--dir", dir, "--workers", fmt.Sprint(len(r.Cores.Server)),
			"--rocksdb.block_cache_size", fmt.Sprint(peerMegabytes(r.Options)), "--rocksdb.block_size", "4096",
			"--rocksdb.compression", "no", "--rocksdb.write_options.disable_wal", "yes",
		}
	})
	s := harness.Attach(r.Scope, d.addr)
	d.protocol = traffic.RESP
	d.fetches = func() float64 { return s.Info("rocksdb").Float(r.Scope, "block_cache_data_miss") }

	sendChecked(d.addr, writing(d.protocol, &traffic.Counting{}, tierKeys(r.Options)))
	s.Do("COMPACT")
	rig.PollUntil(lookEvery, traffic.LoadTimeout, "the end of Kvrocks's compaction", func() bool {
		info := s.Info("rocksdb")
		jobs := info.Int(r.Scope, "num_running_compactions") + info.Int(r.Scope, "num_running_flushes")
		return info["is_compacting"] == "no" && jobs == 0
	})
	awaitRest(d.pid, r.Options)
	d.cpuPerRead(d.reading(r.Options, coldClients, 1)) // loads its indexes and filters
	return d
}
