package sql

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/storage/importtrial"
	"trivet/internal/testkit/freeport"
	"trivet/node/datadir"
	"trivet/node/transfer"
	"trivet/test/internal/harness"
)

var allDialects = []string{"postgresql", "sqlite", "auto"}

// newPreviewer is like newUploader, with a database of each of allDialects.
func newPreviewer(t *testing.T) uploader {
	u := newUploader(t)
	u.Run("database add auto --dialect auto --owner admin@" + harness.Domain)
	return u
}

// write saves a text file, and returns its path.
func (u uploader) write(name, text string) string {
	path := filepath.Join(u.T.TempDir(), name)
	u.Must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// preview returns the page that reviews a file, without escapes.
func (u uploader) preview(database, path string, fields ...string) string {
	return html.UnescapeString(u.upload("/sql/"+database+"/files", path, slices.Concat([]string{"review", "", "preview", "1"}, fields)...))
}

// command runs 'database import', and returns all that it prints.
func (u uploader) command(database, path, table string, flags ...string) string {
	return string(u.Plain(append([]string{"database", "import", database, path, "--table", table}, flags...)...))
}

// refusal runs 'database import', and returns its JSON, its error and its exit status.
func (u uploader) refusal(database, path, table string, flags ...string) string {
	return u.Outcome(append([]string{"database", "import", database, path, "--table", table}, flags...)...)
}

const (
	statementHeader = "Date,Description,Debit,Credit,Fee,Reference\n"
	january         = statementHeader + "01/14/2026,Rent,\"$1,200.50\",,0,1001\n01/20/2026,Power,$89.90,,2,1002\n"
	february        = statementHeader + "02/13/2026,Books,,\"$2,500.00\",0,1003\n02/20/2026,Bakery,,$149.50,0,01004\n"
	march           = statementHeader + "03/13/2026,Books,$5.00,,0.35,1005\n"
)

func TestThreeMonthsGoIntoOneTable(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	first, second, third := u.write("page.csv", january), u.write("page.csv", february), u.write("page.csv", march)

	for _, db := range allDialects {
		u.importInConsole(db, first)
		u.Has(u.preview(db, second), `drop a part of a value: line 3 ("01004")`, "Make the column text")
		u.Has(u.importInConsole(db, second, "existing", "add"), "Nothing is imported yet")
		u.Has(u.upload("/sql/"+db+"/files", second), "Nothing was imported", "widen=Reference=text")
		u.importInConsole(db, second, "existing", "add", "widen-5", "text:Reference")
		u.importInConsole(db, third, "existing", "add")

		u.command(db, first, "command")
		u.command(db, second, "command", "--widen", "Reference=text")
		u.command(db, third, "command")

		u.csv(db, `CREATE TABLE script ("Date" date, "Description" text, "Debit" numeric, "Credit" text, "Fee" bigint, "Reference" bigint)`)
		u.command(db, first, "script")
		u.Has(u.refusal(db, second, "script", "--dry-run"), `--widen "Credit=numeric"`, `--widen "Reference=text"`, "exit status 1")
		if db == "postgresql" {
			u.Has(u.preview(db, third, "table", "script"), "Line 2, column “Fee”", "Keep the column bigint", "Make the column numeric", "!replace its rows")
			u.Has(u.refusal(db, third, "script"), "Fee: the table refuses line 2", "--widen", "exit status 1")
			u.Has(u.refusal(db, third, "script", "--dry-run"), "Fee: the table refuses line 2", "exit status 1")
		}
		u.upload("/sql/"+db+"/files", second, "table", "script", "widen", "Reference=text", "widen", "Credit=numeric")
		u.command(db, third, "script", "--widen", "Fee=numeric", "--parts")

		for _, table := range []string{"page", "command", "script"} {
			u.Has(u.csv(db, `SELECT CAST(round(100 * sum("Debit")) AS integer), CAST(round(100 * sum("Credit")) AS integer),
				CAST(round(100 * sum("Fee")) AS integer), max("Date"), min("Reference") FROM `+table), "\n129540,264950,235,2026-03-13,01004")
		}
	}
}

func TestHyphenatedShortDatesAreAskedFor(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("page.csv", "day,amount\n31-12-23,1.50\n15-01-24,2.50\n")

	for _, db := range allDialects {
		u.Has(u.refusal(db, file, "chosen"), `line 2 ("31-12-23")`, `--column "day=date-dmy"`, "exit status 1")
		u.Has(u.preview(db, file), "Which date is this?", `value="date-dmy"`, `value="date-ymd"`, `value="text"`)
		u.Has(u.preview(db, u.write("bank.csv", "code,amount\n77-11-18,1.50\n")), "Which date is this?", `value="text"`)

		u.command(db, file, "chosen", "--column", "day=date-dmy")
		u.importInConsole(db, file, "column-0", "date-dmy")
		for _, table := range []string{"chosen", "page"} {
			u.Has(u.csv(db, "SELECT max(day) FROM "+table), "\n2024-01-15")
		}
	}
}

func TestEveryOrderThatFitsIsOffered(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)

	for _, db := range allDialects {
		u.importInConsole(db, u.write("page.csv", "day,amount\n2010-05-31,4\n"))
		file := u.write("page.csv", "day,amount\n10-06-01,1\n10-06-02,2\n")

		u.Has(u.refusal(db, file, "page", "--dry-run"), `"day=date-dmy" or --column "day=date-mdy" or --column "day=date-ymd"`)
		u.Has(u.preview(db, file), "Which date is this?", `value="date-dmy"`, `value="date-mdy"`, `value="date-ymd"`)
		u.importInConsole(db, file, "existing", "add", "column-0", "date-ymd")
		u.Has(u.csv(db, "SELECT max(day) FROM page"), "\n2010-06-02")
	}
}

