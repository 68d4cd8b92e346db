package s3test

import (
	"encoding/xml"
	"net/http"
	"strings"
	"time"
)

// upload is a multipart upload that is under way.
type upload struct {
	Key       string
	ID        string `xml:"UploadId"`
	Initiated time.Time

	parts map[string][]byte // by number
}

func (s *Server) createUpload(w http.ResponseWriter, r request) {
	u := &upload{r.key, s.newID(), time.Now().UTC(), map[string][]byte{}}
	s.uploads[u.ID] = u
	reply(w, "InitiateMultipartUploadResult", u)
}

// uploadOf returns the upload that a request names, or refuses the request and returns nil.
func (s *Server) uploadOf(w http.ResponseWriter, r request) *upload {
	u := s.uploads[r.FormValue("uploadId")]
	if u == nil {
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	}
	return u
}

func (s *Server) uploadPart(w http.ResponseWriter, r request) {
	if u := s.uploadOf(w, r); u != nil {
		u.parts[r.FormValue("partNumber")] = r.body
		w.Header().Set("ETag", etag(r.body))
	}
}

func (s *Server) completeUpload(w http.ResponseWriter, r request) {
	u := s.uploadOf(w, r)
	if u == nil {
		return
	}
	var chosen struct {
		Part []struct{ PartNumber, ETag string }
	}
	if xml.Unmarshal(r.body, &chosen) != nil {
		refuse(w, http.StatusBadRequest, "MalformedXML")
		return
	}
	var content []byte
	for _, part := range chosen.Part {
		if strings.Trim(part.ETag, `"`) != strings.Trim(etag(u.parts[part.PartNumber]), `"`) {
			refuse(w, http.StatusBadRequest, "InvalidPart")
			return
		}
		content = append(content, u.parts[part.PartNumber]...)
	}
	s.add(u.Key, &version{content: content})
	delete(s.uploads, u.ID)
	reply(w, "CompleteMultipartUploadResult", struct{ Bucket, Key string }{Bucket, u.Key})
}

func (s *Server) abortUpload(w http.ResponseWriter, r request) {
	if u := s.uploadOf(w, r); u != nil {
		delete(s.uploads, u.ID)
		w.WriteHeader(http.StatusNoContent)
	}
}

// listUploads answers with a single page.
func (s *Server) listUploads(w http.ResponseWriter, r request) {
	var page struct{ Upload []*upload }
	for _, u := range s.uploads {
		if strings.HasPrefix(u.Key, r.FormValue("prefix")) {
			page.Upload = append(page.Upload, u)
		}
	}
	reply(w, "ListMultipartUploadsResult", page)
}
