package jsondoc

// Replace puts v in the place of another value.
func (e *Editor) Replace(p Place, v Value) {
	e.edit(p, func(old Value) Value {
		e.drop(old.item)
		return e.adopt(v)
	})
}

// Clear empties the array or object at p.
func (e *Editor) Clear(p Place) { e.edit(p, e.emptied) }

func (e *Editor) emptied(v Value) Value {
	e.drop(v.item)
	return e.container(v.Kind(), nil, 0)
}

// Insert puts values before element i of the array at p, for 0 ≤ i ≤ Len.
func (e *Editor) Insert(p Place, i int, values []Value) {
	e.edit(p, func(array Value) Value {
		size := 0
		for _, v := range values {
			size += min(len(v.item), maxInline)
		}
		run := e.room(size)
		for _, v := range values {
			run = append(run, e.adopt(v).item...)
		}
		return e.splice(array, change{i, i, run, len(values)})
	})
}

// Delete removes the elements from..to-1 of the array at p, for 0 ≤ from ≤ to ≤ Len.
func (e *Editor) Delete(p Place, from, to int) {
	if from == to {
		return
	}
	e.edit(p, func(array Value) Value {
		if to-from == array.Len() {
			return e.emptied(array)
		}
		for c := array.Cursor(from); c.next < to; {
			e.drop(c.Next().item)
		}
		return e.splice(array, change{from: from, to: to})
	})
}

// AddMember appends a member to the object at p, which must have none of that name.
func (e *Editor) AddMember(p Place, name []byte, v Value) {
	e.edit(p, func(object Value) Value {
		n := object.Len()
		member := e.concat(e.newString(name, nil).item, e.adopt(v).item)
		return e.splice(e.addKey(object, name, n), change{2 * n, 2 * n, member, 2})
	})
}

// RemoveMember removes member i of the object at p. As in RedisJSON, the last member takes
// its position.
func (e *Editor) RemoveMember(p Place, i int) {
	e.edit(p, func(object Value) Value {
		last := object.Len() - 1
		if last == 0 {
			return e.emptied(object)
		}
		gone, moved := e.copyMember(object, i), e.copyMember(object, last)
		object = e.removeKey(object, object.first(gone).Bytes(), i)
		object = e.splice(object, change{from: 2 * last, to: 2*last + 2})
		if i < last {
			name := object.first(moved).Bytes()
			object = e.removeKey(e.addKey(object, name, i), name, last)
			object = e.splice(object, change{2 * i, 2*i + 2, moved, 2})
		}
		e.drop(gone)
		return object
	})
}

func (e *Editor) copyMember(object Value, i int) []byte {
	c := object.Cursor(2 * i)
	return e.concat(c.Next().item, c.Next().item)
}

// AppendString appends UTF-8 text to the string at p.
func (e *Editor) AppendString(p Place, more []byte) {
	e.edit(p, func(old Value) Value {
		s := old.Bytes()
		if l, size := link(old.item), len(s)+len(more); l[0] == tagBlob && size <= e.Doc.Heap.Size(l.ref()) {
			copy(e.space.Bytes(l.ref(), size)[len(s):], more) // no snapshot reads that far
			return e.value(appendLink(e.room(linkSize), tagBlob, l.ref(), size))
		}
		grown := e.newString(s, more)
		e.drop(old.item)
		return grown
	})
}

var emptyObject = Value{item: []byte{tagObject8, 0, 0}}

// Merge applies a merge patch (RFC 7396) to the value at p. It may append to p.
func (e *Editor) Merge(p Place, patch Value) {
	if patch.Kind() != Object {
		e.Replace(p, patch)
		return
	}
	if e.Doc.Root().At(p).Kind() != Object {
		e.Replace(p, emptyObject)
	}
	for name, v := range patch.Members() {
		object := e.Doc.Root().At(p)
		switch _, i := object.Find(name); {
		case v.Kind() == Null:
			if i >= 0 {
				e.RemoveMember(p, i)
			}
		case i >= 0:
			e.Merge(append(p, int32(i)), v)
		case v.Kind() == Object: // its nulls must go
			i = object.Len()
			e.AddMember(p, name, emptyObject)
			e.Merge(append(p, int32(i)), v)
		default:
			e.AddMember(p, name, v)
		}
	}
}
