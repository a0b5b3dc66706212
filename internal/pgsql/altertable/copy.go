package altertable

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// copyMark is in the names of a copy and its parts, after the session's prefix.
const copyMark = "#copy"

// IsCopy reports whether an object belongs to the copy of a table.
func IsCopy(name string) bool { return IsTemporary(name) && strings.Contains(name, copyMark) }

// Sizes of a part, in rows. It grows while parts are quick, since each delays other writers.
const (
	firstPart = 256
	maxPart   = 1 << 16
	quickPart = 100 * time.Millisecond
)

// tableCopy is a private table with the new definition and the old table's rows.
type tableCopy struct {
	job
	table, log string
	part       int
}

// newCopy names the copy after the change, so that no other change can use it.
func (j job) newCopy() *tableCopy {
	sum := sha256.Sum256(fmt.Append(nil, j.Old.SQL, j.New.SQL, j.indexes()))
	name := fmt.Sprintf("%s%s%x", j.schema().Temporary, copyMark, sum[:8])
	return &tableCopy{job: j, table: name, log: name + "_log", part: firstPart}
}

// prepared returns the session's copy for the change, or nil.
func (j job) prepared() *tableCopy {
	if !j.db.Large() {
		return nil
	}
	if p := j.newCopy(); j.exists(p.table) {
		return p
	}
	return nil
}

func (j job) indexes() []schema.Object {
	return slices.DeleteFunc(slices.Clone(j.New.Dependents), func(o schema.Object) bool {
		return o.Kind != "index"
	})
}

// Copy prepares the change outside of any transaction: each step on db commits. The session's
// schema must have its prefix for temporary objects, and the caller drops those that remain.
func (c Change) Copy(db Database) (err error) {
	defer pgsql.Recover(&err)
	p := job{c, db}.newCopy()
	p.checkSource()
	p.createTable()
	p.startLog()
	p.copyRows()
	p.catchUp()
	return nil
}

// checkSource aborts unless the committed table can be copied for the change.
func (p *tableCopy) checkSource() {
	now := pgsql.Must(p.schema().Table(p.Old.Name))
	why, hint := "", "send each change of this table by itself, outside a transaction"
	sameColumn := func(a, b *schema.Column) bool {
		return a.Name == b.Name && a.Position == b.Position &&
			(a.Declared == b.Declared || Widens(a.Type, b.Type))
	}
	switch {
	case p.Old.Opaque || !p.Old.HasRowID() || p.Old.Column(rowid) != nil:
		why, hint = "it has no rowid to copy it by", "raise the setting sql-effect-size"
	case now == nil || !slices.EqualFunc(now.Columns, p.Old.Columns, sameColumn):
		why = "the transaction has already changed its columns"
	case slices.ContainsFunc(now.Dependents, func(o schema.Object) bool {
		return IsCopy(o.Name) && strings.HasPrefix(o.Name, p.schema().Temporary)
	}):
		why = "the transaction has already copied it"
	default:
		return
	}
	pgsql.Abort(&pgsql.Error{State: "54000", Hint: hint, Message: fmt.Sprintf(
		"table %q is too large to change in one transaction, and %s", p.Old.Name, why)})
}

// createTable creates the copy. It has no foreign keys yet, which would act on outdated rows.
func (p *tableCopy) createTable() {
	if p.Setup != nil {
		for _, step := range p.Setup(p.table) {
			pgsql.Must(p.db.Run(step))
		}
	}
	t := *p.New
	t.Name = p.table
	t.Constraints = slices.DeleteFunc(slices.Clone(t.Constraints), func(c *schema.Constraint) bool {
		return c.Kind == syntax.ForeignKey
	})
	p.run(t.Create())
	for i, o := range p.indexes() {
		tree, d := o.Definition()
		if d == nil {
			pgsql.Abort(pgsql.Unsupported("copying the index "+syntax.QuoteName(o.Name),
				"drop it first"))
			return
		}
		w := syntax.NewWriter(tree)
		w.Replace(d.Names[0], syntax.QuoteName(p.index(i)))
		w.Replace(d.Index.Table, syntax.QuoteName(p.table))
		p.run(w.String())
	}
}

