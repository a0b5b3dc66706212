package pgwire

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// This file supplies the catalogue with the data that only the server has.

func (e *executor) newCatalog() *catalog.Session {
	return &catalog.Session{
		Database: e.session.databaseAlias(),
		AllViews: e.session.database == storage.MailDatabase,
		MaxTime:  database.DefaultReadTime,
		Schema: func() (*schema.Schema, error) {
			e.refreshSchema()
			return e.Schema()
		},
		Rows: map[string]func() ([]catalog.Row, error){
			"pg_database": e.databases, "pg_roles": e.roles, "pg_authid": e.roles,
			"pg_user": e.roles, "pg_shadow": e.roles, "pg_prepared_statements": e.session.listPrepared, "pg_cursors": e.session.listCursors,
			"pg_settings": e.settings, "pg_show_all_settings": e.settings,
			"pg_stat_activity": e.activities, "pg_timezone_names": catalog.TimeZones,
			"pg_ts_config": e.session.searchConfigs, "pg_locks": e.listLocks,
		},
		Functions: e.functions(),
		Sequences: e,
		Grants:    e.grants,
		Mail:      e.listedMailView,
		Owner:     e.session.databaseOwner,
		Dumping:   e.session.dumping,
		Read:      e.readForCatalog,
		NewMemory: func() catalog.Memory { return &database.Reservation{} },
	}
}

// queryCatalog runs a query of the catalogue. If row is nil, it only reports the columns.
func (e *executor) queryCatalog(t *translation, args []storage.SQLValue,
	columns func([]storage.SQLColumn) error, row func([]storage.SQLValue) error) error {
	if err := e.beginDump(); err != nil {
		return err
	}
	if t.Tables != nil && row != nil && (e.refreshSchema() || t.schema != e.schema) {
		return errStale
	}
	if row != nil {
		if err := e.checkComplete(t, args); err != nil {
			return err
		}
	}
	if t.Arguments != "" && row != nil {
		var last lastRow
		if _, err := e.exec(storage.SQLStatement{SQL: t.Arguments}, &last); err != nil {
			return err
		}
		args = last
	}

	defer e.session.expireArrival() // it may wait for an advisory lock, or be polled
	return e.catalog.Query(e.ctx, &t.Plan, args, func(names []string) error {
		described := make([]storage.SQLColumn, len(names))
		for i, name := range names {
			described[i].Name = name
		}
		return columns(described)
	}, row)
}

// readForCatalog implements [catalog.Session.Read]. The query may call a function that writes.
func (e *executor) readForCatalog(sql string, args []any, row func([]any) error) error {
	t := &translation{Plan: bind.Plan{SQL: sql}, schema: e.schema}
	err := e.checkAccess(&statement{Statement: syntax.Read(pgsql.Mixed, sql), translation: t})
	if err == nil {
		_, err = e.exec(storage.SQLStatement{SQL: sql, Args: args}, rowFunc(row))
	}
	return err
}

// rowFunc is a [storage.SQLSink] that passes each row to a function.
type rowFunc func([]storage.SQLValue) error

func (rowFunc) Columns([]storage.SQLColumn) error  { return nil }
func (f rowFunc) Row(row []storage.SQLValue) error { return f(row) }

// lastRow is a [storage.SQLSink] that keeps only the last row.
type lastRow []storage.SQLValue

func (*lastRow) Columns([]storage.SQLColumn) error { return nil }

func (l *lastRow) Row(row []storage.SQLValue) error {
	*l = slices.Clone(row)
	return nil
}

