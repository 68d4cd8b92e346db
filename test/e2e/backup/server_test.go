package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestRoundTrip(test *testing.T) {
	t := newTool(test)
	source := fill(harness.Sigrun.Start(t), classicData, sigrunData, []string{"SELECT 9", "DEBUG POPULATE 1000"})
	t.backup(source.Addr).ends(0, "Backed up 1,0")
	t.run("backup", "verify", t.store).ends(0, "is good")

	for _, aof := range []string{"appendonly no", "appendonly yes"} {
		n := harness.Sigrun.Start(t, aof)
		n.Run("SET old 1")
		n.Do("SAVE")
		dir := n.Process.Dir
		t.restore("--dir", dir, "--replace").ends(1, "a server is running")
		n.Kill()
		t.restore("--dir", dir).ends(1, "already contains data")
		t.restore("--dir", dir, "--replace").ends(0, "before-restore")
		n.Restart()
		t.wantEqual(source, n)
		harness.Sigrun.Start(t, aof, "dir "+filepath.Join(dir, "before-restore")).Expect(":1", "EXISTS", "old")
	}

	target := t.restored()
	t.wantEqual(source, target)
	target.Run("FT.DICTADD stale word")
	target.Run("SET stale 1")
	t.restore("--target", target.Addr).ends(1, "--replace")
	target.Expect(":1", "EXISTS", "stale")
	t.restore("--target", target.Addr, "--replace").ends(0, "Restored 1,0")
	t.wantEqual(source, target)
	target.Do("FLUSHALL")
	t.restore("--target", target.Addr).ends(1, "has functions")
}

func TestExpiryAfterTheBackup(test *testing.T) {
	t := newTool(test)
	source := harness.Sigrun.Start(t)
	fill(source, []string{
		"DEBUG SET-ACTIVE-EXPIRE 0", "SET gone 1 PX 1", "SET stays 1", "HSET some a 1 b 2", "HSET all a 1",
		"HPEXPIRE some 1 FIELDS 1 a", "HPEXPIRE all 1 FIELDS 1 a", "SET last 1 PX 2",
	})
	source.AwaitReply("EXISTS last", ":0")
	t.backup(source.Addr).ends(0, "4 keys")
	t.run("backup", "verify", t.store).ends(0, "expired after the backup")
	target := harness.Sigrun.Start(t)
	t.restore("--target", target.Addr).ends(0, "expired after the backup")
	target.AwaitReply("DBSIZE", ":2")
	target.Expect("*1\r\n$1\r\nb", "HKEYS", "some")
}

func TestIndexInDatabaseWithoutKeys(test *testing.T) {
	t := newTool(test)
	wide := harness.Sigrun.With("databases 100")
	source, target := fill(wide.Start(t), []string{"SELECT 99", "FT.CREATE i SCHEMA f TAG"}), wide.Start(t)
	t.backup(source.Addr).ends(0, "")
	t.restore("--target", target.Addr).ends(0, "")
	t.wantEqual(source, target)
}

func TestOtherServers(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Valkey, harness.Redis70, harness.Redis82, harness.Redis88} {
		t.Run(kind.Name, func(test *testing.T) {
			t := newTool(test)
			source, target := fill(harness.StartMember(t, kind), classicData), harness.StartMember(t, kind)
			t.backup(source.Addr).ends(0, "Backed up 6 keys")
			t.wantEqual(source, t.restored())
			t.restore("--target", target.Addr).ends(0, "Restored 6 keys")
			t.wantEqual(source, target)
			if _, err := os.Stat("/proc/self"); err == nil {
				t.restore("--dir", target.Process.Dir).ends(1, "a server is running")
			}
		})
	}
}

func TestTargetThatCannotHoldTheData(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := fill(harness.Sigrun.Start(t), []string{"SELECT 1"})
	addNoise(source, 24)
	t.backup(source.Addr).ends(0, "")

	narrow := fill(harness.Sigrun.Start(t, "databases 1"), classicData)
	t.restore("--target", narrow.Addr, "--replace").ends(1, "needs 2 databases")
	narrow.Expect(":6", "DBSIZE")

	small := harness.Sigrun.Start(t, "maxmemory 16mb")
	t.restore("--target", small.Addr).ends(1, "only a part")
	small.Run("CONFIG SET maxmemory-policy allkeys-random")
	small.Run("FLUSHALL SYNC")
	small.Run("FUNCTION FLUSH")
	t.restore("--target", small.Addr).ends(1, "has evicted")
}

