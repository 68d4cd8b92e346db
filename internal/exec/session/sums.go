package session

// Sums are totals over all clients. They are maintained incrementally, so reading them visits no session.
// Session.Measure updates Memory and Peaks; each loop calls it for all its sessions in rounds of one second.
type Sums struct {
	Peaks          // maxima over the current and the previous round
	Memory   int64 // the sum of Usage.Memory
	Watching int64 // clients that watch keys, none of which has changed
}

// Peaks are the most input and output that any one client had waiting, in bytes.
type Peaks struct{ Unread, Unsent int }

func (p *Peaks) raise(to Peaks) {
	p.Unread = max(p.Unread, to.Unread)
	p.Unsent = max(p.Unsent, to.Unsent)
}

// Sums returns the present figures. The caller holds all worker locks.
func (r *Registry) Sums() Sums {
	sums := Sums{Memory: r.Host.Clients.Load()}
	for i := range r.ByLoop {
		loopSessions := &r.ByLoop[i]
		sums.raise(loopSessions.thisRound)
		sums.raise(loopSessions.lastRound)
		sums.Watching += loopSessions.watching.Load()
	}
	return sums
}

// BeginRound says that all sessions of r have been measured since the last call. Older peaks are forgotten.
func (r *LoopSessions) BeginRound() { r.lastRound, r.thisRound = r.thisRound, Peaks{} }
