package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// OIDs of the languages, and of the types that only functions return.
var (
	languages   = map[string]int64{"sql": 14, "plpgsql": 13597}
	pseudoTypes = map[string]int64{routine.Void: int64(routine.VoidOID),
		routine.Record: int64(routine.RecordOID), routine.TriggerRow: 2279}
)

// routineTexts lists the functions that print a routine. The index of each is the part number in
// [catalog.definitions].
var routineTexts = []string{"pg_get_functiondef", "pg_get_function_arguments",
	"pg_get_function_identity_arguments", "pg_get_function_result", "pg_get_function_sqlbody"}

// routineFunctions defines the functions that print routines and triggers.
func (c *query) routineFunctions(define func(string, builtin.Signature, func(builtin.Args) any)) {
	for i, name := range routineTexts {
		define(name, "any -> text", func(a builtin.Args) any {
			return c.definition(builtin.Args{c.routine(a.Text(0)), int64(i)})
		})
	}
	define("pg_get_triggerdef", "oid bool? -> text", func(a builtin.Args) any {
		return cmp.Or(c.definition(a), c.definition(a[:1]))
	})
	define("to_regproc to_regprocedure", "text -> oid", func(a builtin.Args) any { return c.routine(a.Text(0)) })
}

// routine returns the OID that a number, a name or a name with argument types stands for, or nil.
func (c *query) routine(name string) any {
	if oid, isNumber := numberOfReference(name); isNumber {
		return oid
	}
	if oid := c.catalog().find("io", name); oid != 0 && c.catalog().functions[name] == nil {
		return oid
	}
	if oid := c.userRoutine(name); oid != nil {
		return oid
	}
	return c.builtInFunctionOID(name)
}

func (c *query) userRoutine(name string) any {
	name, list, hasTypes := strings.Cut(name, "(")
	name = c.parseName("function", name)
	if all := c.catalog().functions[name]; len(all) == 1 && !hasTypes {
		return all[0]
	}
	var names []string
	for written := range strings.SplitSeq(strings.TrimSuffix(list, ")"), ",") {
		names = append(names, cmp.Or(types.NamedExactly(strings.TrimSpace(written)).Unsized().String(),
			c.canonicalType(written)))
	}
	return lookup(c.catalog().oids, "function "+syntax.Identifier(name)+"("+strings.Join(names, ",")+")")
}

// canonicalType returns the name of a user's type as the key of a routine has it, or "" for an empty text.
func (c *query) canonicalType(written string) string {
	if strings.TrimSpace(written) == "" {
		return ""
	}
	return syntax.Identifier(c.parseName("type", written))
}

// addRoutines adds the functions and procedures.
func (c *catalog) addRoutines() {
	if !c.exact {
		return
	}
	for name, oid := range languages {
		c.add("pg_language", Row{"oid": oid, "lanname": name, "lanowner": OwnerOID,
			"lanispl": name != "sql", "lanpltrusted": true})
	}
	for name, oid := range pseudoTypes {
		c.names[oid] = name
		row := Row{"oid": oid, "typname": name, "typtype": "p", "typcategory": "P", "typlen": 4, "typbyval": true,
			"typalign": "i", "typdelim": ",", "typtypmod": -1, "typnamespace": systemOID, "typowner": OwnerOID, "typisdefined": true}
		maps.Copy(row, ioFunctions(name+"_"))
		switch name {
		case routine.Record:
			maps.Copy(row, Row{"typlen": -1, "typbyval": false, "typalign": "d"})
		case routine.TriggerRow: // it has no binary form
			delete(row, "typreceive")
			delete(row, "typsend")
		}
		c.add("pg_type", row)
		c.addIOFunctions(row)
	}
	all := routine.Of(c.schema).All()
	for _, r := range all {
		oid, name := c.oid("function", r.Key()), strings.ToLower(r.Name)
		c.names[oid], c.functions[name] = namespace.SQL(r.Name), append(c.functions[name], oid)
		c.stored[oid] = storedName{"function", r.Name}
	}
	for _, r := range all {
		c.addRoutine(r)
	}
}

// routineType returns the OID of a type that a routine uses, and records the dependency.
func (c *catalog) routineType(by object, name string) int64 {
	if oid := cmp.Or(int64(types.NamedExactly(name).OID), pseudoTypes[name]); oid != 0 {
		return oid
	}
	element, isArray := strings.CutSuffix(name, "[]")
	element = syntax.Tokens(element)[0].Value()
	if table := c.find("class", element); table != 0 {
		c.depend(by, object{"pg_class", table})
		return c.oid("row", element)
	}
	c.depend(by, object{"pg_type", c.oid("type", element)})
	if isArray {
		element = arrayName(element)
	}
	return c.oid("type", element)
}

