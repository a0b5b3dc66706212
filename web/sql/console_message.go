package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// linkMessages links the rows of a result to their messages. Administrators see the rows of all
// accounts, but get links only to mail that they can open.
func (c *Console) linkMessages(ctx context.Context, reader storage.Account, g *grid) error {
	if g.places == nil {
		return nil
	}

	own, err := c.store.Mailboxes(ctx, reader.ID)
	if err != nil {
		return err
	}

	readable := map[int64]bool{}
	for _, m := range own {
		readable[m.ID] = true
	}

	shared, err := c.store.SharedMailboxes(ctx, reader.ID, reader.Address)
	for _, m := range shared {
		readable[m.ID] = m.Rights.Has(storage.RightRead)
	}

	g.Messages = map[int]string{}
	for row, at := range g.places {
		if readable[at.mailbox] && at.uid > 0 {
			g.Messages[row] = fmt.Sprintf("/mail/b/%d/%d", at.mailbox, at.uid)
		}
	}
	return err
}

// messagePlace identifies the message of a row.
type messagePlace struct{ mailbox, uid int64 }

// runWithPlaces is like run, and also finds the message of each row of a mail view. If the statement
// does not select mailbox_id and uid, they are added for the run and removed from the result.
func (e *execution) runWithPlaces(ctx context.Context, limit int) (*pageSink, []messagePlace, error) {
	position := func(name string) int {
		return slices.IndexFunc(e.description.Columns, func(c storage.SQLColumn) bool { return c.Name == name })
	}

	wider := *e
	width := len(e.description.Columns)
	mailbox := position("mailbox_id")
	uid := position("uid")
	isMail := e.Database == storage.MailDatabase
	if isMail && min(mailbox, uid) < 0 {
		sql := selectPlaces(e.firstSQL)
		if about, err := e.session.Describe(ctx, sql); err == nil && len(about.Columns) == width+2 {
			wider.firstSQL = sql
			wider.description = about
			mailbox, uid = width, width+1
		}
	}

	sink, err := wider.run(ctx, limit)
	if err != nil || !isMail || min(mailbox, uid) < 0 {
		return sink, nil, err
	}

	places := make([]messagePlace, len(sink.rows))
	for i, row := range sink.rows {
		places[i] = messagePlace{number(row[mailbox]), number(row[uid])}
		sink.rows[i] = row[:width]
	}

	sink.columns = sink.columns[:width]
	return sink, places, nil
}

// anyOf returns a test for the space-separated keywords.
func anyOf(words string) func(syntax.Token) bool {
	list := strings.Fields(words)
	return func(t syntax.Token) bool { return slices.ContainsFunc(list, t.Is) }
}

var (
	isMessageView = anyOf("my_email email message recipient header attachment body search spam_reason")
	isAggregate   = anyOf("count sum total avg min max group_concat string_agg array_agg json_group_array json_group_object")
	endsTable     = anyOf("WHERE GROUP ORDER LIMIT WINDOW JOIN LEFT RIGHT FULL INNER CROSS NATURAL ON USING")
)

// selectPlaces adds the columns mailbox_id and uid to a SELECT whose rows each belong to one message.
// It returns any other statement unchanged.
func selectPlaces(sql string) string {
	tokens := outerTokens(sql)
	from := slices.IndexFunc(tokens, anyOf("FROM"))
	if from < 0 || !tokens[0].Is("SELECT") || slices.ContainsFunc(tokens, anyOf("DISTINCT UNION INTERSECT EXCEPT")) {
		return sql
	}

	view := messageView(tokens[from:])
	columns := sql[:tokens[from].Pos]

	single := !slices.ContainsFunc(slices.Collect(syntax.Scan(columns)), isAggregate)
	if group := slices.IndexFunc(tokens, anyOf("GROUP")); group >= 0 {
		single = groupsByMessage(tokens[group:], view)
	}

	if view == "" || !single {
		return sql
	}
	return fmt.Sprintf("%s, %s.mailbox_id AS _mailbox_id, %[2]s.uid AS _uid %s", columns, view, sql[len(columns):])
}

// outerTokens returns the tokens outside parentheses, and an empty one for the end.
func outerTokens(sql string) (tokens []syntax.Token) {
	depth := 0
	for t := range syntax.Scan(sql) {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case depth == 0:
			tokens = append(tokens, t)
		}
	}
	return append(tokens, syntax.Token{})
}

// messageView returns the name or alias of the first view of messages in a FROM clause, or "".
func messageView(tokens []syntax.Token) string {
	tokens = slices.DeleteFunc(slices.Clone(tokens), anyOf("AS"))
	for i := 1; i < len(tokens)-1; i++ {
		if !isMessageView(tokens[i]) || !tokens[i-1].Is("FROM") && !tokens[i-1].Is("JOIN") {
			continue
		}
		if alias := tokens[i+1]; alias.Kind == syntax.Word && !endsTable(alias) {
			return alias.Text
		}
		return tokens[i].Text
	}
	return ""
}

// groupsByMessage reports whether a GROUP BY clause has a view's id, or its mailbox_id and uid.
func groupsByMessage(tokens []syntax.Token, view string) bool {
	if end := slices.IndexFunc(tokens, anyOf("HAVING ORDER LIMIT WINDOW")); end >= 0 {
		tokens = tokens[:end]
	}

	var clause strings.Builder
	for _, t := range tokens[min(2, len(tokens)):] {
		clause.WriteString(strings.ToLower(t.Text))
	}

	terms := strings.Split(clause.String(), ",")
	has := func(name string) bool {
		return slices.Contains(terms, name) || slices.Contains(terms, strings.ToLower(view)+"."+name)
	}
	return has("id") || has("mailbox_id") && has("uid")
}
