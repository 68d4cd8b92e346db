package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/tools/console/keys"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/topology"
)

const (
	idleLimit     = time.Hour // time without a keystroke or click; polling does not count
	absoluteLimit = 12 * time.Hour
	unlockedFor   = 10 * time.Minute

	// maxSessions is how many sessions one person has. A further login ends the oldest.
	maxSessions = 16
	// maxRequests is how many requests of a session run at once. Each may hold a connection to a server.
	maxRequests = 16
	tokenDigits = 64
)

// session is one login.
type session struct {
	Credentials
	owner    bool   // signed in with the one-time link
	identity string // the SSO identity that every request must carry; "" without SSO

	ctx context.Context // ends with the session
	end context.CancelFunc

	began         clock.Mono
	active        clock.Atomic[clock.Mono]
	unlockedUntil clock.Atomic[clock.Mono]

	running  chan struct{} // semaphore that limits concurrent requests
	gateway  *gateway.Gateway
	trees    keys.Counter
	prompts  prompts
	bulkJobs bulkJobs
	topology atomic.Pointer[topology.Topology] // the most recently discovered topology
}

// newSession returns a session that is not registered yet. The caller must end it or add it.
func (c *Console) newSession(login Credentials) *session {
	seed := c.Server.As(login.User, login.Password)
	login.User = cmp.Or(login.User, "default")
	s := &session{Credentials: login, began: c.Clock.Mono(), gateway: gateway.New(seed, c.Clock)}
	s.running = make(chan struct{}, maxRequests)
	s.active.Store(s.began)
	s.ctx, s.end = context.WithCancel(context.Background())
	context.AfterFunc(s.ctx, s.gateway.Close)
	context.AfterFunc(s.ctx, s.prompts.closeAll)
	s.gateway.TrustsAll = c.TrustNodes
	s.gateway.Discover = func(ctx context.Context) { _, _ = s.findTopology(ctx) } // on error, the node stays unknown
	return s
}

func (s *session) hasEnded(now clock.Mono) bool {
	return s.ctx.Err() != nil || now.Sub(s.active.Load()) >= idleLimit || now.Sub(s.began) >= absoluteLimit
}

// fallbackNodes is how many other nodes are asked for the topology while the seed is down.
const fallbackNodes = 3

func (s *session) findTopology(ctx context.Context) (*topology.Topology, error) {
	starts := []string{s.gateway.Seed()}
	if last := s.topology.Load(); last != nil {
		// The nodes that have answered come first. In a cluster of groups, each of them is in another shard.
		asked := slices.DeleteFunc(slices.Clone(last.Nodes), func(n *topology.Node) bool { return !n.Asked })
		for _, n := range append(asked, last.Nodes...) {
			knowsAll := last.Kind != "sentinel" || n.Role == topology.Sentinel
			if knowsAll && !slices.Contains(starts, n.Addr) && n.Error == "" && len(starts) <= fallbackNodes {
				starts = append(starts, n.Addr)
			}
		}
	}
	found, err := topology.Find(ctx, s.gateway, starts...)
	if err == nil {
		s.topology.Store(found)
	}
	return found, err
}

// digest is the hash of a token. Comparing digests instead of tokens prevents timing attacks.
type digest [sha256.Size]byte

func digestOf(token string) digest { return sha256.Sum256([]byte(token)) }

// sessions is the sessions of a console. It is safe for concurrent use. The zero value is empty.
type sessions struct {
	mu      sync.Mutex
	byToken map[digest]*session
}

// add registers a session, and returns its token.
func (all *sessions) add(s *session) (token string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byToken == nil {
		all.byToken = map[digest]*session{}
	}
	var oldest *session
	count := 0
	for _, other := range all.byToken {
		if other.User != s.User || other.identity != s.identity || other.ctx.Err() != nil {
			continue
		}
		count++
		if oldest == nil || other.began < oldest.began {
			oldest = other
		}
	}
	if count >= maxSessions {
		oldest.end()
	}
	token = rng.Hex(tokenDigits)
	all.byToken[digestOf(token)] = s
	return token
}

// find returns the session of a token, or nil.
func (all *sessions) find(token string, now clock.Mono) *session {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byToken[digestOf(token)]; s != nil && !s.hasEnded(now) {
		return s
	}
	return nil
}

// remove ends the sessions that unwanted selects.
func (all *sessions) remove(unwanted func(*session) bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byToken, func(_ digest, s *session) bool {
		if unwanted(s) {
			s.end()
		}
		return s.ctx.Err() != nil
	})
}

// enter waits until the session may run one more request. Unless it fails, the caller must call leave.
func (s *session) enter(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, gateway.Timeout)
	defer cancel()
	select {
	case s.running <- struct{}{}:
		return nil
	case <-ctx.Done():
		return &failure{http.StatusTooManyRequests, "busy", "This session has too many requests in progress."}
	}
}

func (s *session) leave() { <-s.running }
