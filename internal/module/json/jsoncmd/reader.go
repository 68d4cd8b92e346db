package jsoncmd

import (
	"cmp"

	"sigrun/internal/module/json"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/net/resp"
)

// reader runs a command that changes nothing. It writes each match to the reply as it finds it, so it needs no memory
// besides the reply.
type reader struct {
	call
	root    jsondoc.Value // root value of the current document
	size    int           // size of the current document in bytes
	printer jsondoc.Printer
	first   jsondoc.Value // the result of findFirst
}

// open makes the document of key number i the current one, if the key exists.
func (r *reader) open(i int) (found bool, err error) {
	o, found, err := r.ctx.Read(r.ctx.Keys[i], json.Is)
	if err != nil {
		return false, errWrongType
	}
	if found {
		r.root, r.size = json.Root(o), json.Size(o)
		r.meter.useKey(i)
		r.meter.addDocument(r.size)
	}
	return found, nil
}

// findFirst puts the first match of the current path that has one of the wanted kinds into r.first.
func (r *reader) findFirst(wanted kindSet) (found bool, err error) {
	err = r.finder.Each(&r.path, r.root, func(v jsondoc.Value) bool {
		r.first = v
		found = wanted.has(v)
		return !found
	})
	if err != nil {
		return false, pathError(err)
	}
	return found, nil
}

// eachMatch calls write for the matches of the current path, and charges for what it adds to the reply. It returns
// their number.
func (r *reader) eachMatch(write func(i int, v jsondoc.Value)) (n int, err error) {
	err = r.finder.Each(&r.path, r.root, func(v jsondoc.Value) bool {
		write(n, v)
		n++
		return r.meter.chargeReply(0) == nil
	})
	return n, cmp.Or(r.meter.chargeReply(0), pathError(err))
}

// writeMatches replies with an array of the matches of the current path. It has null for those of other kinds.
func (r *reader) writeMatches(wanted kindSet, write format) error {
	mark := r.out.Mark()
	n, err := r.eachMatch(func(_ int, v jsondoc.Value) {
		if wanted.has(v) {
			write(r.out, v)
		} else {
			r.out.Null()
		}
	})
	if err == nil {
		r.out.PatchArray(mark, n)
	}
	return err
}

// chargedFirst wraps a format that writes a whole value, so that a large one is charged before it is written. The
// result writes nothing once the budget is spent.
func (r *reader) chargedFirst(write format) format {
	return func(out *resp.Writer, v jsondoc.Value) {
		if r.size <= smallDocument || r.meter.chargeReply(v.PrintedSize()) == nil {
			write(out, v)
		}
	}
}
