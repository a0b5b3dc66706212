package compat

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

func (p *probe) connectPostgres(database string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig("postgres://" + p.node.At("sql") + "/?sslmode=require")
	p.must(err)
	config.Database, config.User, config.Password = database, p.user, p.password
	return pgconn.ConnectConfig(p.t.Context(), config)
}

// postgres runs "DATABASE STATEMENTS" over PostgreSQL's protocol, and returns the numbered rows and
// the command tags, or the SQLSTATE.
func (p *probe) postgres(line string) (facts []string) {
	database, statement, _ := strings.Cut(line, " ")
	conn, err := p.connectPostgres(database)
	p.must(err)
	defer conn.Close(p.t.Context())
	results, err := conn.Exec(p.t.Context(), statement).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return []string{"SQLSTATE " + refusal.Code}
	}
	p.must(err)

	for _, result := range results {
		for i, row := range result.Rows {
			facts = append(facts, fmt.Sprintf("%d %q", i+1, row))
		}
		facts = append(facts, result.CommandTag.String())
	}
	return facts
}

// catalog lists the columns of a database as a reporting tool finds them.
func (p *probe) catalog(database string) (facts []string) {
	const query = "SELECT table_name, column_name, data_type FROM information_schema.columns WHERE table_schema = 'public'"

	conn, err := p.connectPostgres(database)
	p.must(err)
	defer conn.Close(p.t.Context())

	result := conn.ExecParams(p.t.Context(), query, nil, nil, nil, nil).Read()
	p.must(result.Err)
	for _, row := range result.Rows {
		facts = append(facts, fmt.Sprintf("%s.%s %s", row[0], row[1], row[2]))
	}
	return facts
}
