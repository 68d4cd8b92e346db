package s3test

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"
)

// PageSize is how many objects and common prefixes a page of a listing has at most.
const PageSize = 1000

// entry is an object, a version or a delete marker in a listing.
type entry struct {
	Key          string
	VersionID    string `xml:"VersionId,omitempty"`
	Size         int
	LastModified time.Time
	StorageClass string
}

func (v *version) entry(key string) entry {
	e := entry{Key: key, Size: len(v.content), LastModified: v.modified, StorageClass: "STANDARD"}
	if v.isArchived {
		e.StorageClass = "GLACIER"
	}
	return e
}

func (s *Server) listObjects(w http.ResponseWriter, r request) {
	type commonPrefix struct{ Prefix string }
	var page struct {
		Contents              []entry
		CommonPrefixes        []commonPrefix
		IsTruncated           bool
		NextContinuationToken string
	}
	prefix, delimiter := r.FormValue("prefix"), r.FormValue("delimiter")
	last := cmp.Or(r.FormValue("continuation-token"), r.FormValue("start-after"))
	for _, key := range s.keys(prefix) {
		v := s.newest(key)
		folder, _, isInFolder := strings.Cut(key[len(prefix):], delimiter)
		isInFolder = isInFolder && delimiter != ""
		if isInFolder {
			key = prefix + folder + delimiter
		}
		if v.isMarker || key <= last {
			continue
		}
		if len(page.Contents)+len(page.CommonPrefixes) == PageSize {
			page.IsTruncated, page.NextContinuationToken = true, last
			break
		}
		if isInFolder {
			page.CommonPrefixes = append(page.CommonPrefixes, commonPrefix{key})
		} else {
			page.Contents = append(page.Contents, v.entry(key))
		}
		last = key
	}
	reply(w, "ListBucketResult", page)
}

// listVersions answers with a single page.
func (s *Server) listVersions(w http.ResponseWriter, r request) {
	var page struct{ DeleteMarker, Version []entry }
	for _, key := range s.keys(r.FormValue("prefix")) {
		for _, v := range slices.Backward(s.versions[key]) {
			e := v.entry(key)
			e.VersionID = v.id
			if v.isMarker {
				page.DeleteMarker = append(page.DeleteMarker, e)
			} else {
				page.Version = append(page.Version, e)
			}
		}
	}
	reply(w, "ListVersionsResult", page)
}
