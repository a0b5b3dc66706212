package test

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sql runs a query on the database mail over HTTP.
func (n peopleNode) sql(user, query string) string {
	return n.basic(user, "POST", "", "/api/v1/sql", `{"database": "mail", "sql": "`+query+`"}`)
}

func TestAddressUsedAgain(t *testing.T) {
	t.Parallel()
	const kim, bob = "kim@a.example", "bob@a.example"
	n := newPeopleNode(t, kim, bob)
	n.run("group add board@a.example " + kim + " " + bob)
	n.site(kim, "minutes")
	dir := t.TempDir()
	n.must(os.Mkdir(filepath.Join(dir, "public"), 0o700))
	n.must(os.WriteFile(filepath.Join(dir, "public", "index.html"), []byte("x"), 0o600))
	n.must(os.WriteFile(filepath.Join(dir, "site.toml"),
		[]byte("[[rule]]\nallow = ['"+kim+"']"), 0o600))
	n.run("site add club --host club.example")
	n.run("site deploy club " + dir)
	n.mail(kim, "private", "clinic@other.example")
	n.has(n.basic(kim, "GET", "home.example", "/", ""), "200 ")

	n.run("account remove "+kim,
		`"cleared":["member of the group board@a.example","rules of the site home"]`,
		`"remaining":["site.toml of the site club (production)"]`)
	n.run("account add --password-stdin " + kim)
	n.has(n.basic(kim, "GET", "home.example", "/", ""), "403 ")
	n.mail(bob, "for the board", "board@a.example")
	n.has(n.sql(kim, "SELECT recipient FROM delivery UNION ALL SELECT subject FROM message"),
		`"rows":[]`)
}

func TestViewsHideWhatIsBehindAnAddress(t *testing.T) {
	t.Parallel()
	const eve = "eve@b.example"
	n := newPeopleNode(t, "ann@a.example", "bob@a.example", "cy@a.example", "di@a.example", eve)
	n.run("forward add ann@a.example at-home@other.example")
	n.run("group add help@a.example bob@a.example volunteer@other.example --senders anyone")
	n.run("alias add info@a.example cy@a.example")
	n.mail(eve, "hello", "ann@a.example", "help@a.example", "info@a.example", "di@a.example",
		"far@other.example")
	n.mail(eve, "again", "help@a.example")
	n.until("trace volunteer@other.example", "deferred")
	n.has(n.sql(eve, "SELECT group_concat(recipient, ' ') FROM (SELECT recipient FROM delivery "+
		"UNION SELECT recipient FROM event UNION SELECT recipient FROM queue)"),
		`"ann@a.example di@a.example far@other.example help@a.example info@a.example"`)
}

func TestLesserRolesAndAdministrators(t *testing.T) {
	t.Parallel()
	const dora = "dora@a.example"
	n := newPeopleNode(t, dora, "ann@a.example")
	n.run("account add --password-stdin --admin boss@a.example")
	n.run("domain administrator a.example " + dora)
	token := n.value(n.run("api token add t domains aliases accounts --json"), "token")
	for _, call := range [][2]string{
		{"domain/rename", `{"name": "a.example", "to": "mine.example"}`},
		{"alias/add", `{"address": "boss+shop@a.example", "targets": ["ann@a.example"]}`},
		{"account/set", `{"address": "boss+shop@a.example"}`},
		{"account/rename", `{"name": "ann@a.example", "to": "boss+shop@a.example"}`},
		{"account/import", `{"csv": "` +
			base64.StdEncoding.EncodeToString([]byte("address\nboss+shop@a.example")) + `"}`},
	} {
		n.has(n.visitor("").bearing(token, "/api/v1/admin/"+call[0], call[1]), "403 ")
	}
	n.has(n.visitor("").bearing(token, "/api/v1/admin/domain/add", `{"name": "a.example"}`), "409 ")
	n.has(n.visitor("").bearing(token, "/api/v1/admin/domain/rename",
		`{"name": "b.example", "to": "c.example"}`), "200 ")

	n.mail(peopleStranger, "secret", "ann@a.example")
	n.groupware("ann@a.example", "secret")
	n.sql("boss@a.example", "SELECT text FROM body, calendar_event, contact")
	n.command("", "sql", "-d", "mail", "-c", "SELECT subject FROM message")
	n.wait("the reads are in the audit log", func() bool {
		return strings.Contains(string(n.command("", "sql", "-d", "mail", "-c",
			"SELECT group_concat(who || ' ' || operation, ' ' ORDER BY who, operation) AS reads "+
				"FROM audit WHERE subject = 'ann@a.example' AND operation LIKE '%.read' AND node <> ''")),
			"boss@a.example calendar.read boss@a.example contact.read "+
				"boss@a.example mail.read operator mail.read")
	})
}
