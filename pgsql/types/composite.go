package types

import (
	"encoding/json"
	"hash/maphash"
	"slices"
	"strings"
	"sync/atomic"

	"trivet/pgsql"
)

// Composite is the OID that all composite types have within a statement. Each carries its own name
// and fields. Clients get the OID that the catalogue gives to that name.
//
// A value is a JSON array whose fields name their own collations, so one collation serves all composite
// types. Columns and translated calls copy the [Type.Descriptor], so functions and the protocol need no
// schema to convert a value. Package pgddl renews the copies when a type changes.
const Composite OID = 16002

var compositeInfo = Info{Composite, 16003, "trivet_composite", "trivet_composite", -1, "C"}

// Limits of a composite type. Each level of nesting doubles the quotes in its text.
const (
	maxDescriptor = 64 << 10
	maxNesting    = 8
)

// Field is an attribute of a composite type.
type Field struct {
	Name   string
	Type   Type
	Enum   string   // the enum of its values or of their elements, if any
	Labels []string // of that enum
}

// descriptor is the definition of a composite type, as schemas and translated statements store it.
type descriptor struct {
	Name   string `json:",omitempty"`
	Fields []fieldDescriptor
}

type fieldDescriptor struct {
	Name     string
	OID      OID
	Modifier int32
	Enum     string      `json:",omitempty"`
	Labels   []string    `json:",omitempty"`
	Nested   *descriptor `json:",omitempty"`
}

func (d *descriptor) depth() (deepest int) {
	for _, f := range d.Fields {
		if f.Nested != nil {
			deepest = max(deepest, f.Nested.depth())
		}
	}
	return deepest + 1
}

func (d *descriptor) String() string {
	text, _ := json.Marshal(d) // it has only strings and numbers
	return string(text)
}

// CompositeOf returns a composite type. The type of ROW(…) has no name.
func CompositeOf(name string, fields []Field) (Type, error) {
	d := descriptor{Name: name}
	size := 0
	for _, f := range fields {
		field := fieldDescriptor{f.Name, f.Type.OID, f.Type.Modifier(), f.Enum, f.Labels, nil}
		if f.Type.descriptor != "" {
			field.Nested = &f.Type.rowLayout().descriptor
		}
		size += len(f.Type.descriptor)
		d.Fields = append(d.Fields, field)
	}
	if size > maxDescriptor || d.depth() > maxNesting || len(d.String()) > maxDescriptor {
		return Type{}, pgsql.Errorf("54000", "a composite type has too many attributes or levels")
	}
	return Described(d.String()), nil
}

// Descriptor returns the whole definition of a composite type or of an array of one, and otherwise "".
func (t Type) Descriptor() string {
	if t.Is(compositeInfo.Array) {
		return t.descriptor + "[]"
	}
	return t.descriptor
}

// Described is the reverse of [Type.Descriptor]. An invalid descriptor gives a type without fields.
func Described(descriptor string) Type {
	element, isArray := strings.CutSuffix(descriptor, "[]")
	t := Type{OID: Composite, exact: true}
	if len(element) <= maxDescriptor {
		t.descriptor = element
	}
	if isArray {
		return t.Array()
	}
	return t
}

// CompositeName returns the name of a composite type or of an array's composite elements, or "".
func (t Type) CompositeName() string { return t.rowLayout().Name }

// Fields returns the fields of a composite type or of an array's composite elements. The caller must
// not modify them.
func (t Type) Fields() []Field { return t.rowLayout().fields }

// rowLayout is a parsed descriptor.
type rowLayout struct {
	descriptor
	text   string
	fields []Field
	zoned  bool
}

var (
	noLayout rowLayout
	// recentLayouts caches layouts by the hash of their text, because each value needs its type's.
	recentLayouts [128]atomic.Pointer[rowLayout]
	layoutSeed    = maphash.MakeSeed()
)

func (t Type) rowLayout() *rowLayout {
	if t.descriptor == "" {
		return &noLayout
	}
	slot := &recentLayouts[maphash.String(layoutSeed, t.descriptor)%uint64(len(recentLayouts))]
	l := slot.Load()
	if l == nil || l.text != t.descriptor {
		l = parseLayout(t.descriptor)
		slot.Store(l)
	}
	return l
}

func parseLayout(text string) *rowLayout {
	l := &rowLayout{text: text}
	if json.Unmarshal([]byte(text), &l.descriptor) != nil || l.depth() > maxNesting {
		return &noLayout
	}
	for _, f := range l.Fields {
		t := Modified(f.OID, f.Modifier).Exact()
		if t.Size < 0 || t.Size > maxBits {
			return &noLayout
		}
		if f.Nested != nil {
			t.descriptor = f.Nested.String()
		}
		l.fields = append(l.fields, Field{f.Name, t, f.Enum, f.Labels})
	}
	l.zoned = slices.ContainsFunc(l.fields, func(f Field) bool { return f.Type.IsZoned() })
	return l
}
