package s3test

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// version is one version of an object, or a delete marker.
type version struct {
	id       string // "null" without versioning
	content  []byte
	modified time.Time

	isMarker, isArchived, isLocked bool
}

func etag(content []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(content)) }

// Put stores an object.
func (s *Server) Put(key string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(key, &version{content: content})
}

// Stored returns a key for each version or delete marker whose key contains part, in order.
func (s *Server) Stored(part string) (keys []string) {
	s.change(part, func(key string, _ *version) { keys = append(keys, key) })
	return keys
}

// Archive moves the objects whose keys contain part to Glacier, or back.
func (s *Server) Archive(part string, isArchived bool) {
	s.change(part, func(_ string, v *version) { v.isArchived = isArchived })
}

// Lock retains the objects whose keys contain part. The mode is that of governance, which a client can ask to bypass.
func (s *Server) Lock(part string) {
	s.change(part, func(_ string, v *version) { v.isLocked = true })
}

func (s *Server) change(part string, visit func(key string, v *version)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.keys("") {
		if strings.Contains(key, part) {
			for _, v := range s.versions[key] {
				visit(key, v)
			}
		}
	}
}

// keys returns the keys with a prefix in order, even those whose newest version is a delete marker.
func (s *Server) keys(prefix string) []string {
	keys := slices.Sorted(maps.Keys(s.versions))
	return slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func (s *Server) newID() string {
	s.lastID++
	return strconv.Itoa(s.lastID)
}

func (s *Server) add(key string, v *version) {
	v.id, v.modified = s.newID(), time.Now().UTC()
	if !s.options.Versioned {
		v.id = "null"
		delete(s.versions, key)
	}
	s.versions[key] = append(s.versions[key], v)
}

func (s *Server) newest(key string) *version {
	if all := s.versions[key]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

func (s *Server) putObject(w http.ResponseWriter, r request) {
	s.add(r.key, &version{content: r.body})
	w.Header().Set("ETag", etag(r.body))
}

func (s *Server) getObject(w http.ResponseWriter, r request) {
	switch v := s.newest(r.key); {
	case v == nil:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	case v.isMarker:
		w.Header().Set("X-Amz-Delete-Marker", "true")
		refuse(w, http.StatusNotFound, "NoSuchKey")
	case v.isArchived && r.Method == http.MethodGet:
		refuse(w, http.StatusForbidden, "InvalidObjectState")
	default:
		w.Header().Set("ETag", etag(v.content))
		http.ServeContent(w, r.Request, "", v.modified, bytes.NewReader(v.content)) // knows Range and If-Match
	}
}

func (s *Server) deleteObject(w http.ResponseWriter, r request) {
	if s.options.Versioned {
		s.add(r.key, &version{isMarker: true})
		w.Header().Set("X-Amz-Delete-Marker", "true")
	} else {
		delete(s.versions, r.key)
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *Server) deleteVersion(w http.ResponseWriter, r request) {
	all := s.versions[r.key]
	if i := slices.IndexFunc(all, func(v *version) bool { return v.id == r.FormValue("versionId") }); i >= 0 {
		if all[i].isLocked && r.Header.Get("X-Amz-Bypass-Governance-Retention") != "true" {
			refuse(w, http.StatusForbidden, "AccessDenied")
			return
		}
		s.versions[r.key] = slices.Delete(all, i, i+1)
	}
	if len(s.versions[r.key]) == 0 {
		delete(s.versions, r.key)
	}
	w.WriteHeader(http.StatusNoContent)
}
