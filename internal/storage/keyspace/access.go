package keyspace

import "sigrun/internal/storage/eviction"

// SetPolicy changes how keys are chosen for eviction; see eviction.Settings.Set.
func (ks *Keyspace) SetPolicy(p eviction.Policy, samples, logFactor, decay int) {
	ks.policy.Set(p, samples, logFactor, decay)
}

// Policy is the current policy.
func (ks *Keyspace) Policy() eviction.Policy { return ks.policy.Policy() }

// Access interprets the access bits of records, as of t's frozen time.
func (t *Txn) Access() *eviction.Clock { return &t.access }

// renew notes a change of k, under an LRM policy. A key that is being created is new anyway.
func (t *Txn) renew(k Key) {
	if o, exists := t.LookupRaw(k); exists {
		o.Rec.SetAccess(t.access.Fresh())
	}
}

// SetIdle sets the last access of k to that many seconds ago. It does nothing under an LFU policy.
func (t *Txn) SetIdle(k Key, seconds int64) {
	var l location
	if t.find(k, &l) {
		t.access.SetIdle(l.object().Rec, seconds)
	}
}

// SetFrequency sets the counter of k. It does nothing unless the policy is LFU.
func (t *Txn) SetFrequency(k Key, counter uint8) {
	var l location
	if t.find(k, &l) {
		t.access.SetFrequency(l.object().Rec, counter)
	}
}
