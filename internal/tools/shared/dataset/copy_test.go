package dataset

import (
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

// rig is a source and a target, with a connection to each.
type rig struct {
	Pair
	from, to *harness.Node
}

func connect(t *testing.T, n *harness.Node) *remote.Conn {
	conn := &remote.Conn{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
	t.Cleanup(conn.Close)
	return conn
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	r := &rig{from: harness.Sigrun.Start(t), to: harness.Sigrun.Start(t)}
	r.Source, r.Target = connect(t, r.from), connect(t, r.to)
	return r
}

func (r *rig) copier() *Copier { return New(r.Pair, client.Info(r.to.Info("server"))) }

func copyKeys(t *testing.T, c *Copier, keys ...string) error {
	if err := c.CopyKeys(t.Context(), 0, keys); err != nil {
		return err
	}
	return c.Flush(t.Context())
}

func TestCopyKeysOverwritesAndDeletes(t *testing.T) {
	r := newRig(t)
	r.from.Run("SET expiring new PXAT 99999999999999")
	r.from.Run("RPUSH lasting a b")
	r.to.Run("MSET expiring old gone old")
	r.to.Run("SET lasting old EX 1000")

	testkit.NoError(t, copyKeys(t, r.copier(), "expiring", "gone", "lasting"))
	r.to.Expect("+"+r.from.Digest(), "DEBUG", "DIGEST")
	r.to.Expect(":99999999999999", "PEXPIRETIME", "expiring")
	r.to.Expect(":-1", "PEXPIRETIME", "lasting")
}

func TestCopyKeysCanKeepExistingKeys(t *testing.T) {
	r := newRig(t)
	r.from.Run("MSET both new source new")
	r.to.Run("MSET both old target old")
	c := r.copier()
	c.KeepsExisting = true

	testkit.NoError(t, copyKeys(t, c, "both", "target", "source"))
	r.to.Expect("*3\r\n$3\r\nold\r\n$3\r\nold\r\n$3\r\nnew", "MGET", "both", "target", "source")
}

func TestRefusalNamesTheKey(t *testing.T) {
	r := newRig(t)
	r.from.Run("MSET allowed v forbidden v")
	r.to.Run("ACL SETUSER default resetkeys ~allowed")

	err := copyKeys(t, r.copier(), "allowed", "forbidden")
	if !remote.Refused(err, "NOPERM") || !strings.Contains(err.Error(), `cannot copy the key "forbidden"`) {
		t.Errorf("got %v, want a refusal that names the second key", err)
	}
}

func TestServerWithoutExpireTimeGivesAnAbsoluteExpiry(t *testing.T) {
	r := newRig(t)
	r.from.Run("SET expiring v PXAT 99999999999999")
	r.from.Run("SET lasting v")
	r.from.Run("ACL SETUSER default -pexpiretime")
	dumper, keys := DumperFor(client.Info{"redis_version": "6.2.6"}), []string{"expiring", "lasting"}

	replies, err := r.Source.Pipeline(t.Context(), dumper.Commands(keys)...)
	testkit.NoError(t, err)
	values, err := dumper.Parse(r.Source, keys, replies)
	testkit.NoError(t, err)
	const tolerance = 600_000 // milliseconds; the time of the reply counts, and the machine may stall
	if late := values[0].Expiry - 99999999999999; late < -tolerance || late > tolerance {
		t.Errorf("the expiry is off by %d ms", late)
	}
	if values[1].Expiry > 0 {
		t.Errorf("a lasting key expires at %d", values[1].Expiry)
	}
}

func TestTrialFindsUnsupportedTypesAndWritesNothing(t *testing.T) {
	r := newRig(t)
	r.from.Run("SET plain new")
	r.from.Run("HSETEX fields EX 1000 FIELDS 1 f v")
	r.to.Run("SET plain old")
	digest := r.to.Digest()
	trial := NewTrial(r.Target, client.Info{"redis_version": "7.0.15"}, nil)

	_, err := trial.TryKeys(t.Context(), r.Source, 0, []string{"plain", "fields"})
	testkit.NoError(t, err)
	if len(trial.Unsupported) != 1 || trial.Unsupported["hash"] == nil {
		t.Errorf("unsupported types = %v, want only the hash with expiring fields", trial.Unsupported)
	}
	r.to.Expect("+"+digest, "DEBUG", "DIGEST")
}

func TestDumpVersion(t *testing.T) {
	for _, c := range []struct {
		info client.Info
		want int
	}{
		{client.Info{}, rdb.VersionRedis5},
		{client.Info{"redis_version": "6.2.6"}, rdb.VersionRedis5},
		{client.Info{"redis_version": "7.0.15"}, rdb.VersionRedis70},
		{client.Info{"redis_version": "8.2.1"}, rdb.VersionRedis74},
		{client.Info{"redis_version": "8.10.0"}, rdb.VersionRedis88},
		{client.Info{"redis_version": "7.2.4", "valkey_version": "8.1.0"}, rdb.VersionRedis72},
		{client.Info{"redis_version": "7.2.4", "valkey_version": "9.1.2"}, rdb.Version},
		{client.Info{"redis_version": "7.2.4", "valkey_version": "10.0.0"}, rdb.VersionValkey92},
	} {
		if got := DumpVersion(c.info); got != c.want {
			t.Errorf("DumpVersion(%v) = %d, want %d", c.info, got, c.want)
		}
	}
}

// Each pipeline costs a round trip, and in a quorum group a sync of the disks.
func TestSmallValuesShareAPipeline(t *testing.T) {
	r := newRig(t)
	r.from.Run("DEBUG POPULATE 3000")
	pipelines := 0
	r.Target.BeforeSend = func(commands []remote.Command) {
		if commands[0][0] == "RESTORE" {
			pipelines++
		}
	}

	testkit.NoError(t, copyKeys(t, r.copier(), r.from.Run("KEYS *").Texts()...))
	r.to.Expect("+"+r.from.Digest(), "DEBUG", "DIGEST")
	if pipelines != 1 {
		t.Errorf("the values took %d pipelines, want 1", pipelines)
	}
}