func TestDamagedBackupChangesNothing(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), classicData)
	t.backup(n.Addr).ends(0, "")
	t.backup(n.Addr).ends(0, "")
	ids := t.list("complete")
	n.Run("SET later 1")
	for _, name := range []string{"shard-1.rdb.zst", "manifest.json"} {
		path := filepath.Join(t.store, ids[1], name)
		content, err := os.ReadFile(path)
		testkit.NoError(t, err)
		content[len(content)/2] ^= 1
		testkit.NoError(t, os.WriteFile(path, content, 0o600))

		dir := filepath.Join(t.TempDir(), "data")
		t.run("backup", "verify", t.store, "--all").ends(1, ids[0]+" is good")
		t.restore("--dir", dir).ends(1, name+" does not match")
		t.restore("--target", n.Addr, "--replace").ends(1, name+" does not match")
		n.Expect(":7", "DBSIZE")
		if _, err := os.Stat(dir); err == nil {
			t.Error("the directory was created")
		}
	}
	t.restored("--id", ids[0]).Expect(":6", "DBSIZE")
}

func TestKeepFailsIfABackupIsDamaged(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), classicData)
	t.backup(n.Addr).ends(0, "")
	t.backup(n.Addr).ends(0, "")
	damaged := t.list("complete")[1]
	testkit.NoError(t, os.Truncate(filepath.Join(t.store, damaged, "shard-1.rdb.zst"), 10))
	t.backup(n.Addr, "--keep", "2").ends(1, damaged+" is damaged")
	t.wantListed("complete", 2)
}

func TestBrokenTransferIsNoBackup(test *testing.T) {
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), []string{"DEBUG POPULATE 20000"})
	options := []string{"--name", "main", "--keep", "1"}
	t.backup(n.Addr, options...).ends(0, "")
	first := t.list("complete")[0]
	halfway := func() (*process, *harness.Proxy) {
		proxy := harness.NewProxy(t, n.Addr)
		proxy.HoldAfter(100_000)
		p := t.backup(proxy.Addr, options...)
		harness.Await(t, "a file", func() bool { return len(t.list("unfinished")) > 0 })
		return p, proxy
	}

	p, proxy := halfway()
	proxy.Cut()
	p.ends(1, "cannot use the snapshot")
	p, _ = halfway()
	p.Signal(os.Interrupt)
	p.ends(1, "interrupt")
	garbling := harness.NewFilteringProxy(t, n.Addr, harness.Filters{Replies: func(data []byte) []byte {
		return bytes.ReplaceAll(data, []byte("value:7"), []byte("value:8"))
	}})
	t.backup(garbling.Addr, options...).ends(1, "CRC")
	t.wantListed("unfinished", 0)

	p, _ = halfway()
	p.Signal(os.Kill)
	p.ends(-1, "")
	t.restore("--dir", t.TempDir()).ends(0, "20,000 keys from "+first)
}

func TestScheduleOutlivesItsSource(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	n := fill(harness.Sigrun.Start(t), classicData)
	p := t.backup(n.Addr, "--every", "50ms", "--keep", "2")
	p.Await("Removed", 1)
	n.Kill()
	p.Await("backup failed", 1)
	n.Restart()
	p.Await("(6 keys), because the source", 3)
	p.Signal(syscall.SIGTERM)
	p.ends(0, "")
	t.restore("--target", n.Addr, "--replace").ends(1, "restore with --id "+t.list("complete")[0])
	t.restored("--id", t.list("complete")[0]).Expect(":6", "DBSIZE")
}

func TestReplicaAndSentinel(test *testing.T) {
	t := newTool(test)
	f := harness.StartFleet(t, harness.Sigrun, harness.Sigrun)
	replica := f.Replicas[0]
	fill(f.Primary, classicData)
	f.Converge()
	sentinel := harness.StartSentinel(t, harness.Sigrun,
		"sentinel monitor main "+f.Primary.HostPort()+" 2\n"+harness.NeverDown+"\n")
	t.backup(sentinel.Addr).ends(1, "--sentinel main")
	t.backup(sentinel.Addr, "--sentinel", "other").ends(1, "no primary")
	t.backup(sentinel.Addr, "--sentinel", "main").ends(0, "6 keys")
	t.restore("--target", replica.Addr, "--replace").ends(1, "is a replica")

	t.backup(replica.Addr, "--name", "copy", "--keep", "1").ends(0, "6 keys")
	t.restore("--dir", t.TempDir()).ends(1, "choose with --name")
	f.Primary.Do("FLUSHALL")
	t.restore("--name", "copy", "--target", sentinel.Addr, "--sentinel", "main", "--replace").ends(0, "")
	f.Converge()
	replica.Expect(":6", "DBSIZE")

	f.Primary.Kill()
	replica.AwaitField("master_link_status", "down")
	t.backup(replica.Addr).ends(1, "not in sync")
}