// All imports keep the T, so that the rows of a script and of the console sort together.
func TestISOTimesKeepTheirTAndSaySo(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("page.csv", "at,n\n2020-03-30,1\n2020-03-31T18:00:00,2\n")
	records := u.write("records.json", `[{"at": "2020-03-30", "n": 1}, {"at": "2020-03-31T18:00:00", "n": 2}]`)

	for _, db := range allDialects {
		for _, said := range []string{u.preview(db, file), u.command(db, file, "command"), u.command(db, records, "records")} {
			if strings.Contains(said, "may keep the T") == (db == "postgresql") {
				t.Errorf("%s: %s", db, said)
			}
		}

		if db != "postgresql" {
			u.Has(u.command(db, file, "tried", "--dry-run"), `"2020-03-30" `, ` "2020-03-31T18:00:00"`+"\n")
		}

		u.importInConsole(db, file)
		for _, table := range []string{"page", "command", "records"} {
			u.Has(u.csv(db, "SELECT sum(n) FROM "+table+" WHERE at = '2020-03-31T18:00:00'"), "\n2")
		}
	}
}

func TestCommandReadsLikeTheConsole(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("net.csv", "net,mean,day\n1050.4201680672268,884.5224489795918366,05.01.26\n900,1093.9090909090909092,22.12.25\n")
	const query = `SELECT substr(CAST(max(net) AS text), 1, 4), substr(CAST(max(mean) AS text), 1, 4), max(day) FROM `

	for _, db := range allDialects {
		u.command(db, file, "plain")
		u.command(db, file, "flag", "--as-console", "--all-types")
		u.Has(u.refusal(db, file, "off", "--all-types=false"), "--column NAME=text", "exit status 2")
		u.upload("/sql/"+db+"/files", file, "table", "program")
		u.importInConsole(db, file)
		for _, table := range []string{"plain", "flag", "program", "net"} {
			u.Has(u.csv(db, query+table), "\n1050,1093,2026-01-05")
		}

		u.csv(db, "CREATE TABLE place (zip integer)")
		zips := u.write("zip.csv", "zip\n1.0\n01067\n")
		u.Has(u.Outcome("database", "import", db, zips, "--table", "place"), `--widen "zip=text"`, "nothing was imported")
		u.command(db, zips, "place", "--column", "zip=decimal-point")
		u.Has(u.csv(db, "SELECT sum(zip) FROM place"), "\n1068")
	}
}