// functions returns the functions that need the session or the server, for queries that package catalog runs.
func (e *executor) functions() map[string]builtin.Function {
	all := e.lockFunctions()
	define := func(name string, signature builtin.Signature, body func(builtin.Args) any) {
		all[name] = builtin.Function{Signature: signature, Body: body}
	}

	define("pg_backend_pid", "-> int4", func(builtin.Args) any { return int64(e.session.pid) })
	define("pg_blocking_pids", "int4 -> int4[]", e.blockingProcesses)
	define("txid_current", "-> int8", func(builtin.Args) any { return e.tx.context.TransactionID() })
	define("pg_is_in_recovery", "-> bool", func(builtin.Args) any { return e.session.server.isStandby() })

	define("pg_postmaster_start_time", "-> timestamptz", func(builtin.Args) any {
		return timestampValue(e.session.server.started)
	})

	define("pg_sleep", "float8 -> text", func(a builtin.Args) any {
		select { // a longer sleep ends with the query's time limit
		case <-time.After(time.Duration(min(types.Float(a[0])*1e9, float64(e.catalog.MaxTime)))):
		case <-e.ctx.Done():
		}
		if e.ctx.Err() != nil || types.Float(a[0]) > e.catalog.MaxTime.Seconds() {
			pgsql.Abort(pgsql.ErrCanceled)
		}
		return ""
	})

	define("pg_cancel_backend", "int4 -> bool", func(a builtin.Args) any {
		return pgsql.Must(e.signal(a.Int(0), false))
	})

	define("pg_terminate_backend", "int4 int8? -> bool", func(a builtin.Args) any {
		return pgsql.Must(e.signal(a.Int(0), true))
	})

	define("current_setting", "text bool? -> text", func(a builtin.Args) any {
		if value, ok := e.session.setting(a.Text(0)); ok || a.Int(1) == 0 && !e.session.databaseIsPostgreSQL() {
			return value
		} else if a.Int(1) == 0 {
			pgsql.Abort(pgsetting.Unknown(a.Text(0)))
		}
		return nil
	})

	define("current_schemas", "bool -> name[]", func(a builtin.Args) any {
		return types.ArrayOf(e.currentSchemas(a.Int(0) != 0))
	})

	define("set_config", "text text bool -> text", func(a builtin.Args) any {
		pgsql.Abort(e.session.configure(a.Text(0), a.Text(1), a.Int(2) != 0))
		return a.Text(1)
	})
	return all
}

// databases returns the rows of pg_database that the session may see.
func (e *executor) databases() (rows []catalog.Row, err error) {
	all, err := e.session.server.cfg.Databases.Databases(e.ctx, false)
	granted := func(g storage.DatabaseGrant) bool { return e.session.maySee(g.Address) }
	for _, name := range []string{storage.MailDatabase, mailview.PostgreSQLDatabase} {
		all = append(all, storage.Database{Name: name, Owner: catalog.Owner})
	}

	for _, d := range all {
		visible := e.session.maySee(d.Owner) || slices.ContainsFunc(d.Grants, granted) || d.Owner == catalog.Owner
		if e.session.confined {
			visible = d.Name == e.session.database
		}

		if visible {
			rows = append(rows, catalog.Row{"oid": catalog.OID("database", d.Name),
				"datname": d.Name,
				"datdba":  roleOID(d.Owner), "size": d.Bytes, "encoding": 6, "datlocprovider": "c",
				"datallowconn": true, "datconnlimit": -1, "datcollate": "C", "datctype": "C",
				"dattablespace": 1663})
		}
	}
	return rows, err
}

// databaseOwner returns the role that owns the session's database.
func (s *session) databaseOwner() (string, error) {
	all, err := s.server.cfg.Databases.Databases(s.executor.ctx, false)
	for _, d := range all {
		if d.Name == s.database && d.Owner != "" {
			return d.Owner, nil
		}
	}
	return catalog.Owner, err
}

// roles returns the accounts that the session may see: its own and that of a postgresql database's
// owner, or all for an administrator.
func (e *executor) roles() (rows []catalog.Row, err error) {
	accounts := []storage.Account{{Address: e.session.identity.Address}}
	if user := e.session.sqlUser(); user.Admin || user.Operator {
		accounts, err = e.session.server.cfg.Databases.Accounts(e.ctx)
	} else if e.session.databaseIsPostgreSQL() {
		var owner string
		if owner, err = e.session.databaseOwner(); owner != e.session.identity.Address && owner != catalog.Owner {
			accounts = append(accounts, storage.Account{Address: owner})
		}
	}

	for _, a := range append(accounts, storage.Account{Address: catalog.Owner, Admin: true}) {
		rows = append(rows, catalog.Row{"oid": roleOID(a.Address), "rolname": a.Address,
			"rolsuper": a.Admin, "rolinherit": true, "rolcanlogin": true, "rolconnlimit": -1,
			"rolpassword": "********", "passwd": "********",
			"usesysid": roleOID(a.Address), "usename": a.Address, "usesuper": a.Admin})
	}
	return rows, err
}

