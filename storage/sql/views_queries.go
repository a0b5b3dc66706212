package sql

import (
	"slices"
	"strconv"
	"strings"

	"trivet/storage/engine"
)

// MailQuery is a built-in query on the database "mail".
type MailQuery struct {
	Name       string               `json:"name"`
	Title      string               `json:"title"`
	Parameters []MailQueryParameter `json:"parameters"`
	SQL        string               `json:"sql"`        // with :name where a parameter goes
	PostgreSQL string               `json:"postgresql"` // the same query for mail.postgresql
}

// MailQueryParameter is a parameter of a [MailQuery].
type MailQueryParameter struct {
	Name    string `json:"name"`
	Text    string `json:"text"`
	Default string `json:"default"`
}

// MailQueries lists the built-in queries.
func MailQueries() (all []MailQuery) {
	for _, q := range builtInQueries {
		all = append(all, MailQuery{Name: q.name, Title: q.title, Parameters: slices.Clone(q.parameters),
			SQL: queryWriter{}.write(q.template), PostgreSQL: queryWriter{postgreSQL: true}.write(q.template)})
	}
	return all
}

// ofAccount returns q with the parameter account, if q is about the user's own mail or calendars.
func (q MailQuery) ofAccount() MailQuery {
	for _, b := range builtInQueries {
		if sql := (queryWriter{ofAccount: true}).write(b.template); b.name == q.Name && sql != q.SQL {
			q.SQL = sql
			q.Parameters = append(slices.Clip(q.Parameters), paramAccount)
		}
	}
	return q
}

// FindMailQuery returns the named built-in query, or an error of KindNotFound.
func FindMailQuery(name string) (MailQuery, error) {
	all := MailQueries()
	if i := slices.IndexFunc(all, func(q MailQuery) bool { return q.Name == name }); i >= 0 {
		return all[i], nil
	}

	var names []string
	for _, q := range all {
		names = append(names, q.Name)
	}

	return MailQuery{}, engine.Fail("find query "+engine.Quote(name), engine.KindNotFound,
		"there are "+strings.Join(names, ", "))
}

// With returns the SQL with its parameters replaced by values or their defaults. Values are
// inserted as quoted strings, so they cannot inject SQL. It fails with KindInvalid for an unknown
// parameter. A query about the user's own mail or calendars also takes "account", to ask about that one.
func (q MailQuery) With(values map[string]string) (string, error) {
	if _, given := values[paramAccount.Name]; given {
		q = q.ofAccount()
	}

	for name := range values {
		if !slices.ContainsFunc(q.Parameters,
			func(p MailQueryParameter) bool { return p.Name == name }) {
			return "", engine.Fail("ask "+q.Name, engine.KindInvalid,
				"it has no parameter "+strconv.Quote(name))
		}
	}

	pairs := make([]string, 0, 2*len(q.Parameters))
	for _, p := range q.Parameters {
		value, given := values[p.Name]
		if !given {
			value = p.Default
		}
		if strings.ContainsRune(value, 0) {
			return "", engine.Fail("ask "+q.Name, engine.KindInvalid, "a value must not contain NUL")
		}
		pairs = append(pairs, ":"+p.Name, "'"+strings.ReplaceAll(value, "'", "''")+"'")
	}

	// Replace in one pass, so that inserted values are not expanded again.
	return strings.NewReplacer(pairs...).Replace(q.SQL), nil
}
