package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// letters is the truth from which the right answers are computed.
type letters []*letter

func (all letters) where(keep func(*letter) bool) letters {
	return slices.DeleteFunc(slices.Clone(all), func(l *letter) bool { return !keep(l) })
}

func (all letters) came(days time.Duration) letters {
	return all.where(func(l *letter) bool { return l.direction == "in" && time.Since(l.received) < days*24*time.Hour })
}

func (all letters) each(row func(*letter) string) (rows []string) {
	for _, l := range all {
		rows = append(rows, row(l))
	}
	return rows
}

// countBy returns a row for each key other than "", with its number of messages.
func (all letters) countBy(key func(*letter) string) (rows []string) {
	counts := map[string]int{}
	for _, l := range all {
		counts[key(l)]++
	}

	delete(counts, "")
	for k, count := range counts {
		rows = append(rows, fmt.Sprint(k, " ", count))
	}
	return rows
}

func subjectOf(l *letter) string { return l.subject }
func senderOf(l *letter) string  { return l.from }
func hasFile(l *letter) bool     { return l.file != "" }

func timeAs(layout string) func(*letter) string {
	return func(l *letter) string { return l.received.Format(layout) }
}

// truth is the right answer to a query, in some of its columns and in any order.
type truth struct {
	columns string
	rows    []string
}

func (want truth) check(t *testing.T, what string, rows []map[string]any) {
	t.Helper()
	got := want.project(rows)
	slices.Sort(want.rows)
	if !slices.Equal(got, want.rows) {
		t.Errorf("%s, columns %s:\ngot  %q\nwant %q", what, want.columns, got, want.rows)
	}
}

func (want truth) project(rows []map[string]any) (lines []string) {
	for _, row := range rows {
		var values []string
		for name := range strings.FieldsSeq(want.columns) {
			values = append(values, fmt.Sprint(row[name]))
		}
		lines = append(lines, strings.Join(values, " "))
	}
	slices.Sort(lines)
	return lines
}

// truthsOfMail answers the built-in queries about mailboxes.
func truthsOfMail(own, shared letters) map[string]truth {
	readable := slices.Concat(own, shared)
	firstReadable := func(l *letter) string {
		if slices.Contains(readable, l.root()) {
			return l.root().subject
		}
		return l.subject
	}

	return map[string]truth{
		"writers": {"address messages", own.came(365).where(func(l *letter) bool { return !l.in("Junk") && !l.isOwn && l.from != l.owner+"@"+domain }).countBy(senderOf)},
		"unread":  {"from_address unread", own.came(90).where(func(l *letter) bool { return !l.seen }).countBy(senderOf)},
		"lists":   {"list messages", own.came(90).countBy(func(l *letter) string { return l.list })},
		"months":  {"month messages", own.came(9999).countBy(timeAs("2006-01"))},
		"hours":   {"hour_utc messages", own.came(30).countBy(timeAs("15"))},
		"unanswered": {"subject",
			own.came(30).where(func(l *letter) bool { return l.in("INBOX") && !l.answered && !l.automatic && !l.isOwn }).each(subjectOf)},
		"largest": {"subject size mailboxes",
			own.each(func(l *letter) string { return fmt.Sprint(l.subject, " ", l.size, " ", strings.Join(l.folders, ", ")) })},
		"old-files":     {"file", own.where(hasFile).each(func(l *letter) string { return l.file })},
		"find":          {"subject", readable.where(hasFile).each(subjectOf)},
		"find-file":     {"subject", readable.where(func(l *letter) bool { return strings.HasPrefix(l.file, "Ü") }).each(subjectOf)},
		"conversations": {"subject messages", readable.countBy(firstReadable)},
	}
}

// givenParameters replace the defaults of the built-in queries.
var givenParameters = map[string]string{"limit": "1000", "words": "trivet stool", "file": "übersicht", "octets": "1"}

// builtIn is a built-in query as 'trivet sql --query list' prints it.
type builtIn struct {
	Name, SQL, PostgreSQL string
	Parameters            []struct{ Name, Default string }
}

