package ddl

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/overload"
	"trivet/internal/pgsql/pgddl"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// routineChange is a statement that affects functions, procedures or triggers. One that names them
// is parsed as it runs; for others the cursor is nil.
type routineChange struct {
	*migration
	*routine.Cursor
}

func (m *migration) changeRoutine() {
	tokens := m.tree.Tokens[m.From+1 : m.To]
	c := routineChange{m, &routine.Cursor{Cursor: syntax.Cursor{Source: m.tree.Source, Tokens: tokens}}}
	m.Replace = c.Accept("OR", "REPLACE")
	if m.Verb == "COMMENT" {
		c.Expect("ON")
	}
	if m.Verb == "CREATE" && m.Object == "TRIGGER" && !m.Replace {
		c.Accept("CONSTRAINT")
	}
	c.Expect(m.Object)
	switch {
	case m.Object == "TABLE":
		c.switchTriggers()
	case m.Object == "TRIGGER":
		c.changeTrigger()
	case m.Verb == "CREATE" && m.Object == "AGGREGATE":
		c.createAggregate()
	case m.Verb == "CREATE":
		c.createRoutine()
	case m.Verb == "DROP":
		c.dropRoutines()
	default:
		c.alterRoutine()
	}
	if !c.Done() {
		c.Unexpected()
	}
}

func (c routineChange) routines() *routine.Set { return routine.Of(c.schema()) }

// store replaces old, which may be nil, by r.
func (c routineChange) store(old, r *routine.Routine) {
	if old != nil {
		c.exec(old.Remove())
	}
	c.execAll(r.Store())
}

func (c routineChange) invalid(format string, args ...any) {
	c.Fail(pgsql.Errorf("42P13", format, args...))
}

// typeName parses a type up to one of the words, and returns its canonical name.
func (c routineChange) typeName(until ...string) string {
	written := c.Until(append(until, ",")...)
	if written == "" {
		c.Unexpected()
	}
	c.checkType(written)
	return routine.TypeName(c.schema(), written)
}

// typeContinuations are the words that can follow the first one of a type.
var typeContinuations = syntax.NewKeywords("PRECISION VARYING WITH WITHOUT ARRAY DEFAULT")

func (c routineChange) param() (p routine.Param) {
	mode := func() {
		if c.Accept("IN", "OUT") {
			p.Mode = "INOUT"
		} else if c.SeesAny("IN", "OUT", "INOUT", "VARIADIC") {
			p.Mode = strings.ToUpper(c.Next().Text)
		}
	}
	mode()
	if next := c.Peek(1); next.Kind == syntax.Quoted || next.Kind == syntax.Word && !typeContinuations.Has(next.Text) {
		c.refuseTypeAsName()
		p.Name = c.Name()
		mode()
	}
	p.Mode, p.Type = cmp.Or(p.Mode, "IN"), c.typeName("DEFAULT", "=")
	if c.Accept("DEFAULT") || c.Accept("=") {
		p.Default = c.Until(",")
		c.checkExpression(p.Default)
	}
	return p
}

func (c routineChange) params() (params []routine.Param) {
	if c.Object == "AGGREGATE" && c.Accept("(", "*", ")") {
		return nil
	}
	if c.Object == "AGGREGATE" && c.Sees("(", ")") {
		c.refuseSlip("an aggregate without parameters needs a *", "write (*)")
	}
	for c.Expect("("); !c.Accept(")"); {
		if params != nil {
			c.Expect(",")
		}
		if params = append(params, c.param()); len(params) > routine.MaxParams {
			c.Fail(pgsql.Errorf("54023", "functions cannot have more than %d parameters", routine.MaxParams))
		}
	}
	return params
}

var routineOptions = strings.Fields(`AS LANGUAGE IMMUTABLE STABLE VOLATILE STRICT CALLED RETURNS
	SECURITY EXTERNAL LEAKPROOF NOT PARALLEL COST ROWS SET RETURN BEGIN WINDOW SUPPORT TRANSFORM`)

