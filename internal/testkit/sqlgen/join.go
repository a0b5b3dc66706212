// Package sqlgen generates queries in PostgreSQL's dialect, for tests that compare their answers.
package sqlgen

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Maker generates queries.
type Maker struct {
	*rand.Rand
	aliases int
}

func (m *Maker) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

// Tables returns a script that creates and fills the relations of [Maker.Query]. Each has the columns
// id, n and s.
func (m *Maker) Tables() string {
	script := `CREATE TABLE plain (id int, n int, s text);
		CREATE TABLE keyed (id int PRIMARY KEY, n int, s text);
		CREATE TABLE sorted (id bigint UNIQUE, n numeric, s text);
		CREATE INDEX ON sorted (n);
		CREATE INDEX ON sorted (s);
		CREATE VIEW paired AS SELECT p.id, k.n, k.s FROM plain p FULL JOIN keyed k ON p.n = k.n + 1;`

	for _, table := range []string{"plain", "keyed", "sorted"} {
		for _, id := range m.Perm(5)[:4] {
			script += fmt.Sprintf("INSERT INTO %s VALUES (%d, %s, %s);", table, id,
				m.pick("1", "2", "2.0", "3", "NULL"), m.pick("'a'", "'A'", "'ab'", "'1'", "NULL"))
		}
	}
	return script
}

// relation returns a table, a view or a subquery, and its alias.
func (m *Maker) relation(depth int) (sql, alias string) {
	sql = m.pick("plain", "plain", "keyed", "keyed", "sorted", "sorted", "paired")
	if depth > 0 && m.IntN(6) == 0 {
		sql = "(" + m.Query(depth-1) + ")"
	}

	m.aliases++
	alias = fmt.Sprint("r", m.aliases)
	return sql + " " + alias, alias
}

// join returns a tree of joins over size relations, and their aliases.
func (m *Maker) join(size, depth int) (sql string, aliases []string) {
	if size == 1 {
		sql, alias := m.relation(depth)
		return sql, []string{alias}
	}

	left, leftAliases := m.join(1+m.IntN(size-1), depth)
	if len(leftAliases) > 1 && m.IntN(2) == 0 {
		left = "(" + left + ")"
	}

	right, rightAliases := m.join(size-len(leftAliases), depth)
	if len(rightAliases) > 1 {
		right = fmt.Sprintf(m.pick("(%s)", "(%s)", "((%s))"), right)
	}

	aliases = slices.Concat(leftAliases, rightAliases)
	on := m.link(leftAliases, rightAliases)
	if m.IntN(3) == 0 {
		on += " AND " + m.filter(aliases, depth)
	}
	return fmt.Sprintf("%s %s JOIN %s ON %s", left, m.pick("INNER", "LEFT", "RIGHT", "FULL"), right, on), aliases
}

// link returns a condition on one relation of each side.
func (m *Maker) link(left, right []string) string {
	form := m.pick("L.id = R.id", "L.n = R.id", "L.id = R.n", "L.n = R.n", "L.id = R.n + 1", "L.s = R.s",
		"lower(L.s) = lower(R.s)", "coalesce(L.n, 1) = coalesce(R.n, 1)", "L.n IS NOT DISTINCT FROM R.n",
		"(L.n, L.s) = (R.n, R.s)", "(L.id = R.id OR L.n = R.n)", "L.id < R.id", "L.s = R.id::text")
	return strings.NewReplacer("L.", m.pick(left...)+".", "R.", m.pick(right...)+".").Replace(form)
}

// filter returns a condition on one of the relations, which may have a correlated subquery.
func (m *Maker) filter(aliases []string, depth int) string {
	form := m.pick("L.n = 2", "L.id > 1", "L.n IS NULL", "L.s LIKE 'a%'", "(L.n = 1 OR L.s = 'a')", "coalesce(L.n, 0) < 2")
	if depth > 0 && m.IntN(2) == 0 {
		from, inner := m.join(1+m.IntN(3), depth-1)
		form = m.pick("EXISTS (SELECT *", "NOT EXISTS (SELECT 1", "L.n IN (SELECT R.id", "L.id NOT IN (SELECT R.n",
			"L.id >= (SELECT count(*)", "L.n = (SELECT max(R.n)")
		form = strings.ReplaceAll(form, "R.", m.pick(inner...)+".") + " FROM " + from + " WHERE " + m.link(aliases, inner) + ")"
	}
	return strings.ReplaceAll(form, "L.", m.pick(aliases...)+".")
}

// Query returns a join whose subqueries nest up to a depth.
func (m *Maker) Query(depth int) string {
	from, aliases := m.join(1+m.IntN(3+depth), depth)
	if m.IntN(2) == 0 {
		from += " WHERE " + m.filter(aliases, depth)
	}

	form := m.pick("SELECT %s.id, %s.n::int, %s.s FROM %s", "SELECT DISTINCT %s.id, %s.n::int, %s.s FROM %s",
		"SELECT %s.id, count(%s.n) AS n, min(%s.s) AS s FROM %s GROUP BY 1",
		"SELECT %s.id, %s.n::int, %s.s FROM %s ORDER BY 1, 2, 3 LIMIT 5")
	return fmt.Sprintf(form, m.pick(aliases...), m.pick(aliases...), m.pick(aliases...), from)
}