// Values are checked in the whole file, and before its first part is committed.
func TestValuesThatWouldBeCutStopAnImport(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	const db = "postgresql"
	u.csv(db, "CREATE TABLE t (zip integer, price numeric(8,2), day date)")

	for _, last := range []string{"01067", "pending"} {
		long := u.write("t.csv", "zip\n"+strings.Repeat("1\n", importtrial.MaxRows)+last+"\n")
		u.Has(u.refusal(db, long, "t", "--parts"), fmt.Sprintf("line %d (%q)", importtrial.MaxRows+2, last), "exit status 1")
	}
	u.Has(u.refusal(db, u.write("t.csv", "day\n2026-01-31 10:00\n"), "t"), `--widen "day=timestamp"`, "exit status 1")
	u.Has(u.refusal(db, u.write("t.csv", "zip,town\n1,Ulm\n"), "t"), `--omit "town"`, "exit status 1")

	u.command(db, u.write("t.csv", "price\n0.125\n"), "t")
	u.Has(u.csv(db, "SELECT count(*), sum(price) FROM t"), "\n1,0.13")
}

func TestPreviewSaysWhatReplacingDoes(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	replace := []string{"existing", "replace", "into", "item"}

	for _, db := range allDialects {
		u.csv(db, `CREATE TABLE item (id integer PRIMARY KEY, price numeric, supplier text);
			CREATE TABLE sale (item integer REFERENCES item (id));
			INSERT INTO item VALUES (1, 400, 'Oak'), (2, 90, 'Oak'), (3, 35, NULL); INSERT INTO sale VALUES (2)`)

		all := u.write("item.csv", "id,price\n2,95\n1,420\n")
		u.Has(u.preview(db, all), "with the same id", "empties the column “supplier”", "Values that go: 2")
		u.Has(u.preview(db, all, replace...), "!would fail", "Values that go: 2", "All rows were tried")
		u.Has(u.preview(db, u.write("item.csv", "id,price\n1,420\n"), replace...), "The import would fail")
		u.Has(u.importInConsole(db, all, "existing", "replace", "tried", ""), "Nothing is imported yet", "Values that go: 2")
		u.Has(u.csv(db, "SELECT count(*), count(supplier) FROM item"), "\n3,2")
	}
}

func TestOrdinaryFilesNeedNoEditing(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	const db = "postgresql"

	bare := u.write("bare.csv", "01/14/2026,-1250.00,RENT\n01/15/2026,-45.10,FUEL\n01/20/2026,900.00,DEPOSIT\n")
	u.Has(u.preview(db, bare), "look like data", `name="no-header"`, `name="header-line" value="1"`)
	u.Has(u.importInConsole(db, bare), "Nothing is imported yet")
	u.Has(u.refusal(db, bare, "lost"), "line 1", "--no-header", "exit status 1")
	u.importInConsole(db, bare, "no-header", "1")
	u.Has(u.csv(db, "SELECT sum(column_2), min(column_1) FROM bare"), "\n-395.10,2026-01-14")
	u.csv(db, "CREATE TABLE paid (day date, amount numeric, what text)")
	u.command(db, bare, "paid", "--no-header")
	u.Has(u.csv(db, "SELECT sum(amount) FROM paid"), "\n-395.10")

	more := u.write("paid.csv", "amount,branch,what\n1,North,a\n2,South\n")
	u.Has(u.preview(db, more), "no column “branch”", "line 3 has 2", `name="pad-rows"`)
	u.importInConsole(db, more, "existing", "add", "pad-rows", "1", "column-1", "omit")
	u.command(db, more, "paid", "--pad-rows", "--omit", "branch", "--existing", "add")
	u.Has(u.csv(db, "SELECT count(*), count(what) FROM paid"), "\n7,5")

	born := u.write("born.csv", "born\n3/14/64\n1/30/69\n")
	u.Has(u.importInConsole(db, born), "Which century?", "Nothing is imported yet")
	u.Has(u.Outcome("database", "import", db, born, "--table", "born"), `--century "born=past"`, "exit status 1")
	u.importInConsole(db, born, "century-0", "past")
	u.command(db, born, "born", "--century", "past", "--existing", "add")
	u.Has(u.csv(db, "SELECT min(born), max(born), count(*) FROM born"), "\n1964-03-14,1969-01-30,4")

	u.csv("sqlite", "CREATE TABLE due (day date)")
	u.importInConsole("sqlite", u.write("due.csv", "day\n46095\n"))
	u.Plain("database", "import", "sqlite", u.write("mac.sql", "-- saved on a Mac\rCREATE TABLE mac (a);\rINSERT INTO mac VALUES (7);\r"))
	u.Has(u.csv("sqlite", "SELECT day, a FROM due, mac"), "\n2026-03-14,7")
}

