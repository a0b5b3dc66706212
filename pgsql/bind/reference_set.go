package bind

import (
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// referenceSet resolves the names in the operand of ANY or ALL, such as '{int,text}'::regtype[], so that
// they compare with OIDs.
func (b *binder) referenceSet(n *syntax.Cast) (_ value, ok bool) {
	element := types.Named(n.Type.Name).Element()
	if _, constant := n.X.(*syntax.Literal); !constant || !element.IsReference() || n.From < 2 {
		return value{}, false
	}
	if quantifier := b.tree.Tokens[n.From-2]; !quantifier.Is("ANY") && !quantifier.Is("ALL") {
		return value{}, false
	}

	written, ok := b.expr(n.X).constant.(string)
	if !ok {
		return value{}, false
	}

	names, err := types.Elements(written)
	b.check(n, err)

	oids := make([]string, len(names))
	for i, name := range names {
		oids[i] = call("reference", literal(name), literal(element.String()))
	}

	b.useCatalog()
	return b.replaceTyped(n, "json_array("+strings.Join(oids, ", ")+")", element.Array()), true
}

// routineOID binds name::regproc::oid and name::regprocedure::oid.
func (b *binder) routineOID(n *syntax.Cast) (_ value, ok bool) {
	inner, ok := n.X.(*syntax.Cast)
	if !ok || !b.parsedAsPostgreSQL() || n.Type.Name != "oid" || inner.Type.Name != "regproc" && inner.Type.Name != "regprocedure" {
		return value{}, false
	}
	if _, constant := inner.X.(*syntax.Literal); !constant {
		return value{}, false
	}

	b.useCatalog()
	b.Replace(n, call("reference", b.sql(b.expr(inner.X)), "'regproc'"))
	return value{Type: types.Of(types.ObjectID), name: "oid"}, true
}