// grants implements [catalog.Session.Grants].
func (e *executor) grants() (map[string]string, error) {
	self := cmp.Or(e.session.identity.Address, e.session.user)
	if e.session.database == storage.MailDatabase {
		return map[string]string{self: "read"}, nil
	}

	all, err := e.session.server.cfg.Databases.Databases(e.ctx, false)
	at := slices.IndexFunc(all, func(d storage.Database) bool { return d.Name == e.session.database })
	if at < 0 {
		return nil, err
	}

	d := all[at]
	grants := map[string]string{}
	for _, g := range d.Grants {
		if e.session.maySee(d.Owner) || e.session.maySee(g.Address) {
			grants[g.Address] = g.Privilege
		}
	}
	if e.session.maySee(d.Owner) {
		grants[cmp.Or(d.Owner, catalog.Owner)] = "own"
	}
	return grants, nil
}

func (s *session) listPrepared() (rows []catalog.Row, err error) {
	for name, stmt := range s.statements {
		if name != "" {
			rows = append(rows, catalog.Row{"name": name, "statement": stmt.Source})
		}
	}
	return rows, nil
}

func (s *session) listCursors() (rows []catalog.Row, err error) {
	for name, c := range s.cursors {
		rows = append(rows, catalog.Row{"name": name, "is_holdable": c.hold, "is_binary": c.binary})
	}
	return rows, nil
}

func roleOID(address string) int64 {
	if address == catalog.Owner {
		return catalog.OwnerOID
	}
	return catalog.OID("role", address)
}

func (e *executor) settings() (rows []catalog.Row, err error) {
	for name, value := range e.session.allSettings() {
		rows = append(rows, catalog.Row{"name": name, "setting": value})
	}
	return rows, nil
}

// listsRelations has the catalogues and functions through which programs look for a table.
var listsRelations = syntax.NewKeywords("pg_class pg_attribute pg_tables pg_indexes tables columns to_regclass")

// namesSchema has the words by which a query limits its search to some schemas.
var namesSchema = syntax.NewKeywords("nspname relnamespace schemaname table_schema")

// checkComplete warns if a query of the catalogue may miss something that exists. It refuses one that looks for a
// temporary table by its name, which would be told that there is none.
func (e *executor) checkComplete(t *translation, args []storage.SQLValue) error {
	if warning := e.catalog.Incomplete(&t.Plan); warning != "" {
		e.session.notice("01000", warning)
	}

	mentions := func(words syntax.Keywords) bool {
		return slices.ContainsFunc(t.tree.Tokens, func(t syntax.Token) bool { return words.Has(t.Value()) })
	}
	if e.temporary.prefix == "" || !mentions(listsRelations) {
		return nil
	}

	const unlisted = "the catalogues do not list this session's temporary tables"
	tables, err := t.schema.Objects("instr(name, ?) = 1 AND type = 'table'", e.temporary.prefix)
	if err != nil || len(tables) == 0 {
		return err
	}

	for _, table := range tables {
		if name := schema.Visible(table.Name); asksFor(t.tree, args, name) && !mentions(namesSchema) {
			return &pgsql.Error{State: "0A000", Message: unlisted + ", such as " + syntax.QuoteName(name),
				Hint: "use CREATE TEMP TABLE IF NOT EXISTS or DROP TABLE IF EXISTS, or name the schema of another table"}
		}
	}

	e.session.notice("01000", unlisted)
	return nil
}

// asksFor reports whether a literal or an argument of a query is the name of a temporary table.
func asksFor(tree *syntax.Tree, args []storage.SQLValue, table string) bool {
	isName := func(v storage.SQLValue) bool {
		text, _ := v.(string)
		return strings.Trim(strings.TrimPrefix(text, "pg_temp."), `"`) == table
	}
	return slices.ContainsFunc(args, isName) ||
		slices.ContainsFunc(tree.Tokens, func(t syntax.Token) bool { return t.Kind == syntax.String && isName(t.Value()) })
}