var parameterModes = map[string]string{"IN": "i", "OUT": "o", "INOUT": "b", "VARIADIC": "v", "TABLE": "t"}

func (c *catalog) addAggregate(self object, r *routine.Routine) {
	a := r.Aggregate
	row := Row{"aggfnoid": self.oid, "aggkind": "n", "aggtranstype": c.routineType(self, a.State),
		"aggfinalmodify": "r", "aggmfinalmodify": "r"}
	for i, f := range r.Supports(c.schema) {
		column := []string{"aggtransfn", "aggfinalfn"}[i]
		row[column] = namespace.SQL(f.Name)
		if f.Routine != nil {
			row[column] = c.qualified(f.Routine.Name)
			c.depend(self, object{"pg_proc", c.find("function", f.Routine.Key())})
		}
	}
	if a.Initial != nil {
		row["agginitval"] = *a.Initial
	}
	c.add("pg_aggregate", row)
}

func (c *catalog) addRoutine(r *routine.Routine) {
	body := plpgsql.RepairedBody(r)
	r = r.WithSources(slip.RepairedSource)
	r.Body = body

	self := object{"pg_proc", c.find("function", r.Key())}
	row := Row{"oid": self.oid, "proname": r.Name, "proowner": c.owner(),
		"prolang": languages[r.Language], "procost": types.Float(cmp.Or(r.Cost, "100")), "prorows": 0,
		"prokind": r.Kind()[:1], "prosecdef": r.Definer, "proleakproof": r.Leakproof, "proisstrict": r.Strict,
		"proretset": r.Set, "provolatile": strings.ToLower(r.Volatility[:1]),
		"proparallel": strings.ToLower(cmp.Or(r.Parallel, "U")[:1]), "prosrc": r.Body,
		"prorettype": c.routineType(self, r.Returns)}
	if r.Aggregate != nil {
		c.addAggregate(self, r)
	}
	if r.Set {
		row["prorows"] = types.Float(cmp.Or(r.Rows, "1000"))
	}
	if r.SearchPath != nil {
		row["proconfig"] = types.ArrayOf([]string{"search_path=" + syntax.Identifiers(r.SearchPath)})
	}
	texts := []string{r.Definition(c.path.SchemaOf(r.Name)), r.Arguments(true), r.Arguments(false), r.ResultText(), r.Body}
	for i, text := range texts {
		if (i != 3 || !r.Procedure) && (i != 4 || r.Inline) {
			c.definitions[[2]int64{self.oid, int64(i)}] = text
		}
	}
	if r.Inline {
		row["prosrc"], row["prosqlbody"] = "", r.Body
		c.mention(self, r.Body)
	}
	c.addParameters(self, r, row)
	c.add("pg_proc", row)
	c.describe(self, r.Comment)
	c.addRoutineInfo(self, r)
}

func specificName(self object, r *routine.Routine) string {
	return r.Name + "_" + strconv.FormatInt(self.oid, 10)
}

// dataType returns the name of a type as information_schema has it.
func dataType(name string) string {
	if strings.HasSuffix(name, "[]") {
		return "ARRAY"
	} else if !types.NamedExactly(name).Known() && pseudoTypes[name] == 0 {
		return "USER-DEFINED"
	}
	return name
}

// userTypeName returns the stored name for the canonical name of a user's type.
func userTypeName(canonical string) string {
	name := syntax.Tokens(canonical)[0].Value()
	if strings.HasSuffix(canonical, "[]") {
		return arrayName(name)
	}
	return name
}

