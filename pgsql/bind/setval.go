package bind

import (
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// onlyReads reports whether a query neither changes nor locks the tables that it names, so that the
// catalogue can read them for it.
func onlyReads(tree *syntax.Tree) bool {
	call := onlyCall(tree.Root)
	return !tree.Locks && !pgrewrite.NeedsSteps(tree.Root) &&
		(call == nil || !strings.EqualFold(call.Name.Name, "setval"))
}

// setval binds SELECT setval(sequence, max(id)) FROM table, the only change that may use both the
// catalogue and the database, by splitting it in two. It returns nil if the value itself needs the catalogue,
// which then reads the table.
func setval(tree *syntax.Tree, env Env) *Plan {
	errMixed := pgsql.Unsupported("using the system catalogues or their functions in a change, "+
		"or with FOR UPDATE,", "use a separate statement for each")
	call := onlyCall(tree.Root)
	if call == nil || !strings.EqualFold(call.Name.Name, "setval") || len(call.Args) < 2 ||
		strings.Count(strings.ToLower(tree.Source), "setval") > 1 || tree.Params > 0 {
		pgsql.Abort(errMixed)
		return nil
	}

	part := func(sql string) *Plan {
		return pgsql.Must(Statement(pgsql.Must(syntax.Parse(sql)), env, nil))
	}

	plan := part("SELECT setval(" + tree.Text(call.Args[0]) +
		strings.Repeat(", ?", len(call.Args)-1) + ")")
	w := syntax.NewWriter(tree)
	w.Replace(call, tree.Text(syntax.Span{From: call.Args[1].Extent().From, To: call.To - 1}))

	values := part(w.String())
	if values.System && !tree.Locks && !pgrewrite.NeedsSteps(tree.Root) {
		return nil
	} else if values.System {
		pgsql.Abort(errMixed)
	}

	plan.Params = nil
	plan.Arguments = values.SQL
	return plan
}

// onlyCall returns the function call that is the only item of a SELECT, or nil.
func onlyCall(root syntax.Node) (call *syntax.Call) {
	if q, ok := root.(*syntax.Query); ok {
		if s, ok := q.Terms[0].(*syntax.Select); ok && len(s.Items) == 1 {
			call, _ = s.Items[0].X.(*syntax.Call)
		}
	}
	return call
}
