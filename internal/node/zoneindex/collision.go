package zoneindex

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/tz"
	"trivet/internal/pgsql/namespace"
	"trivet/node/health"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// maxCollisions limits the groups of rows that a finding names, and maxKeys the text of each group.
const (
	maxCollisions = 5
	maxKeys       = 200
)

// findings names the rows or the error that keep an index from being rebuilt. Only the leader knows the error.
func (s *service) findings(ctx context.Context) (found []health.Finding) {
	all, _ := s.states(ctx) // the finding about databases reports an error
	for _, d := range all {
		if !d.outdated() {
			continue
		}

		if last := s.lastFailure(d); last.err != nil && database.StateOf(last.err) != database.StateUnique {
			found = append(found, health.Finding{Check: health.Say("database", d.Name), Status: health.Fail,
				Found:  health.Say("zone-unbuilt", tz.InUse().Release, namespace.Label(last.index), last.err),
				Advice: health.Say("zone-unbuilt-advice")})
		}

		for _, index := range d.indexes {
			rows, err := s.collisions(ctx, d.ID, index)
			f := health.Finding{Check: health.Say("database", d.Name), Status: health.Fail,
				Found:  health.Say("zone-collision", tz.InUse().Release, namespace.Label(index), rows),
				Advice: health.Say("zone-collision-advice")}
			switch {
			case err != nil:
				found = append(found, health.Finding{Check: f.Check, Status: health.Warn, Found: health.Say("definitions-unread", err)})
			case rows != "":
				found = append(found, f)
			}
		}
	}
	return found
}

// collisions describes the rows that have the same key in a unique index, as in "shift (id): 3 = 4", or returns "".
func (s *service) collisions(ctx context.Context, id int64, index string) (string, error) {
	ask := func(sql string, args ...storage.SQLValue) ([][]storage.SQLValue, error) {
		return s.Store.InspectDatabase(ctx, id, storage.SQLStatement{SQL: sql, Args: args})
	}

	found, err := ask(`SELECT tbl_name, sql FROM sqlite_schema WHERE name = ? AND sql LIKE 'CREATE UNIQUE %'`, index)
	if err != nil || len(found) == 0 {
		return "", err
	}
	table, definition := fmt.Sprint(found[0][0]), fmt.Sprint(found[0][1])

	found, err = ask("SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk", table)
	if err != nil {
		return "", err
	}
	primary := firstValues(found)
	if len(primary) == 0 {
		primary = []string{"rowid"}
	}

	if found, err = ask(collisionQuery(table, primary, definition)); err != nil || len(found) == 0 {
		return "", err
	}
	return fmt.Sprintf("%s (%s): %s", namespace.Label(table), strings.Join(primary, ", "), strings.Join(firstValues(found), "; ")), nil
}

func firstValues(rows [][]storage.SQLValue) (values []string) {
	for _, row := range rows {
		values = append(values, fmt.Sprint(row[0]))
	}
	return values
}

// collisionQuery returns a query for the primary keys of the rows that collide in the index with a definition.
func collisionQuery(table string, primary []string, definition string) string {
	keys, condition := partsOf(definition)
	conditions := []string{"(" + cmp.Or(condition, "1") + ")"}
	for _, key := range keys {
		conditions = append(conditions, "("+key+") IS NOT NULL")
	}

	var columns []string
	for _, name := range primary {
		columns = append(columns, syntax.QuoteName(name))
	}

	return fmt.Sprintf("SELECT substr(group_concat(concat_ws(', ', %s), ' = '), 1, %d) FROM %s NOT INDEXED WHERE %s GROUP BY %s HAVING count(*) > 1 LIMIT %d",
		strings.Join(columns, ", "), maxKeys, syntax.QuoteName(table), strings.Join(conditions, " AND "), strings.Join(keys, ", "), maxCollisions)
}

// partsOf returns the keys of a CREATE INDEX without their direction, and its condition.
func partsOf(definition string) (keys []string, condition string) {
	tokens := syntax.Tokens(definition)
	text := func(part []syntax.Token) string { return definition[part[0].Pos:part[len(part)-1].End()] }

	start := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("(") }) + 1
	for i, depth := start, 0; i < len(tokens) && depth >= 0; i++ {
		switch t := tokens[i]; {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		}

		if depth < 0 || depth == 0 && tokens[i].Is(",") {
			key := tokens[start:i]
			if last := key[len(key)-1]; len(key) > 1 && (last.Is("ASC") || last.Is("DESC")) {
				key = key[:len(key)-1]
			}
			keys = append(keys, text(key))
			start = i + 1
		}
	}

	if start+1 < len(tokens) && tokens[start].Is("WHERE") {
		condition = text(tokens[start+1:])
	}
	return keys, condition
}
