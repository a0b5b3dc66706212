package cluster

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestAddressUsedAgain(t *testing.T) {
	t.Parallel()
	const kim, bob = "kim@a.example", "bob@a.example"
	n := harness.NewOffice(t, kim, bob)
	n.Run("group add board@a.example " + kim + " " + bob)
	n.Site(kim, "minutes")
	dir := t.TempDir()
	n.Must(os.Mkdir(filepath.Join(dir, "public"), 0o700))
	n.Must(os.WriteFile(filepath.Join(dir, "public", "index.html"), []byte("x"), 0o600))
	n.Must(os.WriteFile(filepath.Join(dir, "site.toml"),
		[]byte("[[rule]]\nallow = ['"+kim+"']"), 0o600))
	n.Run("site add club --host club.example")
	n.Run("site deploy club " + dir)
	n.Mail(kim, "private", "clinic@other.example")
	n.Has(n.Basic(kim, "GET", "home.example", "/", ""), "200 ")

	n.Run("account remove "+kim,
		`"cleared":["member of the group board@a.example","rules of the site home"]`,
		`"remaining":["site.toml of the site club (production)"]`)
	n.Run("account add --password-stdin " + kim)
	n.Has(n.Basic(kim, "GET", "home.example", "/", ""), "403 ")
	n.Mail(bob, "for the board", "board@a.example")
	n.Has(n.SQL(kim, "SELECT recipient FROM delivery UNION ALL SELECT subject FROM message"),
		`"rows":[]`)
}

func TestViewsHideWhatIsBehindAnAddress(t *testing.T) {
	t.Parallel()
	const eve = "eve@b.example"
	n := harness.NewOffice(t, "ann@a.example", "bob@a.example", "cy@a.example", "di@a.example", eve)
	n.Run("forward add ann@a.example at-home@other.example")
	n.Run("group add help@a.example bob@a.example volunteer@other.example --senders anyone")
	n.Run("alias add info@a.example cy@a.example")
	n.Mail(eve, "hello", "ann@a.example", "help@a.example", "info@a.example", "di@a.example",
		"far@other.example")
	n.Mail(eve, "again", "help@a.example")
	n.Until("trace volunteer@other.example", "deferred")
	n.Has(n.SQL(eve, "SELECT group_concat(recipient, ' ') FROM (SELECT recipient FROM delivery "+
		"UNION SELECT recipient FROM event UNION SELECT recipient FROM queue)"),
		`"ann@a.example di@a.example far@other.example help@a.example info@a.example"`)
}

func TestLesserRolesAndAdministrators(t *testing.T) {
	t.Parallel()
	const dora = "dora@a.example"
	n := harness.NewOffice(t, dora, "ann@a.example")
	n.Run("account add --password-stdin --admin boss@a.example")
	n.Run("domain administrator a.example " + dora)
	n.Run("alias add chief@a.example boss@a.example")
	n.Run("alias add info@a.example far@other.example")
	token := n.Value(n.Run("api token add t domains aliases accounts --json"), "token")
	for _, call := range [][2]string{
		{"domain/rename", `{"name": "a.example", "to": "mine.example"}`},
		{"alias/add", `{"address": "boss+shop@a.example", "targets": ["ann@a.example"]}`},
		{"alias/set", `{"address": "chief@a.example", "targets": ["ann@a.example"]}`},
		{"account/set", `{"address": "boss+shop@a.example"}`},
		{"account/rename", `{"name": "ann@a.example", "to": "boss+shop@a.example"}`},
		{"account/import", `{"csv": "` +
			base64.StdEncoding.EncodeToString([]byte("address\nboss+shop@a.example")) + `"}`},
	} {
		n.Has(n.Visitor("").Bearing(token, "/api/v1/admin/"+call[0], call[1]), "403 ")
	}
	n.Has(n.Visitor("").Bearing(token, "/api/v1/admin/alias/set",
		`{"address": "info@a.example", "targets": ["ann@a.example"]}`), "200 ")
	n.Has(n.Run("alias list"), "!far@other.example")
	n.Has(n.Visitor("").Bearing(token, "/api/v1/admin/domain/add", `{"name": "a.example"}`), "409 ")
	n.Has(n.Visitor("").Bearing(token, "/api/v1/admin/domain/rename",
		`{"name": "b.example", "to": "c.example"}`), "200 ")

	n.Mail(harness.Stranger, "secret", "ann@a.example")
	n.Groupware("ann@a.example", "secret")
	n.SQL("boss@a.example", "SELECT text FROM body, calendar_event, contact")
	n.Command("", "sql", "-d", "mail", "-c", "SELECT subject FROM message")
	n.Wait("the reads are in the audit log", func() bool {
		return strings.Contains(string(n.Command("", "sql", "-d", "mail", "-c",
			"SELECT string_agg(who || ' ' || operation, ' ' ORDER BY who, operation) AS reads "+
				"FROM audit WHERE subject = 'ann@a.example' AND operation LIKE '%.read' AND node <> ''")),
			"boss@a.example calendar.read boss@a.example contact.read "+
				"boss@a.example mail.read operator mail.read")
	})
}
