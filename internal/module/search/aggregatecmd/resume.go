package aggregatecmd

import (
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/expr"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
)

// replanned is a cursor source that reruns the query for each read and continues at a resume point. Its memory
// therefore does not depend on the number of matches.
type replanned struct {
	*matchSource // matches is nil until a read needs it
	request      *search.Request
	resumePoint  *index.ResumePoint
	ended        bool
	err          error
}

func (s *replanned) attach(v *search.View) { s.view = v }

func (s *replanned) detach() (int, error) {
	s.view, s.matches, s.ahead = nil, nil, search.Lookahead{}
	s.texts.Reset()
	return 0, s.err
}

// Next implements aggregate.Source.
func (s *replanned) Next(values []expr.Value) (uint64, bool) {
	if s.matches == nil && !s.ended {
		s.matches, s.err = s.view.Match(s.request)
		s.ahead = search.NewLookahead(s.matches, s.view)
	}
	for s.err == nil && !s.ended {
		doc, found := s.seek(values)
		if s.view.Expired() { // after a timeout, the result of seek is unreliable
			return 0, false
		}
		s.view.NoteProgress()
		if !found {
			s.ended = true
			break
		}
		if s.resumePoint.Pass(s.view.Index(), doc) {
			return doc, true
		}
		clear(values)
	}
	return 0, false
}

// seek finds the first match from the resume point on, which may be a new document.
func (s *replanned) seek(values []expr.Value) (doc uint64, found bool) {
	from := s.resumePoint.Next()
	if from == postings.End {
		return 0, false
	}
	s.ahead.SkipTo(from)
	return s.matchSource.Next(values)
}

// Pin implements aggregate.Source.
func (s *replanned) Pin(doc uint64) string { return string(s.find(doc).Key()) }

// Locate implements aggregate.Source.
func (s *replanned) Locate(_ uint64, key string) (doc uint64, ok bool) {
	if d := s.view.Find([]byte(key)); d.Exists() {
		return d.ID(), true
	}
	return 0, false
}

// listRemaining returns all further matches as a list of keys.
func listRemaining(found *matchSource) (*keyList, error) {
	s := newKeyList(found.view, found.properties)
	values := make([]expr.Value, len(found.properties))
	for doc, ok := found.Next(values); ok; doc, ok = found.Next(values) {
		s.add(found.find(doc).Key(), values)
		if s.bytes > aggregate.MaxBytes {
			return nil, aggregate.ErrTooLarge
		}
		clear(values)
	}
	found.view.NoteProgress()
	return s, nil
}

func (s *keyList) attach(v *search.View) { s.view = v }

func (s *keyList) detach() (int, error) {
	s.view = nil
	s.texts.Reset()
	return s.bytes, nil
}
