package sql

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"maps"
	"mime/quotedprintable"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// The answers that are no value.
const refused = "error"

// everydayQueries select one value. Their answers are for the dialects auto, sqlite and postgresql.
var everydayQueries = []struct{ sql, auto, sqlite, postgresql string }{
	{"count(*) FROM invoice WHERE due < current_date - 30", "2", refused, "2"},
	{"count(*) FROM invoice WHERE due < date('now', '-30 days')", "2", "2", refused},
	{"count(*) FROM invoice WHERE due < now() - interval '30 days'", "2", refused, "2"},
	{"round(total / 4, 1) FROM invoice WHERE id = 1", "2.5", "2.0", "2.5"},
	{"count(*) FROM invoice WHERE customer LIKE 'pat%'", "0", "2", "0"},
	{"count(*) FROM payment WHERE day >= '2026-01-01'", "1", "1", "1"},
	{"count(*) FROM invoice i JOIN mail.my_email m ON m.from_address = lower(i.customer)", "4", "4", "4"},
	{"count(*) FROM message WHERE received > current_date - 7 AND subject = 'Order'", "1", refused, "1"},
	{"count(*) FROM message WHERE received > datetime('now', '-7 days') AND subject = 'Order'", "1", "1", refused},
	{"count(*) FROM message WHERE subject LIKE 'order'", "2", "2", "0"},
}

// entrances asks one node in all the ways that people can.
type entrances struct {
	harness.Visitor
	inbox *harness.RawIMAP
	token string
	asked int
}

// asking is a query with the choices of its author. Empty ones are left to the entrance.
type asking struct{ database, dialect, zone, sql string }

const askingUser = "ann@" + domain

func newEntrances(t *testing.T) *entrances {
	n := harness.NewOffice(t, askingUser)
	day := func(ago int) time.Time { return time.Now().UTC().AddDate(0, 0, -ago) }
	for _, name := range []string{"auto", "sqlite", "postgresql"} {
		n.Run("database add " + name + " --owner " + askingUser + " --dialect " + name)
		n.Command("", "sql", "-d", name, "-c", fmt.Sprintf(`CREATE TABLE payment (day DATE);
			CREATE TABLE invoice (id serial PRIMARY KEY, due date, total numeric(10, 2), customer text);
			INSERT INTO payment VALUES ('2025-06-01'), ('2026-06-01');
			INSERT INTO invoice VALUES (1, '%.10s', 10, 'Pat@far.test'), (2, '%.10s', 20, 'Pat@far.test'), (3, '%.10s', 30, 'Sam')`,
			day(90), day(40), day(2)))
	}

	e := &entrances{Visitor: n.Visitor(askingUser), inbox: n.RawIMAP("ann")}
	for _, ago := range []int{2, 20} {
		e.inbox.Append(day(ago).Format(`INBOX "02-Jan-2006 15:04:05 -0700"`), fmt.Sprintf("From: PAT@far.test\nSubject: Order\n\n%d\n", ago))
	}

	n.Run("assistant on --issuer " + n.URL(""))
	added := n.Run("assistant add " + askingUser + " helper --mail --database auto --database sqlite --database postgresql")
	e.token = regexp.MustCompile(`trivet_mcp_\w+`).FindString(added)
	return e
}

var markedValue = regexp.MustCompile(`\[\[([\d.]+)\]\]`)

// marked returns a query whose value can be found in any output, also in a chart.
func marked(sql string) string {
	return "SELECT '[[' || (SELECT " + sql + ") || ']]' AS answer, 1 AS n"
}

func answerIn(output string) string {
	found := markedValue.FindStringSubmatch(output)
	if found == nil {
		return refused
	}
	return found[1]
}

func (e *entrances) shell(q asking) string {
	args := []string{"sql", "--data", e.Data, "-d", q.database, "--dialect", q.dialect}
	if q.zone != "" {
		args = append(args, "-c", "SET timezone = '"+q.zone+"'")
	}
	out, _ := e.Exec(e.T.Context(), append(args, "-c", q.sql)...).CombinedOutput() // an error is an answer
	return string(out)
}

var selectedDialect = regexp.MustCompile(`<option value="(\w+)" selected>`)

// form returns the fields that a new tab of the console sends.
func (e *entrances) form(q asking) string {
	if found := selectedDialect.FindStringSubmatch(e.Get("/sql/" + q.database)); found != nil && q.dialect == "" {
		q.dialect = found[1]
	}
	return url.Values{"sql": {q.sql}, "_dialect": {q.dialect}, "_zone": {q.zone}}.Encode()
}

func (e *entrances) console(q asking) string { return e.Get("/sql/" + q.database + "?" + e.form(q)) }

var exportLink = regexp.MustCompile(`href="([^"]*_format=lossless[^"]*)"`)

// export follows the console's link.
func (e *entrances) export(q asking) string {
	link := exportLink.FindStringSubmatch(e.console(q))
	if link == nil {
		return ""
	}
	return e.Get(html.UnescapeString(link[1]))
}

func (e *entrances) save(q asking) {
	e.Post("/sql/"+q.database, "_remove=Saved") // or Save would ask
	e.Post("/sql/"+q.database+"/saved?_view=chart&"+e.form(q), "name=Saved&sql="+url.QueryEscape(q.sql))
}

