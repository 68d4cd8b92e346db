package verify

import (
	"maps"
	"slices"

	"sigrun/internal/tools/shared/dataset"
)

// state is what one server holds under a key.
type state struct {
	kind   string
	expiry int64 // milliseconds since the epoch; negative for none
	exact  bool  // whether expiry is more than an estimate
	value  digest

	details digest // see reader.details
	opaque  bool   // the details could not be read
}

// expirySlack is how far estimated expiry times may be apart, in milliseconds.
const expirySlack = 2000

// differs says how s, of the source, differs from t, of the target; "" if it does not.
func (s state) differs(t state) string {
	switch {
	case s.kind == "none" && t.kind == "none":
		return ""
	case t.kind == "none":
		return "missing on the target"
	case s.kind == "none":
		return "only on the target"
	case s.kind != t.kind:
		return "the type differs"
	case !s.sameExpiry(t):
		return "the expiry differs"
	case !s.sameValue(t):
		return "the value differs"
	}
	return ""
}

func (s state) sameExpiry(t state) bool {
	bothExpire := s.expiry >= 0 && t.expiry >= 0
	estimated := !s.exact || !t.exact
	if bothExpire && estimated {
		return max(s.expiry-t.expiry, t.expiry-s.expiry) <= expirySlack
	}
	return s.expiry == t.expiry
}

func (s state) sameValue(t state) bool {
	detailsCount := exactDetails[s.kind] && !s.opaque && !t.opaque
	return s.value == t.value && (!detailsCount || s.details == t.details)
}

// changed reports whether later shows that somebody has written to the key.
func (s state) changed(later state) bool { return s.differs(later) != "" || s.details != later.details }

// Mismatch holds the states of a key that is not known to be equal, by side.
type Mismatch [2]state

// Kind is the key's type on the source.
func (m Mismatch) Kind() string { return m[source].kind }

// Reason says how the key differs. It is "" if the key is of an unknown type, or if only its
// details differ or cannot be read.
func (m Mismatch) Reason() string {
	if !dataset.IsKnownType(m.Kind()) {
		return ""
	}
	return m[source].differs(m[target])
}

// SameSource reports whether the source held the same in a later read.
func (m Mismatch) SameSource(later Mismatch) bool { return !m[source].changed(later[source]) }

// same reports whether both servers held the same in a later read.
func (m Mismatch) same(later Mismatch) bool {
	return m.SameSource(later) && !m[target].changed(later[target])
}

// AddTo notes the gap for a mismatch that has no Reason.
func (m Mismatch) AddTo(gaps Gaps) {
	if dataset.IsKnownType(m.Kind()) {
		gaps.AddDetails(m.Kind())
	} else {
		gaps.AddUnknownType(m.Kind())
	}
}

// unequal reports whether the two states fail to show that the key is equal.
func (m Mismatch) unequal() bool {
	s, t := m[source], m[target]
	detailsAgree := s.details == t.details && !s.opaque && !t.opaque
	return m.Reason() != "" || !dataset.IsKnownType(s.kind) || !detailsAgree
}

// Mismatches holds mismatches by key.
type Mismatches map[string]Mismatch

// Keys returns the keys in order.
func (m Mismatches) Keys() []string { return slices.Sorted(maps.Keys(m)) }
