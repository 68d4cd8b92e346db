package session

import (
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/notify/tracking"
)

// Push is a session's state for push messages: pub/sub messages, invalidations and the lines of MONITOR. Package exec
// delivers them.
type Push struct {
	Listener    *pubsub.Client   // nil until something may be sent to the session
	Undelivered []byte           // messages held while the session moves or is detached
	Tracker     *tracking.Client // nil unless CLIENT TRACKING is on
	Target      *tracking.Target // nil unless another client redirects invalidations here
	Caching     bool             // CLIENT CACHING applies to the next command
}

// Subscriptions is the number of subscriptions of one kind.
func (p *Push) Subscriptions(k pubsub.Kind) int {
	if p.Listener == nil {
		return 0
	}
	return p.Listener.Count(k)
}

// RedirectsTo is the ID of the client that receives the invalidations: 0 for the
// session itself, -1 if tracking is off.
func (p *Push) RedirectsTo() int64 {
	switch {
	case p.Tracker == nil:
		return -1
	case p.Tracker.Target == nil:
		return 0
	}
	return int64(p.Tracker.Target.ID)
}

// memory returns the bytes used by the subscriptions and the tracking state.
func (p *Push) memory() (n int) {
	if p.Listener != nil {
		n += p.Listener.Memory()
	}
	if p.Tracker != nil {
		n += p.Tracker.Memory()
	}
	return n
}

// Listener returns the pubsub.Client through which s receives messages, and creates it if needed.
func (s *Session) Listener() *pubsub.Client {
	if s.Push.Listener == nil {
		s.Push.Listener = s.registry.Hub.NewClient(s.Worker, s)
	}
	return s.Push.Listener
}

// TrackingTarget returns s as the receiver of other clients' invalidations.
func (s *Session) TrackingTarget() *tracking.Target {
	if s.Push.Target == nil {
		s.Push.Target = &tracking.Target{ID: s.ID, Owner: s.Listener()}
	}
	return s.Push.Target
}

// Subscribe subscribes s to a topic. It copies name.
func (s *Session) Subscribe(k pubsub.Kind, name []byte) {
	s.Listener().Subscribe(k, name)
	if s.Conn != nil {
		s.Conn.MarkSubscriber()
	}
	s.Set(Subscribed, s.Push.Listener.Total() > 0)
}

// Monitor shows all further commands to s. It returns false if s monitors already.
func (s *Session) Monitor() bool {
	if s.Is(Monitoring) {
		return false
	}
	s.Subscribe(pubsub.Monitor, nil)
	s.Set(Monitoring, true)
	return true
}

// StopListening ends all subscriptions and MONITOR.
func (s *Session) StopListening() {
	if s.Push.Listener != nil {
		s.Push.Listener.Leave()
		s.Set(Subscribed|Monitoring, false)
	}
}

// StopTracking turns CLIENT TRACKING off. The keys that s has read stay in the
// tracking table until they change.
func (s *Session) StopTracking() {
	if c := s.Push.Tracker; c != nil {
		s.registry.Tracking.Disable(c)
		s.Push.Tracker, s.Push.Caching = nil, false
	}
}
