package config

import (
	"errors"
	"fmt"
	"slices"
)

// Caller describes the client that changes a setting.
type Caller struct {
	Local   bool // on this machine: by loopback, by a Unix socket, or the server itself
	Loading bool // the data set is being loaded
	// Group says that the values come from Preview on a group's leader. Each is whole, and replaces all pairs. They
	// have been checked together there, and arrive one by one.
	Group bool
}

// ErrLoading means that a setting cannot be changed while the data set loads. The client gets the usual LOADING error.
var ErrLoading = errors.New("the data set is being loaded")

// A SetError says why nothing was set.
type SetError struct {
	Name   string // as the client or the table spells it
	Reason string // "" if the name is unknown
}

// Error returns the text of the error reply, without the error code.
func (e *SetError) Error() string {
	if e.Reason == "" {
		return fmt.Sprintf("Unknown option or number of arguments for CONFIG SET - '%s'", e.Name)
	}
	return fmt.Sprintf("CONFIG SET failed (possibly related to argument '%s') - %s", e.Name, e.Reason)
}

// change holds the old and new value of one setting during Set.
type change struct {
	entry
	old, new stored
}

// update is one call of Set. It holds the lock of its store.
type update struct {
	store   *Store
	changes []change
}

// Set answers CONFIG SET: it sets all of pairs or none. The error is a
// *SetError or ErrLoading.
func (s *Store) Set(pairs []Pair, who Caller) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := update{store: s}
	if err := u.admit(pairs, who); err != nil {
		return err
	}
	if err := u.parseAll(pairs, who); err != nil {
		return err
	}
	return u.apply()
}

// Preview returns what Set would make of pairs, without changing anything: each setting under its own name, with its
// whole new value. It runs no hook. Its errors are those of Set.
func (s *Store) Preview(pairs []Pair, who Caller) ([]Pair, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := update{store: s}
	if err := u.admit(pairs, who); err != nil {
		return nil, err
	}
	if err := u.parseAll(pairs, who); err != nil {
		return nil, err
	}
	results := make([]Pair, len(u.changes))
	for i, c := range u.changes {
		results[i] = Pair{Name: table[c.id].name, Value: table[c.id].kind.text(c.new)}
	}
	return results, nil
}

// admit finds the settings that pairs name and refuses those that the caller
// may not set. It reports the first mistake.
func (u *update) admit(pairs []Pair, who Caller) error {
	for _, p := range pairs {
		e, found := findEntry(p.Name)
		if !found {
			return &SetError{Name: p.Name}
		}
		switch r := &table[e.id]; {
		case r.has(Immutable):
			return &SetError{p.Name, "can't set immutable config"}
		case r.has(Protected) && !u.store.Allows(EnableProtectedConfigs, who.Local):
			return &SetError{p.Name, "can't set protected config"}
		case r.has(DenyLoading) && who.Loading:
			return ErrLoading
		}
		if slices.ContainsFunc(u.changes, func(c change) bool { return c.name == e.name }) {
			return &SetError{p.Name, "duplicate parameter"}
		}
		u.changes = append(u.changes, change{entry: e})
	}
	return nil
}

// parseAll fills in the old and new values. A setting may be named twice, by
// its name and by its older one: then the second builds upon the first.
func (u *update) parseAll(pairs []Pair, who Caller) error {
	for i := range u.changes {
		c := &u.changes[i]
		c.old = u.store.value(c.id)
		for _, earlier := range u.changes[:i] {
			if earlier.id == c.id {
				c.old = earlier.new
			}
		}
		in := u.store.machine().input([]string{pairs[i].Value}, c.old)
		in.whole = who.Group
		var err error
		c.new, err = table[c.id].parse(in)
		if err != nil {
			return &SetError{c.name, err.Error()}
		}
	}
	if who.Group {
		return nil
	}
	return u.checkDatabases()
}

// apply publishes the changes and runs the hooks. If a hook fails, it rolls everything back.
func (u *update) apply() error {
	for _, c := range u.changes {
		u.store.publish(c.id, c.new)
	}
	ran, err := u.runHooks()
	if err != nil {
		name := ran[len(ran)-1].name
		u.store.log(LevelWarning, "Failed applying new configuration. Possibly related to new "+name+
			" setting. Restoring previous settings.")
		u.rollBack(ran)
		return &SetError{name, err.Error()}
	}
	for _, c := range u.changes {
		u.store.given[c.id] = true
		if !c.new.same(c.old) {
			u.store.warnIneffective(c.id)
		}
	}
	return nil
}

// call records a hook that ran, and the name of the setting that triggered it.
type call struct {
	hook int // index in Store.hooks
	name string
}

// runHooks calls each hook that one of the changes concerns once, in the order
// of the changes, and stops at the first error. It returns its calls.
func (u *update) runHooks() (ran []call, err error) {
	for _, c := range u.changes {
		if c.new.same(c.old) && !table[c.id].has(Volatile) {
			continue
		}
		for i, h := range u.store.hooks {
			if !slices.Contains(h.ids, c.id) || slices.ContainsFunc(ran, func(o call) bool { return o.hook == i }) {
				continue
			}
			ran = append(ran, call{i, c.name})
			if err := h.apply(); err != nil {
				return ran, err
			}
		}
	}
	return ran, nil
}

// rollBack restores the old values, and reruns the hooks in ran.
func (u *update) rollBack(ran []call) {
	for _, c := range slices.Backward(u.changes) {
		u.store.publish(c.id, c.old)
	}
	u.store.rollingBack = true
	defer func() { u.store.rollingBack = false }()
	for _, c := range ran {
		if err := u.store.hooks[c.hook].apply(); err != nil {
			u.store.log(LevelWarning, "Failed applying restored failed CONFIG SET command: "+c.name+": "+err.Error())
		}
	}
}

// RollingBack tells a hook whether it is being called to restore the old values after a failed Set.
func (s *Store) RollingBack() bool { return s.rollingBack }

// Assign changes a setting on the server's own behalf, as REPLICAOF does. It ignores flags such as Immutable and runs
// no hooks. It fails only if words is not a valid value.
func (s *Store) Assign(id ID, words ...string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	v, err := table[id].parse(s.machine().input(words, s.value(id)))
	if err != nil {
		return err
	}
	s.given[id] = true
	s.publish(id, v)
	return nil
}