func (c routineChange) createRoutine() {
	r := &routine.Routine{Procedure: c.Object == "PROCEDURE", Volatility: "VOLATILE", RefusesSlips: !c.allowsSlips()}
	r.Name = pgddl.Place(c.session(), routine.Permanent(c.ObjectName()))
	r.Params = c.params()
	c.result(r)
	var body syntax.Token
	given := map[string]bool{}
	for !c.Done() {
		from := c.At
		c.refuseRepeatedOption(given)
		switch {
		case c.Accept("AS"):
			body = c.Peek(0)
			r.Body = c.Text()
			if c.Sees(",") {
				c.Fail(pgsql.Unsupported("a function in a library", "write it in SQL or PL/pgSQL"))
			}
		case c.Accept("LANGUAGE"):
			r.Language = strings.ToLower(c.Next().Value())
		case c.Sees("RETURN"), c.Sees("BEGIN", "ATOMIC") && c.Tokens[len(c.Tokens)-1].Is("END"):
			body, c.At = c.Peek(0), len(c.Tokens)
			r.Body, r.Inline, r.Language = c.Since(from), true, cmp.Or(r.Language, "sql")
		default:
			c.option(r)
		}
	}
	c.checkRoutine(r, body)
	r = r.WithSources(func(source string) string { return c.toHome(source, r.Inputs()) })
	old := c.routines().Find(r.Key())
	if old != nil {
		c.checkReplacement(old, r)
		r.Comment = old.Comment
	} else {
		pgddl.PrepareForRoutine(c.session(), r.Name)
	}
	c.store(old, r)
	if old != nil && old.Volatility == "IMMUTABLE" && old.Body != r.Body {
		for _, o := range c.callers(r) {
			if o.Kind == "index" {
				c.exec("REINDEX " + syntax.QuoteName(o.Name))
			}
		}
	}
}

// toHome returns a source within a routine as it is stored.
func (c routineChange) toHome(source string, inputs []routine.Param) string {
	return overload.ToHome(c.schema(), source, overload.OfParameters(inputs))
}

// result parses RETURNS, or derives the result from the output parameters.
func (c routineChange) result(r *routine.Routine) {
	if c.Accept("RETURNS", "TABLE") {
		for _, p := range c.params() {
			if p.Name == "" {
				c.refuseSlip("a column of RETURNS TABLE lacks its name or its type", "write both")
			}
			p.Mode, r.Set = "TABLE", true
			r.Params = append(r.Params, p)
		}
	} else if !c.Sees("RETURNS", "NULL") && c.Accept("RETURNS") {
		r.Set = c.Accept("SETOF")
		r.Returns = c.typeName(routineOptions...)
	}
	implied := r.Returns
	switch outputs := r.Outputs(); {
	case len(outputs) > 1, r.Procedure && outputs != nil:
		implied = routine.Record
	case outputs != nil:
		implied = outputs[0].Type
	case r.Procedure:
		implied = routine.Void
	case r.Returns == "":
		c.invalid("function result type must be specified")
	case r.Returns == routine.Record:
		c.Fail(pgsql.Unsupported("RETURNS record without OUT parameters", "use RETURNS TABLE"))
	}
	if r.Returns = cmp.Or(r.Returns, implied); r.Returns != implied {
		c.invalid("function result type must be %s because of OUT parameters", implied)
	}
}

// option parses an option that both CREATE and ALTER take.
func (c routineChange) option(r *routine.Routine) {
	c.Accept("EXTERNAL")
	switch {
	case c.SeesAny("IMMUTABLE", "STABLE", "VOLATILE"):
		r.Volatility = strings.ToUpper(c.Next().Text)
	case c.Accept("STRICT"), c.Accept("RETURNS", "NULL", "ON", "NULL", "INPUT"):
		r.Strict = true
	case c.Accept("CALLED", "ON", "NULL", "INPUT"):
		r.Strict = false
	case c.Accept("SECURITY"):
		r.Definer = c.OneOf("DEFINER", "INVOKER") == "DEFINER"
	case c.Accept("LEAKPROOF"):
		r.Leakproof = true
	case c.Accept("NOT", "LEAKPROOF"):
		r.Leakproof = false
	case c.Accept("PARALLEL"):
		r.Parallel = c.OneOf("SAFE", "RESTRICTED", "UNSAFE")
	case c.Peek(1).Kind == syntax.Number && c.Accept("COST"):
		r.Cost = c.Next().Text
	case c.Peek(1).Kind == syntax.Number && c.Accept("ROWS"):
		r.Rows = c.Next().Text
	case c.Accept("SET", "search_path", "TO", "DEFAULT"), c.Accept("SET", "search_path", "=", "DEFAULT"),
		c.Accept("RESET", "search_path"), c.Accept("RESET", "ALL"):
		r.SearchPath = nil
	case c.Accept("SET", "search_path", "FROM", "CURRENT"):
		r.SearchPath = namespace.List(c.session().SearchPath())
	case c.Accept("SET", "search_path"):
		c.OneOf("TO", "=")
		for r.SearchPath = nil; r.SearchPath == nil || c.Accept(","); {
			r.SearchPath = append(r.SearchPath, c.Next().Folded())
		}
	case c.SeesAny("SET", "WINDOW", "SUPPORT", "TRANSFORM"):
		c.Fail(pgsql.Unsupported("this option of a function", "only search_path can be set"))
	default:
		c.Unexpected()
	}
}