func (p *tableCopy) index(i int) string { return p.table + "_" + strconv.Itoa(i) }

// key returns the old row's column that is the rowid of its copy, or "" if there is none.
func (p *tableCopy) key() string {
	c := p.New.RowID()
	if c == nil {
		return rowid
	}
	if old := p.Old.Column(c.Name); old != nil && old.Position == c.Position && p.Values[c.Name] == "" {
		return syntax.QuoteName(c.Name)
	}
	return ""
}

var events = map[string][]string{"INSERT": {"NEW"}, "UPDATE": {"OLD", "NEW"}, "DELETE": {"OLD"}}

var eventNames = []string{"INSERT", "UPDATE", "DELETE"}

// startLog makes writers of the table log their rows. The triggers do not write the copy
// themselves: a row that does not fit the new definition must fail the change, not its writer.
// Deleting an entry of the log copies its row again.
func (p *tableCopy) startLog() {
	log, key := syntax.QuoteName(p.log), p.key()
	p.run("CREATE TABLE " + log + " (copy, original)")
	if key == "" {
		key = rowid
	} else {
		p.run("CREATE TRIGGER " + syntax.QuoteName(p.log+"_apply") + " AFTER DELETE ON " + log +
			" BEGIN DELETE FROM " + syntax.QuoteName(p.table) + " WHERE " + rowid + " = OLD.copy; " +
			p.missing(rowid+" = OLD.original") + "; END")
	}
	for _, event := range eventNames {
		var rows []string
		for _, row := range events[event] {
			rows = append(rows, "("+row+"."+key+", "+row+"."+rowid+")")
		}
		p.run("CREATE TRIGGER " + syntax.QuoteName(p.log+"_"+event) + " AFTER " + event + " ON " +
			p.name() + " BEGIN INSERT INTO " + log + " VALUES " + strings.Join(rows, ", ") + "; END")
	}
}

// missing returns the statement that copies the rows that meet a condition, unless the copy has
// their key.
func (p *tableCopy) missing(condition string) string {
	sql := p.insertion(p.table, p.Old.Name) + " WHERE " + condition
	if key := p.key(); key != "" {
		sql += " AND NOT EXISTS (SELECT 1 FROM " + syntax.QuoteName(p.table) + " AS trivet_copy " +
			"WHERE trivet_copy." + rowid + " = " + p.name() + "." + key + ")"
	}
	return sql
}

// copyRows copies the rows that the table has now. Later ones are in the log.
func (p *tableCopy) copyRows() {
	end := types.Int(p.run("SELECT max(" + rowid + ") FROM " + p.name())[0][0])
	for from, done := int64(math.MinInt64), false; !done; {
		p.inPart(func() {
			to := end
			for _, row := range p.run("SELECT "+rowid+" FROM "+p.name()+" WHERE "+rowid+
				" BETWEEN ? AND ? ORDER BY 1 LIMIT 1 OFFSET ?", from, end, int64(p.part-1)) {
				to = types.Int(row[0])
			}
			p.run(p.missing(rowid+" BETWEEN ? AND ?"), from, to)
			from, done = to+1, to == end
		})
	}
}

// retries limits the attempts after a duplicate key, which may come from an outdated row.
const retries = 5

// inPart calls f, and again with a smaller part if that was too large.
func (p *tableCopy) inPart(f func()) {
	for duplicates := 0; ; {
		began, err := time.Now(), attempt(f)
		switch state := stateOf(err); {
		case err == nil:
			if time.Since(began) < quickPart {
				p.part = min(2*p.part, maxPart)
			}
			return
		case state == "54000" && p.part > 1:
			p.part = max(p.part/4, 1)
		case state == "23505" && duplicates < retries:
			duplicates++
			p.run("DELETE FROM " + syntax.QuoteName(p.table) + " WHERE " + rowid +
				" IN (SELECT copy FROM " + syntax.QuoteName(p.log) + ")")
		default:
			pgsql.Abort(err)
		}
	}
}

func attempt(f func()) (err error) {
	defer pgsql.Recover(&err)
	f()
	return nil
}

