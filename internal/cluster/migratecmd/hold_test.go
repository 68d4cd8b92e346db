package migratecmd_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/cluster/migratecmd"
	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// fakeIndex stands for a search index.
type fakeIndex struct {
	keyspace.Indexer
	changed func()
}

func (fakeIndex) Covers(int, []byte) bool    { return true }
func (fakeIndex) Preserves(int, []byte) bool { return false }
func (f fakeIndex) Changed(keyspace.Changes) { f.changed() }

// A query trusts the search index once MIGRATE has released the slot, so the index must have dropped the key by then.
func TestSlotIsHeldUntilIndexesHaveDroppedTheKey(t *testing.T) {
	target := testkit.StartSigrun(t, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(testkit.FreePort(t)))
	target.Dial(t).MustDo("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	testkit.Eventually(t, "the target serves its slots", func() bool { return !target.Do("GET", "k").IsError() })

	for name, origin := range map[string]command.Origin{"alone": 0, "in a transaction": command.FromTransaction} {
		t.Run(name, func(t *testing.T) {
			var steps []string
			r, pool := exectest.New(t), new(migratecmd.Pool)
			defer pool.Close()
			r.Handlers["migrate"] = migratecmd.Handlers(migratecmd.Options{
				Confirm: func(*command.Ctx) (func(context.Context) bool, error) {
					return func(context.Context) bool { return true }, nil
				},
				Pool:     pool,
				Outgoing: new(migratecmd.Outgoing),
				HoldWrites: func(int) func() {
					steps = append(steps, "held")
					return func() { steps = append(steps, "released") }
				},
			})["migrate"]
			s := r.Connect()
			r.Tx.LockAll()
			testkit.NoError(t, r.Handlers["set"](r.Load(s, "SET k v")))
			r.Tx.Global().SetIndexer(fakeIndex{changed: func() { steps = append(steps, "indexed") }})
			r.Tx.Unlock()

			line := fmt.Sprintf("MIGRATE 127.0.0.1 %d k 0 60000 REPLACE", target.Port)
			c := r.Load(s, line)
			c.Origin = origin
			r.Tx.Lock(c.Keys)
			err := c.Spec.Run(c)
			if wait := command.WaitOf(err); wait != nil {
				wait.Until.Await()
				err = wait.Then(r.Load(s, line))
				wait.Ended()
			}
			r.Tx.Unlock()
			testkit.NoError(t, err)
			exectest.Equal(t, "the steps", strings.Join(steps, ", "), "held, indexed, released")
		})
	}
}