// checkRoutine checks a new routine. body is the first token of its body.
func (c routineChange) checkRoutine(r *routine.Routine, body syntax.Token) {
	switch {
	case r.Language == "" || body.Kind == syntax.End:
		fail("42P13", "a function needs a language and a body")
	case r.Language != "sql" && r.Language != "plpgsql":
		refuse("the language "+syntax.QuoteName(r.Language), "write the function in SQL or PL/pgSQL")
	case r.Returns == routine.TriggerRow && (r.Language == "sql" || r.Params != nil || r.Set):
		fail("42P13", "a trigger function must be written in PL/pgSQL, and have no parameters")
	case r.Inline && r.Language != "sql":
		fail("42P13", "inline SQL function body only valid for language SQL")
	}
	for i, p := range r.Params {
		clashes := func(other routine.Param) bool {
			return other.Name == p.Name && (other.IsInput() == p.IsInput() || r.Language != "sql")
		}
		switch t := routine.TypeNamed(c.schema().Home(), p.Type); {
		case p.Name != "" && slices.ContainsFunc(r.Params[:i], clashes):
			fail("42P13", "parameter name %q used more than once", p.Name)
		case p.Mode == "VARIADIC" && !t.IsArray():
			fail("42P13", "VARIADIC parameter must be an array")
		case p.Default != "" && !p.IsInput():
			fail("42P13", "only input parameters can have default values")
		case t.Is(routine.RecordOID) && (p.IsOutput() || t.Fields == nil):
			refuse("a parameter of the type "+p.Type+" here", "use one for each column")
		}
	}
	inputs := r.Inputs()
	for i := 1; i < len(inputs); i++ {
		if inputs[i-1].Default != "" && inputs[i].Default == "" {
			fail("42P13", "input parameters after one with a default value must also have defaults")
		}
	}
	if r.Inline && body.Is("RETURN") {
		c.checkExpression(r.Body[len("RETURN"):])
	}

	err := plpgsql.Check(r)
	if err == nil && r.RefusesSlips && (r.Inline || c.db.ChecksBodies()) { // otherwise a call fails, as in PostgreSQL
		err = plpgsql.RefuseSlips(r)
	}
	if e, ok := errors.AsType[*pgsql.Error](err); ok {
		err = routine.InBody(e, body)
	}
	pgsql.Abort(err)
	if c.db.ChecksBodies() {
		env := c.session().Env()
		env.Schema = c.schema()
		pgsql.Abort(plpgsql.CheckNames(r, env))
	}
}

func (c routineChange) checkReplacement(old, r *routine.Routine) {
	refusal := &pgsql.Error{State: "42P13", Hint: "drop " + old.Key() + " first"}
	switch {
	case !c.Replace:
		fail("42723", "function %q already exists with same argument types", r.Name)
	case old.Kind() != r.Kind():
		fail("42809", "cannot change routine kind")
	case old.ResultText() != r.ResultText(), old.Returns == routine.Record &&
		!slices.Equal(old.Result(c.schema()).Fields, r.Result(c.schema()).Fields):
		refusal.Message = "cannot change return type of existing function"
	}
	for i, p := range old.Inputs() {
		if now := r.Inputs()[i]; p.Name != "" && p.Name != now.Name {
			refusal.Message = "cannot change name of input parameter " + syntax.QuoteName(p.Name)
		} else if p.Default != "" && now.Default == "" {
			refusal.Message = "cannot remove parameter defaults from existing function"
		}
	}
	if refusal.Message != "" {
		pgsql.Abort(refusal)
	}
}