func (e *entrances) dashboard(q asking) string {
	e.save(q)
	return e.Get("/sql/" + q.database + "/dashboard")
}

func (e *entrances) savedSchedule(q asking) string {
	e.save(q)
	return e.mailed(q.database, "Saved")
}

func (e *entrances) newSchedule(q asking) string {
	flags := []string{"--sql", q.sql, "--zone", q.zone}
	if q.dialect != "" {
		flags = append(flags, "--dialect", q.dialect)
	}
	e.asked++
	return e.mailed(q.database, fmt.Sprint("Report ", e.asked), flags...)
}

// mailed schedules a query, runs it, and returns the newest message.
func (e *entrances) mailed(database, name string, flags ...string) string {
	if _, err := e.Try("", append([]string{"schedule", "set", askingUser, database, name, "--cron", "0 0 29 2 *"}, flags...)...); err != nil {
		return err.Error()
	}
	e.Command("", "schedule", "run", askingUser, database, name)

	e.inbox.Must("SELECT INBOX")
	text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(string(e.inbox.Command("FETCH * BODY.PEEK[1.1]")))))
	return string(text)
}

func (e *entrances) assistant(q asking) string {
	arguments := map[string]string{"database": q.database, "sql": q.sql, "dialect": q.dialect, "zone": q.zone}
	maps.DeleteFunc(arguments, func(_, value string) bool { return value == "" })
	call, err := json.Marshal(map[string]any{"name": "query", "arguments": arguments})
	e.Must(err)
	return e.CallByMCP(e.token, string(call))
}

var assistantLink = regexp.MustCompile(`"url":("[^"]+")`)

// link opens the page on which a user checks an assistant's answer.
func (e *entrances) link(q asking) string {
	found := assistantLink.FindStringSubmatch(e.assistant(q))
	if found == nil {
		return ""
	}

	var link string
	e.Must(json.Unmarshal([]byte(found[1]), &link))
	return e.Read(e.Client.Get(link))
}

// expect checks the answers of the commands, the pages and the assistants.
func (e *entrances) expect(q asking, want string) {
	for _, entrance := range []struct {
		name string
		ask  func(asking) string
	}{
		{"shell", e.shell}, {"schedule set --sql", e.newSchedule},
		{"console", e.console}, {"export", e.export}, {"dashboard", e.dashboard},
		{"schedule of a saved query", e.savedSchedule},
		{"assistant", e.assistant}, {"assistant's link", e.link},
	} {
		if output := entrance.ask(q); answerIn(output) != want {
			e.T.Errorf("%s, %v: got %s, want %s; it begins with %.200q", entrance.name, q, answerIn(output), want, output)
		}
	}
}

func TestEntrancesGiveOneAnswer(t *testing.T) {
	t.Parallel()
	e := newEntrances(t)
	for _, c := range everydayQueries {
		sql := marked(c.sql)
		if strings.Contains(sql, "FROM message") {
			byDefault := c.postgresql
			if strings.Contains(sql, "LIKE") { // it ignores case
				byDefault = c.sqlite
			}

			e.expect(asking{database: "mail", sql: sql}, byDefault)
			e.expect(asking{database: "mail", dialect: "auto", sql: sql}, c.auto)
			e.expect(asking{database: "mail", dialect: "sqlite", sql: sql}, c.sqlite)
			e.expect(asking{database: "mail.postgresql", sql: sql}, c.postgresql)
			continue
		}

		for database, want := range map[string]string{"auto": c.auto, "sqlite": c.sqlite, "postgresql": c.postgresql} {
			e.expect(asking{database: database, sql: sql}, want)
		}
	}

	hour := marked("to_char('2026-05-01 12:00:00+00'::timestamptz, 'HH24')")
	for _, q := range []asking{{database: "auto"}, {database: "postgresql"}, {database: "mail", dialect: "postgresql"}} {
		q.zone, q.sql = "Asia/Tokyo", hour
		e.expect(q, "21")
	}
}

// Programs, links and stored schedules keep SQLite's reading in an auto database.
func TestReleasedEntrancesKeepTheirAnswers(t *testing.T) {
	t.Parallel()
	e := newEntrances(t)
	for query, want := range map[string]string{
		"round(total / 4, 1) FROM invoice WHERE id = 1":       "[[2.0]]",
		"count(*) FROM invoice WHERE due < current_date - 30": "cannot calculate",
	} {
		sql := marked(query)
		escaped := url.QueryEscape(sql)
		e.Has(e.Basic(askingUser, "POST", "", "/api/v1/sql", fmt.Sprintf(`{"database": "auto", "sql": %q}`, sql)), want)
		e.Has(e.Basic(askingUser+"/auto", "GET", "", "/db/query?q="+escaped, ""), want)
		e.Has(e.Get("/sql/auto?sql="+escaped), want)

		e.Post("/sql/auto", "_remove=Saved") // or Save would ask
		e.Post("/sql/auto/saved", "name=Saved&sql="+escaped)
		e.Has(e.mailed("auto", "Saved"), want)
	}
}
