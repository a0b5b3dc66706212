package sql

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// duplicate submits the form that copies the first row of a table, with some fields changed.
func (c *consoleFixture) duplicate(table string, status int, changes ...string) string {
	c.t.Helper()
	_, form, _ := strings.Cut(c.get("/sql/shop", http.StatusOK, "_table", table, "_write", "1", "_copy", "id=1/id"), "Duplicate row")
	form, _, _ = strings.Cut(form, "</form>")
	for _, field := range regexp.MustCompile(`name="(.*?)" value="(.*?)"`).FindAllStringSubmatch(form, -1) {
		changes = append(changes, field[1:]...) // the first value of a name counts
	}
	return c.post("/sql/shop/row", status, changes...)
}

func TestDuplicateRow(t *testing.T) {
	ann := newConsoleFixture(t).as("ann")
	ann.has(ann.duplicate("item", http.StatusBadRequest), "UNIQUE")
	ann.duplicate("item", http.StatusOK, "value.name", "copy")
	ann.has(ann.rows("SELECT id, maker, price, hex(picture) FROM item WHERE name = 'copy'"), "251,2,0.5,00FF")
}

func TestDuplicateRowInPostgreSQL(t *testing.T) {
	c := newConsoleFixture(t)
	makePostgreSQL(t, c.store)
	ann := c.as("ann")
	ann.post("/sql/shop/table", http.StatusOK, "name", "part", "name0", "price", "type0", "number",
		"name1", "ok", "type1", "boolean", "name2", "note", "type2", "text")
	ann.post("/sql/shop/row", http.StatusOK, "table", "part", "do", "insert", "value.price", "2.50", "value.ok", "yes")
	ann.duplicate("part", http.StatusOK, "value.ok", "no")
	ann.has(ann.rows("SELECT id, price FROM part WHERE NOT ok AND note IS NULL"), "2,2.50")
}

func (c *consoleFixture) asAdministrator() *consoleFixture {
	verifier, err := auth.NewVerifier("secret word")
	if err == nil {
		_, err = c.store.CreateAccount(c.t.Context(), storage.NewAccount{Address: "root@example.org", Admin: true, Verifier: verifier})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return c.as("root")
}

func TestCreateDatabase(t *testing.T) {
	c := newConsoleFixture(t)
	root, ann := c.asAdministrator(), c.as("ann")
	ann.lacks(ann.get("/sql", http.StatusOK), "New database")
	ann.post("/sql", http.StatusForbidden, "name", "crm", "dialect", "sqlite")
	root.has(root.post("/sql", http.StatusBadRequest, "name", "My CRM", "dialect", "sqlite"), `value="My CRM"`, "begins with a letter")
	root.has(root.post("/sql", http.StatusOK, "name", "crm", "dialect", "postgresql"), "/sql/crm/table")
	root.has(root.post("/sql", http.StatusConflict, "name", "crm", "dialect", "sqlite"), "postgresql ·")
}

func TestRowsOpenTheirMessages(t *testing.T) {
	c := newConsoleFixture(t)
	f := &storagetest.Fixture{Store: c.store, T: t, Clock: storagetest.NewClock()}
	account, err := c.store.AccountByAddress(t.Context(), "ann@example.org")
	f.Must(err)

	for _, subject := range []string{"one", "two"} {
		f.MustDeliver([]byte("From: bob@example.org\r\nSubject: "+subject+"\r\n\r\ntext\r\n"), account)
	}

	ann := c.as("ann")
	link := regexp.MustCompile(fmt.Sprintf(`href="/mail/b/%d/(\d)"`, f.Inbox(account).ID))
	for sql, want := range map[string]string{
		"SELECT * FROM message ORDER BY uid":                                                    "12",
		"select subject -- from\nfrom message order by 1 desc":                                  "21",
		"SELECT m.subject FROM search('two') AS s JOIN message m USING (mailbox_id, uid)":       "2",
		"SELECT b.name FROM mailbox b JOIN header h ON h.mailbox_id = b.id WHERE value = 'one'": "1",
		"SELECT subject, count(*) FROM message GROUP BY account, id ORDER BY 1":                 "12",
		"SELECT from_address FROM message GROUP BY 1":                                           "",
		"SELECT round(avg(size)) FROM message":                                                  "",
		"SELECT DISTINCT from_address FROM message":                                             "",
		"SELECT subject FROM message WHERE 0":                                                   "",
		"SELECT id FROM mailbox":                                                                "",
	} {
		body := ann.get("/sql/mail", http.StatusOK, "sql", sql)
		got := ""
		for _, found := range link.FindAllStringSubmatch(body, -1) {
			got += found[1]
		}
		if got != want || strings.Contains(body, "_mailbox_id") {
			t.Errorf("%s links to the UIDs %q, want %q and no added column", sql, got, want)
		}
	}

	c.lacks(c.asAdministrator().get("/sql/mail", http.StatusOK, "_table", "message"), "/mail/b/")
	for _, q := range storage.MailQueries() {
		want := slices.Contains(strings.Fields("find find-file largest unanswered old-files junk"), q.Name)
		if got := selectPlaces(q.SQL) != q.SQL; got != want {
			t.Errorf("the query %s has links: %v, want %v", q.Name, got, want)
		}
	}
}

func TestSearchFindsOnlyUsableDatabases(t *testing.T) {
	c := newConsoleFixture(t)
	ann := c.as("ann")
	bob := c.as("bob")
	eve := c.as("eve")
	ann.post("/sql/shop/saved", http.StatusOK, "name", "Best makers", "sql", "SELECT 1")
	c.has(ann.get("/search", http.StatusOK, "q", "shop MAKER"), "FROM+maker", "Best makers")
	c.has(bob.get("/search", http.StatusOK, "q", "sho"), `href="/sql/shop"`)
	c.lacks(bob.get("/search", http.StatusOK, "q", "maker"), "Best makers")
	c.has(eve.get("/search", http.StatusOK, "q", "maker"), "No results")
	c.has(eve.get("/search", http.StatusOK, "q", "shop"), "No results")
	eve.get("/search", http.StatusBadRequest, "q", strings.Repeat("x", 201))

	for i := range maxSearched {
		if _, err := c.store.CreateDatabase(t.Context(), fmt.Sprint("z", i), "ann@example.org", 0); err != nil {
			t.Fatal(err)
		}
	}
	c.has(ann.get("/search", http.StatusOK, "q", "maker"), "FROM+maker", "results may be missing")
}