func (q builtIn) arguments() map[string]string {
	all := map[string]string{}
	for _, p := range q.Parameters {
		all[p.Name] = p.Default
		if value, given := givenParameters[p.Name]; given {
			all[p.Name] = value
		}
	}
	if q.Name == "old-files" {
		all["days"] = "1"
	}
	return all
}

// mailOffice has generated mail for two users and an administrator. Bob shares his folder Work with Ann.
type mailOffice struct {
	harness.Office
	t       *testing.T
	mail    map[string]letters
	queries map[string]builtIn
}

var mailOwners = []string{"admin", "ann", "bob"}

func newMailOffice(t *testing.T) mailOffice {
	n := mailOffice{harness.NewOffice(t, "ann@"+domain, "bob@"+domain), t, map[string]letters{}, map[string]builtIn{}}
	for i, owner := range mailOwners {
		n.IMAP(owner+"@"+domain, password, "SELECT INBOX", `STORE 1:* +FLAGS (\Deleted)`, "EXPUNGE")
		n.mail[owner] = generateMail(n.Office, seeds.Rand(uint64(i)), owner)
	}
	n.RawIMAP("bob").Must("SETACL Work ann@" + domain + " lrs")
	n.listQueries()
	return n
}

func (n mailOffice) sharedWith(who string) letters {
	return n.mail["bob"].where(func(l *letter) bool { return who == "ann" && l.in("Work") })
}

// ask runs a query over HTTP. The database may have a dialect, as in "mail in sqlite".
func (n mailOffice) ask(who, database, sql string, args map[string]string) (rows []map[string]any) {
	n.t.Helper()
	database, dialect, _ := strings.Cut(database, " in ")
	request, err := json.Marshal(map[string]any{"database": database, "dialect": dialect, "sql": sql, "args": args})
	n.Must(err)
	_, body, _ := strings.Cut(n.Has(n.Basic(who+"@"+domain, "POST", "", "/api/v1/sql", string(request)), "200 OK"), "\n")

	var answer struct {
		Results [1]struct {
			Columns []string
			Rows    [][]any
		}
	}
	n.Must(json.Unmarshal([]byte(body), &answer))
	for _, values := range answer.Results[0].Rows {
		row := map[string]any{}
		for i, name := range answer.Results[0].Columns {
			row[name] = values[i]
		}
		rows = append(rows, row)
	}
	return rows
}

// checkBuiltIn runs built-in queries in both dialects, and returns their names.
func (n mailOffice) checkBuiltIn(who string, truths map[string]truth) []string {
	for name, want := range truths {
		q := n.queries[name]
		want.check(n.t, who+": "+name, n.ask(who, "mail in sqlite", q.SQL, q.arguments()))
		want.check(n.t, who+": "+name+" in postgresql", n.ask(who, "mail", q.PostgreSQL, q.arguments()))
	}
	return slices.Collect(maps.Keys(truths))
}

func TestQueriesOnMailGiveTheTruth(t *testing.T) {
	t.Parallel()
	n := newMailOffice(t)
	var checked []string
	for _, who := range []string{"ann", "admin"} {
		checked = n.checkBuiltIn(who, truthsOfMail(n.mail[who], n.sharedWith(who)))

		facts := truth{"subject direction recipients answered seen", n.mail[who].each(func(l *letter) string {
			return fmt.Sprintf("%s %s %s %t %t", l.subject, l.direction, l.to, l.answered, l.seen)
		})}
		facts.check(t, who+": my_email", n.ask(who, "mail.postgresql", "SELECT * FROM my_email", nil))
	}
	checked = append(checked, n.checkCalendars()...)
	n.checkNothingWasAudited()

	n.checkGuides()
	n.checkShell()
	n.checkAdministratorsShares()
	checked = append(checked, n.checkServer()...)
	for name := range n.queries {
		if !slices.Contains(checked, name) {
			t.Errorf("the built-in query %s has no truth to compare with", name)
		}
	}
}