func TestLoginStaysSecret(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	files, port := harness.NewTLSFiles(t), harness.FreePort(t)
	n := harness.Sigrun.Start(t, append(files.Settings(), "tls-port "+port)...)
	n.Run("ACL SETUSER backup on >%s +ping +info +replconf +psync", secret)
	url := "rediss://backup:" + secret + "@127.0.0.1:" + port
	tls := []string{"--source-cacert", files.CA, "--source-cert", files.Cert, "--source-key", files.Key}
	t.backup(url, tls...).ends(0, "")
	manifest, err := os.ReadFile(filepath.Join(t.store, t.list("complete")[0], "manifest.json"))
	if err != nil || strings.Contains(string(manifest), secret) {
		t.Errorf("got error %v and manifest %s, want a manifest without the password", err, manifest)
	}

	file := filepath.Join(t.TempDir(), "password")
	testkit.NoError(t, os.WriteFile(file, []byte(secret+"\n"), 0o600))
	t.env = []string{"SIGRUN_SOURCE_PASSWORD_FILE=" + file}
	t.backup("backup:@"+n.Addr).ends(0, "")
	t.backup("nobody:"+secret+"@"+n.Addr).ends(1, "cannot log in")
	for _, args := range [][]string{
		{url}, {url, t.store}, {t.store, "--keep", url}, {t.store, "--name", url}, {"s3://id:" + secret + "@bucket"},
		{"s3://bucket", "--s3-endpoint", "https://id:" + secret + "@localhost"},
	} {
		t.run(append([]string{"backup"}, args...)...).ends(2, "--help")
	}
}

func TestHopelessRestoreDeletesNothing(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	source := harness.Sigrun.Start(t)
	addNoise(source, 12)
	t.backup(source.Addr).ends(0, "")
	for _, blockedReason := range []string{
		"maxmemory 8mb", `rename-command RESTORE ""`, "user default on nopass ~* +@all -restore",
		"user default on nopass ~live +@all", "user default on nopass ~live ~s* +@all",
		"user default on nopass ~* +@all -function|flush",
	} {
		n := harness.Sigrun.StartWithFile(t, blockedReason+"\n")
		n.Run("SET live v")
		t.restore("--target", n.Addr, "--replace").ends(1, "Nothing has changed")
		n.Expect(":1", "EXISTS", "live")
	}
}

func TestValueThatAnOlderTargetCannotTakeDeletesNothing(test *testing.T) {
	t := newTool(test)
	target := harness.Redis70.Start(t, "proto-max-bulk-len 1mb")
	target.Run("SET live v")
	noise := make([]byte, 2<<20)
	rng.Read(noise)
	for reason, command := range map[string][]string{
		"fields that expire": strings.Fields("HSETEX odd EX 99999 FIELDS 1 f v"),
		"proto-max-bulk-len": {"SET", "odd", string(noise)},
	} {
		source := fill(harness.Sigrun.Start(t), classicData, []string{"SELECT 1"})
		source.Do(command...)
		t.backup(source.Addr, "--name", "main", "--accept-loss").ends(0, "")
		out := t.restore("--target", target.Addr, "--replace").ends(1, "Nothing has changed")
		if !strings.Contains(out, `"odd"`) || !strings.Contains(out, reason) {
			t.Errorf("the key or the reason %q is missing in:\n%s", reason, out)
		}
		target.Expect(":1", "EXISTS", "live")
	}
}

