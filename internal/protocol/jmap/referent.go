package jmap

import (
	"cmp"
	"encoding/json"
	"maps"
	"strings"

	"trivet/internal/base/jsonstream"
)

// maxKept limits what a request keeps of its responses for references, in bytes.
const maxKept = 4 << 20

var errTooLargeToKeep = Errorf("requestTooLarge",
	"the responses that calls refer to exceed %d MiB; use several requests", maxKept>>20)

// references holds the responses that the calls of a request refer to.
type references struct {
	referents  map[string]*referent // by call id
	kept       int                  // bytes
	referenced int                  // bytes and steps that references have cost
}

// referent is the first response with a call id. Of the records of a /get response, it has only the
// properties that references name.
type referent struct {
	properties    map[string]bool
	allProperties bool

	name string // empty until the response has been written
	data json.RawMessage
	err  error
}

// findReferences ignores invalid references, which fail when their call runs.
func findReferences(calls []invocation) references {
	referents := map[string]*referent{}
	for _, call := range calls {
		for key, value := range withReferences(call.arguments) {
			var ref reference
			if !strings.HasPrefix(key, "#") || Unmarshal(value, &ref) != nil {
				continue
			}
			if referents[ref.ResultOf] == nil {
				referents[ref.ResultOf] = &referent{properties: map[string]bool{}}
			}
			referents[ref.ResultOf].need(ref.Path)
		}
	}
	return references{referents: referents}
}

func (t *referent) need(path string) {
	switch tokens, _ := SplitPath(path); {
	case len(tokens) > 1 && tokens[1] != "list":
	case len(tokens) > 3:
		t.properties[tokens[3]] = true
	default:
		t.allProperties = true
	}
}

// watch returns the value to write in place of a result, and a function to call once it is written.
func (r *references) watch(call invocation, result any) (_ any, keep func()) {
	t := r.referents[call.id]
	if t == nil || t.name != "" {
		return result, func() {}
	}
	get, isGet := result.(*GetResponse)
	if !isGet {
		return result, func() { r.keep(t, call.name, result) }
	}
	records := &cappedBuffer{room: maxKept - r.kept}
	watched := *get
	watched.List = func(add func(any) error) error {
		return jsonstream.Write(records, t.tee(get.List, add))
	}
	return &watched, func() {
		t.err = records.err
		r.keep(t, call.name, Record{"accountId": get.AccountID, "state": get.State,
			"list": json.RawMessage(records.data), "notFound": get.NotFound()})
	}
}

// tee returns the list of the needed properties of records, and passes each whole record to add.
func (t *referent) tee(records jsonstream.List, add func(any) error) jsonstream.List {
	return func(keep func(any) error) error {
		return records(func(record any) error {
			needed := maps.Clone(record.(Record))
			maps.DeleteFunc(needed, func(name string, _ any) bool { return !t.allProperties && !t.properties[name] })
			return cmp.Or(keep(needed), add(record))
		})
	}
}

func (r *references) keep(t *referent, name string, result any) {
	b := &cappedBuffer{room: maxKept - r.kept}
	err := jsonstream.Write(b, result)
	t.name = name
	t.data = b.data
	t.err = cmp.Or(t.err, b.err, err)
	r.kept += len(b.data)
}

// cappedBuffer drops its data once that exceeds its room. Writing never fails.
type cappedBuffer struct {
	data []byte
	room int
	err  error
}

func (b *cappedBuffer) Write(p []byte) (int, error) {
	b.room -= len(p)
	if b.room < 0 {
		b.data = nil
		b.err = errTooLargeToKeep
	} else {
		b.data = append(b.data, p...)
	}
	return len(p), nil
}
