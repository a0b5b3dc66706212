package pgwire

import (
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
)

// clientOID returns the OID by which clients know a type.
func clientOID(t types.Type) uint32 {
	switch {
	case t.CompositeName() != "":
		return userTypeOID(t.CompositeName(), t)
	case t.Is(types.Composite):
		return pgtype.RecordOID
	case t.Descriptor() != "":
		return pgtype.RecordArrayOID
	}
	return uint32(t.OID)
}

// userTypeOID returns the catalogue's OID of the named type, or of its array type if t is an array.
func userTypeOID(name string, t types.Type) uint32 {
	if t.IsArray() {
		name = namespace.Beside(name, "_"+namespace.Bare(name))
	}
	return uint32(catalog.OID("type", name))
}

// declaredType returns the type of a parameter that the client has given an OID.
func (e *executor) declaredType(oid uint32) (t types.Type, err error) {
	defer pgsql.Recover(&err)

	const firstUserOID = 16384
	if oid >= firstUserOID {
		e.refreshSchema()
		for _, t := range composite.All(pgsql.Must(e.Schema())) {
			if clientOID(t) == oid {
				return t, nil
			}
			if clientOID(t.Array()) == oid {
				return t.Array(), nil
			}
		}
	}
	return types.Of(types.OID(oid)), nil
}

// appendComposite appends the binary form of a composite value: the number of its fields, and the
// type and value of each.
func appendComposite(into []byte, v storage.SQLValue, t types.Type) (_ []byte, fits bool) {
	values, err := t.Unpack(v)
	into = wire.AppendUint32(into, uint32(len(values)))
	fields := t.Fields()
	for i := 0; err == nil && i < len(fields); i++ {
		oid := clientOID(fields[i].Type)
		if fields[i].Enum != "" && t.CompositeName() != "" { // drivers compare it with pg_attribute
			oid = userTypeOID(fields[i].Enum, fields[i].Type)
		}
		into, err = appendField(wire.AppendUint32(into, oid), values[i], fields[i].Type)
	}
	return into, err == nil
}

// decodeComposite is the reverse of appendComposite.
func decodeComposite(data []byte, t types.Type) (_ storage.SQLValue, err error) {
	defer pgsql.Recover(&err)

	if len(data) < 4 || readInt(data[:4]) != int64(len(t.Fields())) {
		return nil, malformed(t)
	}

	data = data[4:]
	var values []any
	for _, f := range t.Fields() {
		field, rest, ok := cutField(data[min(4, len(data)):])
		if !ok || f.Enum == "" && wire.Uint32(data) != clientOID(f.Type) {
			return nil, malformed(t)
		}
		v := pgsql.Must(decode(field, f.Type, formatBinary))
		values = append(values, pgsql.Must(f.Type.Fit(v)))
		data = rest
	}

	if len(data) > 0 {
		return nil, malformed(t)
	}
	return t.Pack(values)
}
