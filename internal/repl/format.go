package repl

// The RDB versions that replicas read, by the oldest server that does.
const (
	rdbRedis5  = 9
	rdbRedis70 = 10
	rdbRedis72 = 11
	rdbRedis74 = 12
	rdbValkey9 = 80
)

// Format describes a snapshot. Peers that need the same format share one.
type Format struct {
	Version             int  // of the RDB format
	Upgrade             bool // take the newest version if Version cannot hold the data
	NoKeys, NoFunctions bool
	ToDisk              bool // save it as the RDB file first, and send it with its length
}

// formats chooses formats, and learns from replicas that could not read one.
type formats struct {
	rejected map[Addr]rejection // hung up on a snapshot for Redis 7.0
	refusals map[Addr]string    // the last reason logged for refusing a replica
}

// rejection is the guess that a replica is older than Redis 7.0. It may have hung up for
// another reason, so the guess ends if the data does not fit the older format. Each wrong
// retry costs a snapshot, so each time the guess outlasts twice as many refusals.
type rejection struct {
	patience, refusals int
}

// maxPatience is about a minute, because a refused replica asks once a second.
const maxPatience = 64

func (r rejection) holds() bool { return r.refusals < r.patience }

// maxRemembered bounds both maps, because clients choose the keys.
const maxRemembered = 1024

func remember[V any](m *map[Addr]V, addr Addr, v V) {
	if *m == nil || len(*m) >= maxRemembered {
		*m = map[Addr]V{}
	}
	(*m)[addr] = v
}

func (f *formats) choose(p *peer, s *PrimarySettings) Format {
	o := &p.options
	format := Format{NoKeys: o.NoKeys, NoFunctions: o.NoFunctions}
	switch {
	case s.RDBVersion != 0:
		format.Version = s.RDBVersion
	case o.Version >= 9:
		format.Version = rdbValkey9
	case !o.EOF: // a tool, which gets the file that SAVE would write
		format.Version = s.FileVersion
	case o.Version > 0:
		format.Version = rdbRedis72
	case o.SnapshotOnly || p.legacy: // a backup must not fail for the sake of old readers
		format.Version, format.Upgrade = min(rdbRedis72, s.FileVersion), true
	case o.Redis8:
		format.Version = rdbRedis74
	case f.rejected[o.Addr].holds():
		format.Version = rdbRedis5
	default: // Redis 5 to 7.4 all introduce themselves alike
		format.Version = rdbRedis70
	}
	format.ToDisk = !o.EOF || !s.Diskless && !o.NoKeys && !o.SnapshotChannel && format.Version == s.FileVersion
	return format
}

// hungUp learns from a peer that closed its connection. If it had been sent a snapshot and
// never acknowledged it, it may be too old to read it.
func (f *formats) hungUp(p *peer) {
	if p.format.Version == rdbRedis70 && p.state != Waiting && !p.everAcked {
		patience := min(max(2*f.rejected[p.options.Addr].patience, 1), maxPatience)
		remember(&f.rejected, p.options.Addr, rejection{patience: patience})
	}
}

// refused notes that the data does not fit the format of p, and reports whether that is news.
func (f *formats) refused(p *peer, reason string) (news bool) {
	if r := f.rejected[p.options.Addr]; r.holds() {
		r.refusals++
		f.rejected[p.options.Addr] = r
	}
	news = f.refusals[p.options.Addr] != reason
	remember(&f.refusals, p.options.Addr, reason)
	return news
}

// synced forgets the past of a replica that has loaded a snapshot.
func (f *formats) synced(p *peer) {
	delete(f.rejected, p.options.Addr)
	delete(f.refusals, p.options.Addr)
}
