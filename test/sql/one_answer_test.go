package sql

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

const fees = `CREATE TABLE member (id integer PRIMARY KEY, name varchar(20));
	CREATE TABLE fee (id integer PRIMARY KEY, member_id integer REFERENCES member, amount numeric(10,2), due date);
	INSERT INTO member VALUES (1, 'Ann'), (2, 'Örjan');
	INSERT INTO fee VALUES (1, 1, 50.00, current_date - 400), (2, 1, 0.10, current_date - 40), (3, 2, 0.20, NULL),
		(4, 2, 10.00, current_date - 2);
	CREATE TABLE tick (n integer)`

// questions have one answer each. In shop, it is that of PostgreSQL 15.
var questions = []struct{ database, sql, want string }{
	{"shop", "round(amount * 12 / 100 / 4, 2) FROM fee WHERE id = 1", "1.50"},
	{"shop", "sum(amount) FROM fee WHERE amount < 1", "0.30"},
	{"shop", "count(*) FROM member WHERE lower(name) = 'örjan'", "1"},
	{"shop", "count(*) FROM member WHERE name LIKE 'ann'", "0"},
	{"shop", "id FROM fee ORDER BY due LIMIT 1", "1"},
	{"shop", "count(*) FROM fee WHERE due > current_date - 30", "1"},
	{"shop", "count(*) FROM fee WHERE due < '2026-02-30'", refused},
	{"shop", "amount FROM fee WHERE member_id = 1", refused},
	{"shop", "sum(amount) FROM member JOIN fee", refused},
	{"shop", "count(*) FROM member m JOIN mail.my_email e ON e.from_address = m.name || '@Far.test'", "3"},
	{"mail", "count(*) FROM my_email WHERE from_address = 'ann@far.test' AND received > current_date - 30", "2"},
	{"mail", "count(*) FROM my_email WHERE lower(subject) = 'übersicht'", "3"},
	{"mail", "count(*) FROM my_email WHERE subject LIKE '%BERSICHT'", "3"},
	{"mail", "extract(day FROM max(received) - min(received)) FROM my_email WHERE from_address = 'ann@far.test'", "98"},
	{"mail", "count(*) FROM message WHERE from_address = 'ann@far.test'", "3"},
}

func (e *entrances) driver(q asking) string {
	config, err := e.ConfigSQL(q.database)
	e.Must(err)
	config.User = askingUser
	conn, err := pgconn.ConnectConfig(e.T.Context(), config)
	e.Must(err)
	defer conn.Close(e.T.Context())

	result := conn.ExecParams(e.T.Context(), q.sql, nil, nil, nil, nil).Read()
	return fmt.Sprintf("%s %v", result.Rows, result.Err)
}

func (e *entrances) http(q asking) string {
	request, err := json.Marshal(map[string]string{"database": q.database, "sql": q.sql})
	e.Must(err)
	return e.Basic(askingUser, "POST", "", "/api/v1/sql", string(request))
}

// newDefaultCluster returns the entrances of the leader and of a follower. No dialect or consistency is named.
func newDefaultCluster(t *testing.T) (leader, follower *entrances) {
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}}, "ann")
	first := harness.Office{Node: c.Leader()}
	first.Run("database add shop --owner " + askingUser)
	first.Command("", "sql", "-d", "shop", "-c", fees)
	first.Run("assistant on --issuer " + first.URL(""))
	token := regexp.MustCompile(`trivet_mcp_\w+`).FindString(first.Run("assistant add " + askingUser + " helper --mail --database shop"))

	inbox, now := first.RawIMAP("ann"), time.Now().UTC()
	for _, ago := range []int{2, 20, 100} {
		inbox.Append(now.AddDate(0, 0, -ago).Format(`INBOX "02-Jan-2006 15:04:05 -0700"`),
			fmt.Sprintf("From: ANN@far.test\nSubject: =?utf-8?q?=C3=9Cbersicht?=\n\n%d\n", ago))
	}
	c.Settle()

	for _, n := range c.Nodes {
		e := &entrances{Visitor: harness.Office{Node: n}.Visitor(askingUser), inbox: inbox, token: token}
		if n == first.Node {
			leader = e
		} else {
			follower = e
		}
	}
	return leader, follower
}

// Each entrance of a leader and of a follower gives one answer under the defaults, and sees the last write.
func TestOneAnswerByDefault(t *testing.T) {
	t.Parallel()
	leader, follower := newDefaultCluster(t)
	ticks := 0
	for node, e := range map[string]*entrances{"leader": leader, "follower": follower} {
		for entrance, ask := range map[string]func(asking) string{"shell": e.shell, "driver": e.driver, "HTTP": e.http,
			"console": e.console, "schedule": e.newSchedule, "assistant": e.assistant} {
			check := func(database, sql, want string) {
				if output := ask(asking{database: database, sql: marked(sql)}); answerIn(output) != want {
					t.Errorf("%s of the %s, %s: got %s, want %s; it begins with %.300q", entrance, node, sql, answerIn(output), want, output)
				}
			}

			for _, q := range questions {
				check(q.database, q.sql, q.want)
			}

			ticks++
			leader.Has(leader.http(asking{database: "shop", sql: "INSERT INTO tick VALUES (1)"}), "200 OK")
			check("shop", "count(*) FROM tick", fmt.Sprint(ticks))
		}
		follower.asked, leader.asked = e.asked, e.asked // names of schedules
	}
}