// checkNothingWasAudited checks that the administrator's queries have read no other account.
func (n mailOffice) checkNothingWasAudited() {
	n.Run("domain add last.example")
	n.Wait("the audit log", func() bool {
		return n.ask("admin", "mail", "SELECT 1 FROM audit WHERE subject LIKE '%last.example%'", nil) != nil
	})
	truth{"operation subject", nil}.check(n.t, "audit", n.ask("admin", "mail", "SELECT * FROM audit WHERE operation LIKE '%.read'", nil))
}

// checkAdministratorsShares checks that an administrator gets what is shared, and nothing else of its owner's.
func (n mailOffice) checkAdministratorsShares() {
	n.RawIMAP("bob").Must("SETACL Work admin@" + domain + " lrs")
	n.checkBuiltIn("admin", truthsOfMail(n.mail["admin"], n.sharedWith("ann")))

	n.Run("calendar add ann@" + domain + " Empty")
	n.Run("calendar share ann@" + domain + " Empty admin@" + domain + " read")
	n.Run("calendar share bob@" + domain + " calendar admin@" + domain + " read")
	n.checkBuiltIn("admin", map[string]truth{"agenda": {"summary", []string{"admin", "bob"}}})
}

func (n mailOffice) checkShell() {
	n.Refuses("sql --query writers --set account=nobody@"+domain, "no account")
	for name, want := range truthsOfMail(n.mail["bob"], nil) {
		args := []string{"sql", "--query", name, "--set", "account=Bob@" + domain}
		for parameter, value := range n.queries[name].arguments() {
			args = append(args, "--set", parameter+"="+value)
		}

		var rows []map[string]any
		n.Must(json.Unmarshal(n.Command("", args...), &rows))
		want.check(n.t, "the shell: "+name, rows)
	}
}

func (n mailOffice) checkCalendars() (checked []string) {
	for _, owner := range mailOwners {
		for name, days := range map[string]int{"past": -40, "next": 2} {
			event := harness.DAVEvent(name, time.Now().UTC().AddDate(0, 0, days).Format("DTSTART:20060102T150405Z"), "SUMMARY:"+owner,
				"ORGANIZER:mailto:"+owner+"@"+domain, "ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:"+name+"."+owner+"@Far.test")
			n.Has(n.Basic(owner+"@"+domain, "PUT", "", "/dav/calendars/"+owner+"@"+domain+"/calendar/"+name+".ics", event), "201 ")
		}
	}

	for _, who := range []string{"ann", "admin"} {
		checked = n.checkBuiltIn(who, map[string]truth{
			"agenda":  {"summary", []string{who}},
			"unmet":   {"address meetings", []string{"past." + who + "@far.test 1"}},
			"invited": {"address", []string{"next." + who + "@far.test"}},
		})
	}
	return checked
}

// checkServer checks the queries that show an administrator all accounts, and those that need real deliveries.
func (n mailOffice) checkServer() (checked []string) {
	sees := map[string][]string{"ann": {"ann"}, "admin": mailOwners}
	for who, owners := range sees {
		quota := truth{columns: "account mailbox messages"}
		for _, owner := range owners {
			for _, folder := range strings.Fields("INBOX Archive Sent Drafts Junk Work Home") {
				held := n.mail[owner].where(func(l *letter) bool { return l.in(folder) })
				quota.rows = append(quota.rows, held.countBy(func(*letter) string { return owner + "@" + domain + " " + folder })...)
			}
		}
		n.checkBuiltIn(who, map[string]truth{"quota": quota})
	}

	n.useSMTP()
	for who, owners := range sees {
		forEach := func(format string) (rows []string) {
			for _, owner := range owners {
				rows = append(rows, fmt.Sprintf(format, owner, domain))
			}
			return rows
		}

		checked = n.checkBuiltIn(who, map[string]truth{
			"junk":        {"from_address", []string{who + "@spam.test"}},
			"undelivered": {"sender", forEach("%s.sales@%s")},
			"waiting":     {"account", forEach("%s@%s")},
			"refused":     {"recipient", map[string][]string{"admin": {"nobody@" + domain}}[who]},
			"logins":      {"account times", forEach("%s@%s 1")},
		})
		truth{"sender_account", forEach("%s@%s")}.check(n.t, who+": delivery",
			n.ask(who, "mail", "SELECT * FROM delivery WHERE sender_account IS NOT NULL", nil))
	}
	return append(checked, "quota")
}

