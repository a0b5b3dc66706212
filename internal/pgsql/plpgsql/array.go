package plpgsql

import (
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// An array is stored as one text. A variable whose elements are used singly also holds them as a list,
// and writes the text again only when something needs the whole array.

// array is the list of the elements of a variable or of one of its fields.
type array struct {
	text    any // the stored form that items were read from
	items   []any
	changed bool  // items are newer than the text
	held    int64 // bytes of reserved memory
}

// get returns the value of a variable that is not a row.
func (f *frame) get(v *variable) any {
	if a := v.arrays[wholeValue]; a != nil && a.changed {
		a.text = types.ArrayOf(a.items)
		a.changed = false
		f.set(v, &v.value, a.text)
	}
	return v.value
}

// array returns the elements of a variable or field, or nil if that is NULL.
func (f *frame) array(in input) *array {
	v := &f.variables[in.slot]
	text := v.value
	if in.part >= 0 {
		text = v.field(in.part)
	}
	if text == nil {
		return nil
	}
	if v.arrays == nil {
		v.arrays = map[int]*array{}
	}
	if v.arrays[in.part] == nil {
		v.arrays[in.part] = &array{}
	}
	a := v.arrays[in.part]
	if a.text != text { // comparing a text with itself takes constant time
		items := pgsql.Must(types.Elements(text))
		f.grow(a, sizeOf(items...)-a.held)
		a.items = items
	}
	a.text = text
	return a
}

func (f *frame) grow(a *array, bytes int64) {
	f.reserve(bytes)
	a.held += bytes
}

// dropArrays releases the lists of a variable whose value is being replaced.
func (f *frame) dropArrays(v *variable) {
	for _, a := range v.arrays {
		f.grow(a, -a.held)
	}
	v.arrays = nil
}

// element returns the element at a position from 1, or nil.
func (a *array) element(at int64, t types.Type) any {
	if a == nil || at < 1 || at > int64(len(a.items)) {
		return nil
	}
	return fromArray(a.items[at-1], t)
}

// fromArray returns the stored form of an element of the type t. A row has it already.
func fromArray(item any, t types.Type) any {
	if !t.Is(types.Composite) {
		return pgsql.Must(types.Cast(item, types.Type{}, t))
	}
	return item
}

// editable returns the elements of a target if they can be changed in place, and otherwise nil.
func (f *frame) editable(t *target) *array {
	if v := &f.variables[t.slot]; t.field != "" || !v.IsArray() || v.Domain != "" {
		return nil
	}
	return f.array(input{t.slot, wholeValue})
}

// replace replaces the elements from one index up to another.
func (f *frame) replace(a *array, from, to int, items ...any) {
	if len(a.items)-(to-from)+len(items) > types.MaxElements {
		pgsql.Abort(types.ErrTooManyElements)
	}
	f.grow(a, sizeOf(items...)-sizeOf(a.items[from:to]...))
	a.changed = true
	switch {
	case to-from == len(items):
		copy(a.items[from:], items)
	case from == 0 && items == nil:
		clear(a.items[:to])
		a.items = a.items[to:]
	default:
		a.items = slices.Replace(a.items, from, to, items...)
	}
}

// assignElement runs target[index] := value.
func (f *frame) assignElement(to *target, index, value *query) {
	a, t := f.editable(to), f.variables[to.slot].Type.Type
	inPlace := a != nil
	if !inPlace {
		var text any
		if text, t = f.load(to); !t.IsArray() {
			pgsql.Abort(pgsql.Unsupported("assigning to a subscript of type "+t.String(), "use jsonb_set"))
		}
		a = &array{items: pgsql.Must(types.Elements(text))}
		f.grow(a, sizeOf(a.items...))
		defer func() { f.grow(a, -a.held) }()
	}
	at, length := int(f.integer(index, "an array subscript")), len(a.items)
	if at < 1 || at > types.MaxElements || length == 0 && at > 1 {
		pgsql.Abort(pgsql.Unsupported("an array that does not begin at 1", "assign its first element first"))
	}
	items := append(make([]any, max(at-1-length, 0)), f.valueAs(value, t.Element()))
	f.replace(a, min(at-1, length), min(at, length), items...)
	if !inPlace {
		f.store(to, types.ArrayOf(a.items), t)
	}
}

// assignInPlace runs an assignment that extends or slices the target's own array, and reports whether it
// is one.
func (f *frame) assignInPlace(to *target, q *query) bool {
	v := &f.variables[to.slot]
	if !v.IsArray() || q.variable != nil {
		return false
	}
	e := f.planOf(q).update
	if e == nil || e.array != (input{to.slot, wholeValue}) {
		return false
	}
	a := f.editable(to)
	if a == nil {
		return false
	}
	if e.addition == nil {
		from, to, ok := e.bounds(f, a)
		if ok {
			f.replace(a, to, len(a.items))
			f.replace(a, 0, from)
		}
		return ok
	}
	r := f.runWithInputs(e.addition, 1)
	f.release(r)
	if r.count != 1 { // it has a function that returns rows
		return false
	}
	items := pgsql.Must(types.Elements(f.convert(r.first()[0], r.fields[0].Type, v.Type.Type)))
	at := len(a.items)
	if e.prepends {
		at = 0
	}
	f.replace(a, at, at, items...)
	return true
}