// A large table keeps a dropped column in its file.
func TestNoHeaderSkipsADroppedColumn(t *testing.T) {
	t.Parallel()
	u := newUploader(t)
	const db = "postgresql"
	u.csv(db, `CREATE TABLE t (gone text, n integer, what text);
		INSERT INTO t (gone) SELECT repeat('x', 200) FROM generate_series(1, 100000); ALTER TABLE t DROP gone`)

	file := u.write("t.csv", "7,rent\n")
	u.Has(u.preview(db, file, "no-header", "1"), "<td>7</td><td>rent</td>", "!column_1")
	u.command(db, file, "t", "--no-header")
	u.Has(u.csv(db, "SELECT n, what FROM t WHERE n > 0"), "\n7,rent")
}

func TestWideningKeepsTheTable(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	u.csv("sqlite", `CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, "a b" INTEGER NOT NULL, note TEXT);
		CREATE INDEX i ON t (note); CREATE TABLE log (a); CREATE VIEW v AS SELECT * FROM t;
		INSERT INTO t VALUES (5, 7, 'x'), (9, 8, 'y'); DELETE FROM t WHERE id = 9;
		CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (NEW.id); END`)
	file := u.write("t.csv", "a b,note\n007,1\n")

	u.Has(u.Outcome("database", "import", "sqlite", file, "--table", "t", "--widen", "a b=text", "--widen", "note=numeric"), "numeric is not wider than text")
	u.command("sqlite", file, "t", "--widen", "a b=text")
	u.Has(u.csv("sqlite", "SELECT *, (SELECT group_concat(a) FROM log) FROM v"), "\n5,7,x,10\n10,007,1,10\n")
	u.Has(u.csv("sqlite", "SELECT name, sql FROM sqlite_schema"), "TEXT NOT NULL", "CREATE INDEX i", "!trivet_widened")

	u.csv("sqlite", "CREATE TABLE child (t REFERENCES t ON DELETE CASCADE, n INTEGER); ALTER TABLE t ADD n INTEGER")
	u.Has(u.Outcome("database", "import", "sqlite", u.write("t.csv", "n\n1\n"), "--table", "t", "--widen", "n=text"), "foreign keys refer to its table")

	u.csv("postgresql", "CREATE TABLE t (n integer); CREATE VIEW v AS SELECT n FROM t")
	u.Has(u.refusal("postgresql", u.write("t.csv", "n\n1\n"), "t", "--widen", "n=text", "--dry-run"), "would fail: cannot alter type")
}