// useSMTP has each account send as its alias, get junk, and mistype its password.
func (n mailOffice) useSMTP() {
	for _, owner := range mailOwners {
		address, alias := owner+"@"+domain, owner+".sales@"+domain
		c, err := n.Login(address)
		n.Must(err)
		_, err = c.Post(alias, harness.PlainMessage(alias, "pat@far.test", "offer"), [2]string{}, "pat@far.test")
		n.Must(err)
		c.Close()

		n.Run("spam sender block " + address + " " + owner + "@spam.test")
		n.MustReceive(owner+"@spam.test", address, "prize", "")
		n.IMAP(address, "mistyped")
	}

	n.Has(fmt.Sprint(n.Inbound(harness.Stranger, "nobody@"+domain, nil)), "550")
	n.Wait("the journal", func() bool { return n.ask("admin", "mail", "SELECT 1 FROM refusal", nil) != nil })

	const failed = "SELECT * FROM (%s) q WHERE outcome <> 'success'" // the test itself logs in often
	logins := n.queries["logins"]
	logins.SQL, logins.PostgreSQL = fmt.Sprintf(failed, logins.SQL), fmt.Sprintf(failed, logins.PostgreSQL)
	n.queries["logins"] = logins
}

var (
	guideQuery = regexp.MustCompile("(?s)[ \"](SELECT [^`\";]*?)(?:[\";]|\n\n)")
	readsMail  = regexp.MustCompile(`(FROM|JOIN) (mail\.|message|email|my_email|search)`)
)

// checkGuides runs the manual's queries on mail.
func (n mailOffice) checkGuides() {
	var queries []string
	for _, page := range []string{"query", "howto/mail-sql", "reference/mail-sql"} {
		text, err := os.ReadFile("../../docs/" + page + ".md")
		n.Must(err)
		for _, found := range guideQuery.FindAllStringSubmatch(string(text), -1) {
			if readsMail.MatchString(found[1]) {
				queries = append(queries, found[1])
			}
		}
	}
	if len(queries) != 4 {
		n.t.Fatalf("the manual has the queries %q, want the four whose truth is known", queries)
	}

	n.Run("database add shop --dialect postgresql --owner ann@" + domain)
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TABLE customer AS SELECT 1 AS id, 'Pat' AS name, 'Pat@Far.test' AS email;
		CREATE TABLE orders AS SELECT 1 AS customer_id, 'stool' AS item, false AS shipped`)

	for who, others := range map[string]letters{"ann": n.sharedWith("ann"), "admin": slices.Concat(n.mail["ann"], n.mail["bob"])} {
		own := n.mail[who]
		invoices := own.where(func(l *letter) bool { return strings.Contains(l.subject, "nvoice") })
		check := func(database, sql string, want truth) { want.check(n.t, who+": "+sql, n.ask(who, database, sql, nil)) }

		check("shop", strings.Replace(queries[0], "ann@demo.example", who+"@"+domain, 1),
			truth{"subject", own.where(func(l *letter) bool { return l.from == "pat@far.test" }).each(subjectOf)})
		check("mail", queries[1], truth{"subject", invoices.each(subjectOf)})
		check("mail", queries[2], truth{"month count",
			invoices.came(365).countBy(func(l *letter) string { return l.received.Format("2006-01") + "-01T00:00:00+00:00" })})
		check("mail", queries[3], truth{"subject", slices.Concat(own, others).where(hasFile).each(subjectOf)})
	}
}
