package quorum

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
	"sigrun/test/robustness/models"
)

const (
	// epochLength is how long clients use the same keys. An unanswered call stays open for ever, and doubles the work
	// of the checker. So each epoch is a history of its own, and a client adds at most one such pipeline to it.
	epochLength = time.Second
	checkLimit  = time.Minute // to explain one history
)

// histories is the calls of a workload that Porcupine checks.
type histories struct {
	calls journal[epochCall]
}

type epochCall struct {
	epoch int
	porcupine.Operation
}

func (r *round) epoch() int { return int(r.now() / epochLength) }

// book records a call. One that was refused never takes effect, and one without a reply may do so at any later time.
func (h *histories) book(c *client, epoch int, o outcome, input, output any) {
	op := porcupine.Operation{
		ClientId: c.id, Input: input, Output: output, Call: int64(o.sent), Return: int64(o.answered),
	}
	switch o.state {
	case ledger.Refused:
		return
	case ledger.Unknown:
		op.Return = math.MaxInt64
	}
	h.calls.add(epochCall{epoch, op})
}

// leaveEpoch makes a client that has lost its connection wait for the next epoch.
func (c *client) leaveEpoch(epoch int) {
	if c.conn == nil {
		time.Sleep(time.Duration(epoch+1)*epochLength - c.round.now())
	}
}

func (h *histories) byEpoch() map[int][]porcupine.Operation {
	all := map[int][]porcupine.Operation{}
	for _, call := range h.calls.entries {
		all[call.epoch] = append(all[call.epoch], call.Operation)
	}
	return all
}

func (h *histories) epochs() []int { return slices.Sorted(maps.Keys(h.byEpoch())) }

// check has Porcupine explain each epoch. finalRead returns the call that has read the ith of them at the end.
func (h *histories) check(r *round, model porcupine.Model, finalRead func(i int) (input, output any)) {
	all, end := h.byEpoch(), int64(r.now())
	for i, epoch := range h.epochs() {
		input, output := finalRead(i)
		history := append(all[epoch], porcupine.Operation{Input: input, Output: output, Call: end, Return: end + 1})
		switch porcupine.CheckOperationsTimeout(model, history, checkLimit) {
		case porcupine.Ok:
			r.explained++
		case porcupine.Unknown:
			r.undecided++
		case porcupine.Illegal:
			r.blame(stale, "no order explains epoch %d:\n%s", epoch, describe(model, history))
		}
	}
}

func describe(model porcupine.Model, history []porcupine.Operation) string {
	slices.SortStableFunc(history, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var text strings.Builder
	for _, o := range history {
		fmt.Fprintf(&text, "%v to %v, client %d: %s\n",
			time.Duration(o.Call), time.Duration(o.Return), o.ClientId, model.DescribeOperation(o.Input, o.Output))
	}
	return text.String()
}

// registers is the workload of models.CrashModel: counters, lists and fields, alone and in transactions and scripts.
type registers struct {
	histories
	prefix string
}

func (w *registers) start(r *round) {
	w.prefix = r.prefix + "registers:"
	r.spawn(4, r.public, w.step)
}

func (w *registers) prefixOf(epoch int) string { return w.prefix + strconv.Itoa(epoch) + ":" }

func (w *registers) commands(epoch int, steps []models.Step) (commands [][]string) {
	for _, step := range steps {
		words := step.Command()
		words[1] = w.prefixOf(epoch) + words[1]
		commands = append(commands, words)
	}
	return commands
}

// output is the replies to the steps of a call, as the model has them.
func (w *registers) output(epoch int, replies ...testkit.Reply) string {
	var all []string
	for _, reply := range replies {
		all = append(all, strings.TrimPrefix(models.Plain(reply), w.prefixOf(epoch))) // BLPOP names its key
	}
	return strings.Join(all, ";")
}

func (w *registers) step(c *client) {
	epoch := c.round.epoch()
	var calls [][]models.Step
	var requests []request
	for range 1 + c.pick(2) {
		steps := models.RandomSteps(c.chance, c.next)
		r := request(w.commands(epoch, steps))
		if len(steps) > 1 {
			r = c.atomically(r...)
		}
		calls, requests = append(calls, steps), append(requests, r)
	}
	for i, o := range c.call(requests...) {
		switch steps := calls[i]; {
		case o.state == ledger.Acked && len(steps) > 1:
			w.book(c, epoch, o, steps, w.output(epoch, o.Elems...))
		case o.state == ledger.Acked:
			w.book(c, epoch, o, steps, w.output(epoch, o.Reply))
		case len(steps) > 1 || !steps[0].Reads():
			w.book(c, epoch, o, steps, models.LostReply)
		}
	}
	c.leaveEpoch(epoch)
}

func (w *registers) queries() (all [][]string) {
	for _, epoch := range w.epochs() {
		all = append(all, w.commands(epoch, models.ReadAll())...)
	}
	return all
}

func (w *registers) judge(r *round, final []testkit.Reply) {
	reads, epochs := models.ReadAll(), w.epochs()
	w.check(r, models.CrashModel, func(i int) (input, output any) {
		return reads, w.output(epochs[i], final[i*len(reads):][:len(reads)]...)
	})
}

// expiring is the workload of models.KeyModel, on one key in each epoch. A process may be stopped between a look at the
// clock and its use, so the calls carry no real times. A key may then expire at any moment, but never come back.
type expiring struct {
	histories
	prefix string
}

// expiringOps are operations whose effect the model knows without a reply. Most are reads.
var expiringOps = []models.Op{
	models.Set, models.SetTTL, models.SetTTL, models.GetDel, models.Get, models.Get, models.Get, models.Get, models.Get,
}

func (w *expiring) start(r *round) {
	w.prefix = r.prefix + "expiring:"
	r.spawn(3, r.public, w.step)
}

func (w *expiring) key(epoch int) string { return w.prefix + strconv.Itoa(epoch) }

func timeless(op models.Op) models.Call { return models.Call{Op: op, Answered: math.MaxInt64 / 2} }

func (w *expiring) step(c *client) {
	const maxTTL = 30 // milliseconds
	epoch := c.round.epoch()
	call := timeless(expiringOps[c.pick(len(expiringOps))])
	call.Value, call.TTL = c.next(), int64(1+c.pick(maxTTL))
	switch o := c.do(call.Command(w.key(epoch))...); {
	case o.state == ledger.Acked:
		w.book(c, epoch, o, call, call.Told(o.Reply))
	case call.Op != models.Get:
		w.book(c, epoch, o, call, models.Reply{})
	}
	c.leaveEpoch(epoch)
}

func (w *expiring) queries() (all [][]string) {
	for _, epoch := range w.epochs() {
		all = append(all, timeless(models.GetDel).Command(w.key(epoch))) // so that none expires under DEBUG DIGEST
	}
	return all
}

func (w *expiring) judge(r *round, final []testkit.Reply) {
	read := timeless(models.GetDel)
	w.check(r, models.KeyModel, func(i int) (input, output any) { return read, read.Told(final[i]) })
}