func TestFilesHaveTheChosenZone(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	address, err := url.Parse(u.URL("/"))
	u.Must(err)
	u.Client.Jar.SetCookies(address, []*http.Cookie{{Name: "trivet-zone", Value: "Europe/Berlin"}})
	file := u.write("shift.csv", "at\n2026-01-31 23:30\n2026-07-01 09:00\n")

	for _, db := range []string{"postgresql", "auto"} {
		if got := strings.Count(u.csv(db, "CREATE TABLE shift (at timestamptz)")+u.Get("/sql/"+db+"/files"), "<option>Europe/Berlin</option><option>UTC</option>"); got != 2 {
			t.Errorf("%s: %d forms offer the browser's zone first, want 2", db, got)
		}

		u.Has(u.preview(db, file, "zone", "Europe/Berlin"), "<td>2026-01-31 23:30:00+01", "taken as Europe/Berlin", "!Values that change")
		u.importInConsole(db, file, "zone", "Europe/Berlin")
		u.command(db, file, "shift", "--zone", "Europe/Berlin", "--existing", "add")
		u.Has(u.Get("/sql/"+db+"/export?format=csv&table=shift"), "2026-01-31 22:30", "2026-07-01 07:00", "!23:30")
		u.Has(u.Get("/sql/"+db+"/export?format=csv&table=shift&zone=Europe/Berlin"), "2026-01-31 23:30:00+01", "2026-07-01 09:00:00+02")

		u.upload("/sql/"+db+"/files", file)
		u.Has(u.Get("/sql/"+db+"/export?format=csv&table=shift"), "2026-01-31 23:30")
	}
	u.Has(u.Get("/sql/sqlite/files"), `!name="zone"`)
}

func TestTrialLeavesNothingAndWaitsForNobody(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	file := u.write("guest.csv", "name\nAnn\nBob\n")
	u.Run("database outbox postgresql --send-from admin@" + harness.Domain)
	u.csv("postgresql", `CREATE TABLE guest (id serial PRIMARY KEY, name text UNIQUE);
		CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			INSERT INTO mail_outbox (recipient, subject, text) VALUES ('x@a.example', 's', 't'); RETURN NEW; END$$;
		CREATE TRIGGER greet AFTER INSERT ON guest FOR EACH ROW EXECUTE FUNCTION greet()`)
	u.csv("sqlite", "CREATE TABLE guest (id INTEGER PRIMARY KEY AUTOINCREMENT, name text UNIQUE)")

	for _, db := range []string{"postgresql", "sqlite"} {
		version := u.Value(u.Run("database show "+db), "version")
		u.Has(u.preview(db, file), "<td>2</td><td>Bob</td>", "All rows were tried")
		u.Has(u.Run("database import "+db+" "+file+" --table guest --dry-run"), `"rows":2`, `"first_rows":[["1","Ann"],["2","Bob"]]`)
		u.Has(u.preview(db, file, "table", "fresh"), "All rows were tried")

		if got := u.Value(u.Run("database show "+db), "version"); got != version {
			t.Errorf("%s: the version is %s after trials, want %s", db, got, version)
		}
		u.Has(u.csv(db, "INSERT INTO guest (name) VALUES ('Eva') RETURNING id"), "id\n1\n")
	}

	// A transaction that took locks would wait for this one, and the next writer for it.
	holder, err := transfer.SQLTarget{Database: "postgresql", Dir: datadir.Dir(u.Data)}.Open(t.Context())
	u.Must(err)
	defer holder.Close(t.Context())
	u.Must(holder.Exec(t.Context(), "BEGIN; LOCK TABLE guest; INSERT INTO guest (name) VALUES ('Ann')").Close())
	u.Has(u.preview("postgresql", file), "All rows were tried", "triggers change")
	u.Has(u.command("postgresql", file, "guest", "--dry-run"), "all rows were tried")
	u.Must(holder.Exec(t.Context(), "COMMIT").Close())

	u.Must(holder.Exec(t.Context(), "SET trivet.trial = on").Close())
	err = holder.Exec(t.Context(), "BEGIN ISOLATION LEVEL SERIALIZABLE; DELETE FROM guest; COMMIT").Close()
	u.Has(fmt.Sprint(err), "a trial cannot be committed")
	u.Has(u.csv("postgresql", "SELECT count(*), (SELECT count(*) FROM mail_outbox) FROM guest"), "\n2,2")
}

