package clustermgr

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/cli/session"
)

// reshard moves a number of slots to one primary. planReshard decides which slots each source gives, and a mover moves
// them. It waits for gossip at the end, so that the next command finds the nodes in agreement.
func reshard(c *cluster) error {
	if inspect(c, c.nodes) > 0 {
		return errors.New("*** Please fix your cluster problems before resharding")
	}
	r := &resharding{cluster: c, count: c.options.Slots}
	for _, stage := range []func() error{r.chooseCount, r.chooseTarget, r.chooseSources, r.run} {
		if err := stage(); err != nil {
			return err
		}
	}
	return c.awaitGossip()
}

// resharding takes its parameters from the options, or else asks for them.
type resharding struct {
	*cluster
	count   int
	target  *node
	sources []*node
}

// chooseCount asks until the answer is in range, unless the options give a count.
func (r *resharding) chooseCount() error {
	for r.options.Slots == 0 && (r.count < 1 || r.count > hashslot.Slots) {
		answer, err := r.ask(fmt.Sprintf("How many slots do you want to move (from 1 to %d)? ", hashslot.Slots))
		if err != nil {
			return err
		}
		r.count, _ = strconv.Atoi(answer) // nonsense is out of range too
	}
	return nil
}

func (r *resharding) primary(id string) (*node, error) {
	if n := find(r.primaries(), id); n != nil {
		return n, nil
	}
	return nil, failf("*** The specified node (%s) is not known or not a primary, please retry.", id)
}

func (r *resharding) chooseTarget() (err error) {
	id := r.options.To
	if id == "" {
		if id, err = r.ask("What is the receiving node ID? "); err != nil {
			return err
		}
	}
	r.target, err = r.primary(id)
	return err
}

func (r *resharding) chooseSources() error {
	if r.options.From == "" {
		return r.askSources()
	}
	for _, id := range strings.FieldsFunc(r.options.From, func(c rune) bool { return c == ',' }) {
		if err := r.addSource(id); err != nil {
			return err
		}
	}
	return nil
}

func (r *resharding) askSources() error {
	r.say(plain, "Please enter all the source node IDs.\n"+
		"  Type 'all' to use all the nodes as source nodes for the hash slots.\n"+
		"  Type 'done' once you entered all the source nodes IDs.")
	for {
		id, err := r.ask(fmt.Sprintf("Source node #%d: ", len(r.sources)+1))
		if err != nil || id == "done" {
			return err
		}
		if err := r.addSource(id); err != nil || id == "all" {
			return err
		}
	}
}

// addSource takes the ID of a primary, or "all" for every one but the target. To name the target only prints a
// complaint.
func (r *resharding) addSource(id string) error {
	if id == "all" {
		r.sources = except(r.primaries(), r.target)
		return nil
	}
	n, err := r.primary(id)
	if n == r.target {
		r.say(bad, "*** It is not possible to use the target node as source node.")
	} else if err == nil && !slices.Contains(r.sources, n) {
		r.sources = append(r.sources, n)
	}
	return err
}

// run shows the plan, asks for approval, and moves the slots.
func (r *resharding) run() error {
	if len(r.sources) == 0 {
		return errors.New("*** No source nodes given, operation aborted.")
	}
	r.say(plain, "\nReady to move %d slots.\n  Source nodes:", r.count)
	for _, n := range r.sources {
		r.show(n, "    ")
	}

	r.say(plain, "  Destination node:")
	r.show(r.target, "    ")
	r.say(plain, "  Resharding plan:")
	plan := planReshard(r.sources, r.target, r.count)
	for _, t := range plan {
		r.say(plain, "    Moving slot range %s from %s", spaced(t.slots), t.source.ID)
	}

	if !r.options.Yes {
		answer, _ := r.ask("Do you want to proceed with the proposed reshard plan (yes/no)? ")
		if answer != "yes" {
			return session.ErrReported
		}
	}

	moved := 0
	for _, t := range plan {
		m := mover{cluster: r.cluster, source: t.source, target: t.target}
		if err := m.move(t.slots); err != nil {
			return err
		}
		moved += t.slots.Len()
	}
	if moved < r.count { // no error, because scripts ask for too many slots in order to empty a node
		r.session.Logf("Moved only %d of the %d slots, as planned above.", moved, r.count)
	}
	return nil
}