// stateOf returns the SQLSTATE of an error from [Database.Run].
func stateOf(err error) string {
	type stateful interface {
		error
		SQLState() string
	}
	if e, ok := errors.AsType[stateful](err); ok {
		return e.SQLState()
	}
	return ""
}

func (p *tableCopy) count(table string) int64 {
	return types.Int(p.run("SELECT count(*) FROM " + syntax.QuoteName(table))[0][0])
}

// backlog returns the length of the log. It aborts if there are entries that cannot be applied.
func (p *tableCopy) backlog() int64 {
	entries := p.count(p.log)
	if entries > 0 && p.key() == "" {
		p.disturbed("its rows were changed while they got new keys")
	}
	return entries
}

func (p *tableCopy) disturbed(how string) {
	pgsql.Abort(&pgsql.Error{State: "55006", Hint: "try again while nothing else changes the table",
		Message: fmt.Sprintf("table %q was left unchanged, because %s", p.Old.Name, how)})
}

// catchUp applies the log until it is short, or stops getting shorter.
func (p *tableCopy) catchUp() {
	log := syntax.QuoteName(p.log)
	for before := int64(math.MaxInt64); ; {
		entries := p.backlog()
		if entries <= firstPart || entries >= before {
			return
		}
		for before = entries; entries > 0; {
			p.inPart(func() {
				p.run("DELETE FROM "+log+" WHERE rowid IN (SELECT rowid FROM "+log+" LIMIT ?)",
					int64(p.part))
				entries -= int64(p.part)
			})
		}
	}
}

// replace completes the copy and puts it in the table's place, within the transaction.
func (p *tableCopy) replace() {
	for _, event := range eventNames { // this also keeps other writers out
		trigger := p.log + "_" + event
		if !slices.ContainsFunc(p.Old.Dependents, func(o schema.Object) bool { return o.Name == trigger }) {
			p.disturbed("it was altered or truncated while it was copied")
		}
		p.run("DROP TRIGGER " + syntax.QuoteName(trigger))
	}
	p.complete()
	p.run("DROP TABLE " + syntax.QuoteName(p.log))
	if key := p.New.PrimaryKey(); key != nil && key.Autoincrement {
		p.run(`REPLACE INTO sqlite_sequence (rowid, name, seq) SELECT max(iif(name = ?1, rowid, NULL)),
			?1, coalesce(max(seq), 0) FROM sqlite_sequence WHERE name IN (?1, ?2)`, p.table, p.Old.Name)
	}
	p.unchecked("DROP TABLE " + p.name())
	edits := []schema.Edit{{Name: p.table, NewName: p.New.Name, Table: p.New.Name, SQL: p.New.SQL}}
	for i, o := range p.indexes() {
		edits = append(edits,
			schema.Edit{Name: p.index(i), NewName: o.Name, Table: p.New.Name, SQL: o.SQL})
	}
	p.redefine(edits...)
	if p.exists("sqlite_sequence") {
		p.run("UPDATE sqlite_sequence SET name = ? WHERE name = ?", p.New.Name, p.table)
	}
	p.create(without(p.New.Dependents, p.indexes()))
}

// complete applies the rest of the log. The log misses rows that REPLACE has deleted, and new rows
// whose rowid changed before they were committed, so the numbers of rows are compared too.
func (p *tableCopy) complete() {
	table, log := syntax.QuoteName(p.table), syntax.QuoteName(p.log)
	p.backlog()
	if p.key() == "" {
		return
	}
	p.run("DELETE FROM " + table + " WHERE " + rowid + " IN (SELECT copy FROM " + log + ")")
	p.run("DELETE FROM " + log)
	rows := p.count(p.Old.Name)
	if p.count(p.table) == rows {
		return
	}
	p.run("DELETE FROM " + table + " WHERE " + rowid + " NOT IN (SELECT " + p.key() + " FROM " +
		p.name() + ")")
	p.run(p.missing("true"))
	if p.count(p.table) != rows {
		pgsql.Abort(pgsql.Errorf("23505", "could not create the primary key of table %q: column %s "+
			"has duplicate values", p.Old.Name, p.key()))
	}
}