// Events and an outbox's mail leave in order, so those of a trial would come before those of the last row.
func TestTrialCallsNoWebhookAndSendsNoMail(t *testing.T) {
	t.Parallel()
	events := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part of it fails the test
		events <- string(body)
	}))
	t.Cleanup(receiver.Close)

	n, admin := harness.NewOffice(t, "ann@a.example"), "admin@"+harness.Domain
	n.Stop()
	n.Flags = append(n.Flags, harness.AllowLoopback...)
	n.Start()

	const db = "postgresql"
	u := uploader{n.Visitor(admin)}
	u.Run("database add " + db + " --dialect postgresql --owner " + admin)
	u.Run("database outbox " + db + " --send-from " + admin)
	u.csv(db, `CREATE TABLE guest (name text, fee numeric(8,2));
		CREATE FUNCTION greet() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			INSERT INTO mail_outbox (recipient, subject, text) VALUES ('ann@a.example', 'Guest ' || NEW.name, 't'); RETURN NEW; END$$;
		CREATE TRIGGER greet AFTER INSERT ON guest FOR EACH ROW EXECUTE FUNCTION greet()`)
	u.Run("webhook add " + admin + " guests " + receiver.URL + " --database " + db + " --table guest")

	tried := u.write("guest.csv", "name\nTried\n")
	u.Has(u.preview(db, tried), "All rows were tried")
	u.Has(u.command(db, tried, "guest", "--dry-run"), "all rows were tried")
	u.command(db, u.write("guest.csv", "name\nKept\n"), "guest")
	u.csv(db, "INSERT INTO guest VALUES ('Last')")

	for _, name := range []string{"Kept", "Last"} {
		n.Wait("the event of "+name, func() bool { return len(events) > 0 })
		u.Has(<-events, name, "!Tried")
	}

	const subjects = "SELECT concat('<', string_agg(subject, ', ' ORDER BY subject), '>') FROM mail.message WHERE account = 'ann@a.example'"
	n.Wait("the last message", func() bool { return strings.Contains(u.csv(db, subjects), "Guest Last") })
	u.Has(u.csv(db, subjects), "<Guest Kept, Guest Last>")
}

func TestDryRunNeedsOnlyTheRightToRead(t *testing.T) {
	t.Parallel()
	n := harness.SetUp(t, t.TempDir())
	n.Listen["sql"] = freeport.Addr(t)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)

	u := uploader{harness.Visitor{Office: harness.Office{Node: n}}}
	reader := "reader@" + harness.Domain
	u.Run("account add " + reader + " --password-stdin")
	u.Run("database add shop --dialect postgresql --owner admin@" + harness.Domain)
	u.Run("database grant shop " + reader + " read")
	u.csv("shop", "CREATE TABLE t (n integer)")

	dryRun := "database import shop " + u.write("t.csv", "n\n1\n0.5\n") + " --table t --dry-run"
	u.Has(u.Outcome(strings.Fields(dryRun)...), `"read_as":"decimal-point"`, `"refused":1`, `"column":"n"`, "exit status 1")
	u.Run(dryRun+" --insecure --password-stdin --user "+reader+" --connect "+n.Listen["sql"],
		`"read_as":"decimal-point"`, `"not_tried":"permission denied`)
}

func TestTrialOnAFollower(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{})
	leader := c.Leader()
	u := uploader{harness.Visitor{Office: harness.Office{Node: c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]}}}

	u.Run("database add shop --dialect postgresql --owner admin@" + harness.Domain)
	u.csv("shop", "CREATE TABLE t (id serial PRIMARY KEY, n integer)")
	line := "database import shop " + u.write("t.csv", "n\n0.5\n") + " --table t --widen n=numeric"
	u.Run(line+" --dry-run", `"first_rows":[["1","0.5"]]`)
	u.Run(line)
	u.Has(u.csv("shop", "SELECT * FROM t"), "\n1,0.5")
}