// existing parses the name and the optional parameters of a routine. It returns nil if there is no
// such routine and that is allowed.
func (c routineChange) existing() (found *routine.Routine) {
	wanted := &routine.Routine{Name: c.ObjectName()}
	named := routine.OnPath(c.schema(), wanted.Name)
	if c.Object == "AGGREGATE" && !c.Sees("(") {
		c.refuseSlip("an aggregate needs the types of its arguments", "write them in parentheses, or (*)")
	}

	from := c.At
	switch {
	case c.Sees("(") && named == nil && c.Optional: // the types may not exist either
		c.Next()
		for more := !c.Sees(")"); more; more = c.Accept(",") {
			if c.Peek(1).Kind == syntax.Word && !typeContinuations.Has(c.Peek(1).Text) {
				c.refuseTypeAsName()
			}
			if c.Until(",") == "" {
				c.Unexpected()
			}
		}
		c.Expect(")")
	case c.Sees("("):
		wanted.Params = c.params()
		if i := slices.IndexFunc(named, wanted.HasInputsOf); i >= 0 {
			found = named[i]
		}
	case len(named) > 1:
		c.At = from - 1
		c.Fail(&pgsql.Error{State: "42725", Hint: "add the types of its arguments",
			Message: "function name " + syntax.QuoteName(wanted.Name) + " is not unique"})
	case named != nil:
		found = named[0]
	}
	switch kind := strings.ToLower(c.Object); {
	case found == nil && !c.Optional:
		fail("42883", "%s %s does not exist", kind, namespace.Spell(wanted.Key()))
	case found != nil && kind != "routine" && kind != found.Kind():
		fail("42809", "%s is not a %s", found.Key(), kind)
	}
	return found
}

// alterRoutine runs ALTER and COMMENT.
func (c routineChange) alterRoutine() {
	old := c.existing()
	r := *old
	switch {
	case c.Verb == "COMMENT":
		r.Comment = c.commentText()
	case c.Accept("OWNER", "TO"):
		c.Name()
	case c.Accept("SET", "SCHEMA"):
		if to := pgddl.Place(c.session(), namespace.Join(c.Name(), namespace.Bare(r.Name))); to != r.Name {
			c.renameRoutine(old, to)
		}
		return
	case c.Accept("RENAME", "TO"):
		c.renameRoutine(old, namespace.Beside(r.Name, c.Name()))
		return
	default:
		for given := map[string]bool{}; len(given) == 0 || !c.Done() && !c.Accept("RESTRICT"); {
			c.refuseRepeatedOption(given)
			c.option(&r)
		}
	}
	c.store(old, &r)
}

func (c routineChange) commentText() string {
	c.Expect("IS")
	if c.Accept("NULL") {
		return ""
	}
	return c.Text()
}

// renameRoutine gives a routine another stored name. The text of a call does not tell which overload it
// means, so only triggers can follow one of several.
func (c routineChange) renameRoutine(r *routine.Routine, to string) {
	if len(c.routines().Named(r.Name)) > 1 {
		for _, d := range c.dependents(r) {
			if d.trigger == nil {
				refuse("renaming or moving an overloaded function that "+d.description+" uses", "drop that first")
			}
			c.editTriggers(c.written(d.table), d.trigger.Name, func(g *routine.Trigger) { g.Function = to })
		}
	}
	pgddl.RenameRoutines(c.session(), []*routine.Routine{r}, to)
}

// written returns the name that means a stored relation on every search path.
func (c routineChange) written(stored string) string {
	if altertable.IsTemporary(stored) {
		return namespace.Join(namespace.Temporary, schema.Visible(stored))
	}
	return c.schema().Path.Full(stored)
}

func (c routineChange) dropRoutines() {
	c.Optional = c.Accept("IF", "EXISTS")
	found := []*routine.Routine{c.existing()}
	for c.Accept(",") {
		found = append(found, c.existing())
	}
	cascade := !c.Accept("RESTRICT") && c.Accept("CASCADE")
	for _, r := range found {
		if r != nil && c.routines().Find(r.Key()) != nil {
			c.dropRoutine(r, cascade)
		}
	}
}