func TestMergedStores(test *testing.T) {
	t, old := newTool(test), test.TempDir()
	n := fill(harness.Sigrun.Start(t), classicData)
	for range 3 {
		t.run("backup", old, "--source", n.Addr).ends(0, "")
	}
	t.backup(n.Addr).ends(0, "")
	youngest := t.list("complete")[0]
	testkit.NoError(t, os.CopyFS(t.store, os.DirFS(old)))
	t.restore("--target", n.Addr, "--replace").ends(1, youngest+" has a later time")
	t.backup(n.Addr, "--keep", "2").ends(0, "Removed")
	t.restore("--id", youngest, "--dir", t.TempDir()).ends(0, "6 keys")
}

func TestSlipsOfARestore(test *testing.T) {
	t := newTool(test)
	t.backup(harness.Sigrun.Start(t).Addr).ends(0, "")
	t.restore("--id", "", "--dir", t.TempDir()).ends(2, "it is empty")
	t.restore("--skip-types", "HASH,lists", "--dir", t.TempDir()).ends(2, `no type "lists"`)
	t.restore("-p", "6379", "--dir", t.TempDir()).ends(2, "--target")
	dir := t.TempDir()
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "quorum"), nil, 0o600))
	t.restore("--dir", dir, "--replace").ends(0, "every other member")
}

func TestServerWithAnotherFileNameLoadsTheRestore(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		for _, name := range []string{"no SAVE", "yes NOSAVE", "yes SAVE"} {
			t.Run(kind.Name+" appendonly "+name, func(test *testing.T) {
				t := newTool(test)
				aof, shutdown, _ := strings.Cut(name, " ")
				n := kind.Start(t, "dbfilename prod.db", "appendonly "+aof, "repl-diskless-sync-delay 0")
				n.Run("SET k backup")
				t.backup(n.Addr).ends(0, "")
				n.Run("SET k later")
				n.Shutdown(shutdown)
				t.restore("--dir", n.Process.Dir, "--replace").ends(0, "")
				n.Restart()
				n.Expect("$6\r\nbackup", "GET", "k")
			})
		}
	}
}

func TestServerThatHadAnAOFOnceLoadsTheRestore(test *testing.T) {
	t, n := newTool(test), harness.Sigrun.Start(test)
	n.Run("SET k backup")
	t.addBackup(n)
	n.Run("CONFIG SET appendonly yes")
	n.AwaitSaves()
	n.Run("SET k later")
	n.Run("CONFIG SET appendonly no")
	n.Shutdown("SAVE")
	t.restore("--dir", n.Process.Dir, "--replace").ends(0, "")
	n.Restart()
	n.Expect("$6\r\nbackup", "GET", "k")
}

func TestKeysExpireAfterABackupWithAPosition(test *testing.T) {
	t, n := newTool(test), harness.StartFleet(test, harness.Sigrun, harness.Sigrun).Primary
	n.Run("DEBUG SET-ACTIVE-EXPIRE 0")
	n.Run("SET lasting v")
	n.Do("EVAL", "for i = 1, 20000 do redis.call('SET', i, i, 'PX', 1) end", "0")
	t.addBackup(n)
	t.restore("--target", harness.Sigrun.Start(t).Addr).ends(0, "Restored 1 key ")
}

func TestRestoreOutlastsAKill(test *testing.T) {
	t, n := newTool(test), harness.Sigrun.Start(test, "save 3600 1")
	n.Run("SET k backup")
	t.addBackup(n)
	t.restore("--target", n.Addr, "--replace").ends(0, "")
	n.Kill()
	n.Restart()
	n.Expect("$6\r\nbackup", "GET", "k")
}

func TestMistakenFolders(t *testing.T) {
	t.Parallel()
	t.Run("no path", func(test *testing.T) {
		t := newTool(test)
		for _, word := range []string{"ls", "s3:/bucket/x", "S3:bucket", "localhost:6380", "[::1]:6380"} {
			t.run("backup", word, "--source", "localhost:1").ends(2, "./"+word)
		}
	})
	t.Run("a single backup", func(test *testing.T) {
		t := newTool(test)
		const id = "20260101T000000Z-0123abcd"
		t.run("restore", filepath.Join(t.store, id), "--dir", t.TempDir()).ends(2, "--id "+id)
	})
	t.Run("the parent of members", func(test *testing.T) {
		t, parent := newTool(test), test.TempDir()
		testkit.NoError(t, os.MkdirAll(filepath.Join(parent, "7101", "quorum"), 0o700))
		t.backup(harness.Sigrun.Start(t).Addr).ends(0, "")
		t.restore("--dir", parent).ends(1, "7101 would not load the restored file")
	})
}
