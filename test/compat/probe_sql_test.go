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