func (c routineChange) dropRoutine(r *routine.Routine, cascade bool) {
	for _, d := range c.dependents(r) {
		if !cascade {
			pgsql.Abort(&pgsql.Error{State: "2BP01", Detail: namespace.Labels(d.description) + " depends on it",
				Message: "cannot drop function " + namespace.Spell(r.Key()) + " because other objects depend on it",
				Hint:    "drop that first, or use CASCADE"})
		}
		c.db.Warn("drop cascades to " + d.description)
		pgsql.Abort(c.db.Begin())
		pgsql.Abort(Run(c.db, pgsql.Must(c.schema().Parse(d.drop)), c.dialect))
	}
	c.exec(r.Remove())
}

// dependent is an object that needs a routine.
type dependent struct {
	description string
	drop        string // the statement that removes it
	table       string
	trigger     *routine.Trigger
}

// callers returns the objects whose translations call r.
func (c routineChange) callers(r *routine.Routine) []schema.Object {
	return pgsql.Must(c.schema().Objects("instr(sql, ?)", "("+syntax.QuoteText(r.Key())+", "))
}

func (c routineChange) dependents(r *routine.Routine) []dependent {
	all := c.dependentAggregates(r)
	for _, o := range c.callers(r) {
		if o.Kind == "view" || o.Kind == "index" {
			all = append(all, dependent{description: o.Kind + " " + o.Name,
				drop: "DROP " + o.Kind + " IF EXISTS " + namespace.SQL(c.written(o.Name)) + " CASCADE"})
		}
	}
	for _, o := range pgsql.Must(c.schema().Objects(
		"type IN ('table', 'trigger') AND instr(lower(sql), lower(?)) GROUP BY tbl_name", namespace.Bare(r.Name))) {
		all = append(all, c.dependentParts(c.lookup(o.Table), r)...)
	}
	return all
}

// dependentParts returns the triggers, constraints and columns of a table that need r.
func (c routineChange) dependentParts(t *schema.Table, r *routine.Routine) (all []dependent) {
	add := func(part, name, drop string) {
		all = append(all, dependent{description: part + " " + name + " of table " + t.Name, table: t.Name,
			drop: "ALTER TABLE " + namespace.SQL(c.written(t.Name)) + " " + strings.Replace(drop, "?", syntax.QuoteName(name), 1)})
	}
	for _, g := range routine.Triggers(t) {
		if g.Function == r.Name && r.Params == nil {
			all = append(all, dependent{"trigger " + g.Name + " on table " + t.Name,
				"DROP TRIGGER " + syntax.QuoteName(g.Name) + " ON " + namespace.SQL(c.written(t.Name)), t.Name, g})
		}
	}
	for _, k := range t.Constraints {
		switch {
		case !strings.Contains(k.Expr, "("+syntax.QuoteText(r.Key())+", "):
		case k.Kind == syntax.Check:
			add("constraint", k.Name, "DROP CONSTRAINT IF EXISTS ?")
		case k.Kind == syntax.Generated:
			add("column", k.Owner.Name, "DROP COLUMN IF EXISTS ? CASCADE")
		}
	}
	for _, column := range t.Columns {
		if pgddl.DefaultCalls(c.session(), column, "("+syntax.QuoteText(r.Key())+", ") {
			add("default value for column", column.Name, "ALTER COLUMN ? DROP DEFAULT")
		}
	}
	return all
}

// routinesWithUserTypes returns the routines that may depend on what the statement drops.
func (c routineChange) routinesWithUserTypes() (all []*routine.Routine) {
	if c.Verb != "DROP" || c.Routine || !c.tree.PostgreSQL {
		return nil
	}
	for _, r := range routine.Of(c.schema()).All() {
		if r.UserTypes() != nil {
			pgsql.Abort(c.db.Begin())
			all = append(all, r)
		}
	}
	return all
}

// dropOrphans drops the routines of which a type is gone, or fails without CASCADE.
func (c routineChange) dropOrphans(routines []*routine.Routine) {
	for _, r := range routines {
		s := c.schema()
		if routine.Of(s).Find(r.Key()) == nil || !r.LacksType(s) {
			continue
		}
		if !c.cascades() {
			fail("2BP01", "%s %s depends on it; drop that first, or use CASCADE", r.Kind(), r.Key())
		}
		c.dropRoutine(r, true)
	}
}

func (c routineChange) cascades() bool {
	return slices.ContainsFunc(c.tree.Tokens, func(t syntax.Token) bool { return t.Is("CASCADE") })
}
