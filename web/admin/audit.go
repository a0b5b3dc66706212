package admin

import (
	"context"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// change is a line of the audit log.
type change struct{ At, Who, Operation, Subject, Outcome, Node string }

type auditPage struct {
	Changes []change
	Next    int // offset of the next page; 0 on the last page
}

const (
	auditRows    = 100
	auditTimeout = 10 * time.Second
)

// auditColumns are the columns by which the log can be filtered.
var auditColumns = [...]string{"who", "operation", "subject", "outcome"}

// loadAudit queries the SQL view "audit" as the visitor, so the page shows exactly what SQL would.
func loadAudit(c *call) (any, error) {
	var p auditPage
	ctx, cancel := context.WithTimeout(c.req.Context(), auditTimeout)
	defer cancel()
	session, err := c.store.OpenSQL(ctx, storage.SQLUser{AccountID: c.Account.ID, Admin: c.Account.Admin, MailDialect: dialect.SQLite}, storage.MailDatabase, storage.ConsistencyLocal)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	start, err := strconv.Atoi("0" + c.query("after"))
	if err != nil {
		return nil, invalid("admin.form-number", c.query("after"))
	}
	where, args := "1", []storage.SQLValue{}
	for _, column := range auditColumns {
		if text := c.query(column); text != "" {
			where += " AND instr(lower(" + column + "), ?) > 0"
			args = append(args, strings.ToLower(text))
		}
	}
	if days, err := strconv.Atoi(c.query("days")); err == nil && days > 0 {
		where += " AND at >= ?"
		args = append(args, c.now.Add(-time.Duration(min(days, 365))*24*time.Hour).UTC().Format(time.DateTime))
	}
	var rows storage.SQLRows
	st := storage.SQLStatement{SQL: "SELECT at, who, operation, subject, outcome, node FROM audit WHERE " + where + " ORDER BY at DESC LIMIT ? OFFSET ?",
		Args: append(args, int64(auditRows+1), int64(start))}
	if _, _, err := session.Run(ctx, st, &rows); err != nil {
		return nil, err
	}
	for i, row := range rows.Data {
		if i == auditRows {
			p.Next = start + auditRows
			break
		}
		var entry change
		for j, field := range []*string{&entry.At, &entry.Who, &entry.Operation, &entry.Subject, &entry.Outcome, &entry.Node} {
			*field, _ = row[j].(string) // NULL becomes ""
		}
		p.Changes = append(p.Changes, entry)
	}
	return p, nil
}

// Time parses At, which the view stores as text in UTC.
func (e change) Time() time.Time {
	t, _ := time.Parse(time.DateTime, e.At) // an invalid value gives the zero time
	return t
}