// addParameters adds the parameters of a routine, and completes its row of pg_proc.
func (c *catalog) addParameters(self object, r *routine.Routine, row Row) {
	var inputs, all []int64
	var modes, names []string
	defaults := 0
	for i, p := range r.Params {
		oid := c.routineType(self, p.Type)
		all, modes, names = append(all, oid), append(modes, parameterModes[p.Mode]), append(names, p.Name)
		if p.IsInput() {
			inputs = append(inputs, oid)
		}
		info := Row{"specific_name": specificName(self, r), "ordinal_position": i + 1, "data_type": dataType(p.Type),
			"parameter_mode": strings.NewReplacer("TABLE", "OUT", "VARIADIC", "IN").Replace(p.Mode),
			"is_result":      "NO", "as_locator": "NO", "udt_schema": "pg_catalog",
			"udt_name": cmp.Or(types.NamedExactly(p.Type).Info().Name, userTypeName(p.Type))}
		if p.Name != "" {
			info["parameter_name"] = p.Name
		}
		if p.Default != "" {
			info["parameter_default"], defaults = p.Default, defaults+1
			c.mention(self, p.Default)
		}
		c.add("parameters", info)
	}
	row["pronargs"], row["pronargdefaults"], row["proargtypes"] = len(inputs), defaults, types.ArrayOf(inputs)
	if slices.ContainsFunc(modes, func(mode string) bool { return mode != "i" }) {
		row["proallargtypes"], row["proargmodes"] = types.ArrayOf(all), types.ArrayOf(modes)
	}
	if strings.Join(names, "") != "" {
		row["proargnames"] = types.ArrayOf(names)
	}
}

func (c *catalog) addRoutineInfo(self object, r *routine.Routine) {
	row := Row{"specific_name": specificName(self, r), "routine_name": r.Name,
		"routine_type": strings.ToUpper(r.Kind()), "routine_body": "EXTERNAL", "routine_definition": r.Body,
		"external_language": strings.ToUpper(r.Language), "parameter_style": "GENERAL",
		"is_deterministic": yesNo(r.Volatility == "IMMUTABLE"), "sql_data_access": "MODIFIES",
		"is_null_call": yesNo(r.Strict), "schema_level_routine": "YES", "security_type": "INVOKER"}
	if r.Language == "sql" {
		row["routine_body"] = "SQL"
	}
	if r.Definer {
		row["security_type"] = "DEFINER"
	}
	if !r.Procedure {
		row["data_type"] = dataType(r.Returns)
		row["type_udt_name"] = cmp.Or(types.NamedExactly(r.Returns).Info().Name, userTypeName(r.Returns))
	}
	c.add("routines", row)
}

// triggerBits are the parts of pg_trigger.tgtype.
var triggerBits = map[string]int{"ROW": 1, routine.Before: 2, "INSERT": 4, "DELETE": 8, "UPDATE": 16,
	"TRUNCATE": 32, routine.InsteadOf: 64}

// addFunctionTriggers adds the triggers that call functions, and reports whether there are any.
func (c *catalog) addFunctionTriggers(t *schema.Table, table int64) bool {
	triggers, order := routine.Triggers(t), map[int]int{}
	for _, g := range triggers {
		g.When = slip.RepairedSource(g.When)
		self := object{"pg_trigger", c.oid("trigger", t.Name+"."+g.Name)}
		function := object{"pg_proc", c.find("function", syntax.Identifier(g.Function)+"()")}
		kind, args, columns := triggerBits[g.Level()]+triggerBits[g.Timing], []byte{}, []int64(nil)
		for _, arg := range g.Args {
			args = append(append(args, arg...), 0)
		}
		for _, name := range g.Columns {
			columns = append(columns, place(t, name))
		}
		events := 0
		for _, event := range g.Events {
			events += triggerBits[event]
			order[kind+triggerBits[event]]++
			c.addTriggerInfo(t, g, event, order[kind+triggerBits[event]])
		}
		c.add("pg_trigger", Row{"oid": self.oid, "tgrelid": table, "tgname": g.Name, "tgfoid": function.oid,
			"tgtype": kind + events, "tgenabled": g.Enabled, "tgnargs": len(g.Args), "tgargs": args,
			"tgattr": types.ArrayOf(columns)})
		c.definitions[[2]int64{self.oid}] = g.Definition(c.qualified(t.Name))
		c.definitions[[2]int64{self.oid, 1}] = g.Definition(namespace.SQL(t.Name))
		c.mention(self, g.When)
		c.depend(self, function)
		c.describe(self, g.Comment)
	}
	return triggers != nil
}

func (c *catalog) addTriggerInfo(t *schema.Table, g *routine.Trigger, event string, order int) {
	row := Row{"trigger_name": g.Name, "event_manipulation": event, "event_object_catalog": c.database,
		"event_object_table": t.Name, "action_order": order,
		"action_statement": g.Action(), "action_orientation": g.Level(), "action_timing": g.Timing}
	if g.When != "" {
		row["action_condition"] = "(" + g.When + ")"
	}
	if event != "TRUNCATE" {
		c.add("triggers", row)
	}
}