func TestExportedJSONIsImported(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)
	const columns = `(id integer, price numeric, code text, ok boolean, day date, data bytea, doc jsonb)`
	const query = "SELECT id, price, code, code IS NULL, ok, day, data, doc FROM "
	u.csv("postgresql", "CREATE TABLE t "+columns+`; INSERT INTO t VALUES
		(1, 0.12345678901234567890, '007', true, '2026-03-14', '\x00ff', '{"a": [1, null]}'),
		(2, NULL, '', false, NULL, NULL, '"text"'), (3, 5, NULL, NULL, NULL, '', NULL)`)
	want := u.csv("postgresql", query+"t ORDER BY id")

	for _, format := range []string{"json", "ndjson"} {
		_, text, _ := strings.Cut(u.Get("/sql/postgresql?sql=SELECT+*+FROM+t&_format="+format), "\n")
		file := u.write("page_"+format+"."+format, text)
		tables := []string{"page_" + format, "command_" + format}
		for _, table := range tables {
			if format == "ndjson" { // it has no types, so only the table can tell bytes from text
				u.csv("postgresql", "CREATE TABLE "+table+columns)
			}
		}

		u.importInConsole("postgresql", file)
		u.command("postgresql", file, tables[1])
		for _, table := range tables {
			if got := u.csv("postgresql", query+table+" ORDER BY id"); got != want {
				t.Errorf("%s has\n%s\nwant\n%s", table, got, want)
			}
		}
	}

	u.command("sqlite", u.write("a.json", `[{"n": 1, "tags": ["a"]}, {"late": true, "n": 2.5, "tags": {"b": 1}}]`), "a")
	u.Has(u.csv("sqlite", "SELECT sum(n), max(tags ->> '$.b'), sum(late) FROM a"), "\n3.5,1,1")
}

// SQLite's dialects export the value of a JSON column in a string.
func TestJSONInStringsStaysJSON(t *testing.T) {
	t.Parallel()
	u := newPreviewer(t)

	for _, db := range []string{"sqlite", "auto"} {
		u.csv(db, `CREATE TABLE t (doc json); CREATE TABLE page (doc json); CREATE TABLE command (doc json);
			INSERT INTO t VALUES ('{"a":1}'), ('"text"'), ('5'), ('true')`)
		_, text, _ := strings.Cut(u.Get("/sql/"+db+"?sql=SELECT+*+FROM+t&_format=ndjson"), "\n")
		file := u.write("page.jsonl", text)

		u.importInConsole(db, file)
		u.command(db, file, "command")
		for _, table := range []string{"page", "command"} {
			if got, want := u.csv(db, "SELECT * FROM "+table), u.csv(db, "SELECT * FROM t"); got != want {
				t.Errorf("%s: %s has\n%s\nwant\n%s", db, table, got, want)
			}
		}
	}
}

var (
	openQuestion = regexp.MustCompile(`name="(column-\d+)"[^>]*><option value="">[^<]*</option>\s*<option[^>]* value="([^"]*)"`)
	previewRow   = regexp.MustCompile(`<tr>(<td.*?)</tr>`)
	previewCell  = regexp.MustCompile(`(?s)<td[^>]*>(.*?)</td>`)
)

// rowsOfPreview returns the table of first rows in a page that still has its escapes.
func rowsOfPreview(page string) (rows [][]string) {
	_, table, _ := strings.Cut(page, `aria-labelledby="first-rows"`)
	for _, row := range previewRow.FindAllStringSubmatch(table, -1) {
		var cells []string
		for _, cell := range previewCell.FindAllStringSubmatch(row[1], -1) {
			cells = append(cells, html.UnescapeString(cell[1]))
		}
		rows = append(rows, cells)
	}
	return rows
}
