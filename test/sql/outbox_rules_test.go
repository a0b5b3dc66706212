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

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func TestOutboxRules(t *testing.T) {
	t.Parallel()
	s := harness.NewMailShop(t)
	checks := map[string]func(harness.MailDB){"refusals": onlyUnknownRecipientsAreSuppressed,
		"stranger": refusedSenderSuppressesNobody, "exact": relayRefusesReturnPath, "late": lateBouncesFindTheirRows,
		"repair": rowIsRepairedOrReported, "news": newsletterLeavesRoom, "live": refreshedCopyHoldsRows,
		"tools": migrationLeavesTables, "dash": returnPathFollowsDelimiter}
	for _, name := range slices.Sorted(maps.Keys(checks)) { // they share a node, so their order is fixed
		s.Step(name, func(*testing.T) { checks[name](s.Create(name, "postgresql")) })
	}
	s.Verify()
}

func wantSuppressed(d harness.MailDB, users string) {
	d.T.Helper()
	var list []struct{ Address string }
	json.Unmarshal(d.Command("", "suppression", "list", d.Address), &list)
	if got := strings.ReplaceAll(fmt.Sprint(list), "@far.example", ""); got != users {
		d.T.Fatalf("suppressed: %s, want %s", got, users)
	}
}

func onlyUnknownRecipientsAreSuppressed(d harness.MailDB) {
	for _, user := range []string{"relayed", "flooded", "vague", "office", "gone"} {
		d.Sends("bounced", user, user)
	}
	wantSuppressed(d, "[{gone} {office}]")
	d.Yields(`SELECT subject FROM mail_outbox JOIN mail.suppression ON address = recipient
		WHERE account = '`+d.Address+"' ORDER BY 1", "gone,office")
}

func refusedSenderSuppressesNobody(d harness.MailDB) {
	d.Sends("bounced", "ann", "refused")
	wantSuppressed(d, "[]")
	d.Has(d.Run("SELECT reply FROM mail_outbox"), "in reply to MAIL")
}

// returnPath sends a message to a user, and returns its envelope sender.
func returnPath(d harness.MailDB, user string) string {
	d.Sends("delivered", user, user)
	return regexp.MustCompile(`[^<\s]+@[^>\s]+`).FindString(d.Copies(user, 1).From)
}

func relayRefusesReturnPath(d harness.MailDB) { d.Has(returnPath(d, "ann"), d.Address) }

const fromDaemon = "From: MAILER-DAEMON@far.example\nSubject: Returned\nDate: Sun, 22 Nov 2026 12:00:00 +0000\n"

func returnPathFollowsDelimiter(d harness.MailDB) {
	d.Command("", "domain", "set", domain, "--delimiter", "-")
	defer d.Command("", "domain", "set", domain, "--delimiter", "+")
	d.Deliver("", returnPath(d, "ann"), fromDaemon+"\nNo.\n")
	d.Reaches("ann", "bounced")
	d.Command("", "domain", "set", domain, "--delimiter", "")
	d.Has(returnPath(d, "bob"), d.Address)
}

func lateBouncesFindTheirRows(d harness.MailDB) {
	status := func(fields string) string {
		return fromDaemon + "Content-Type: multipart/mixed; boundary=r\n\n--r\n\nSorry\n--r\n" +
			"Content-Type: message/delivery-status\n\n" + fields + "\nAction: failed\nStatus: 5.1.1\n\n--r--\n"
	}
	for user, report := range map[string]string{
		"away":    "From: away@far.example\nAuto-Submitted: auto-replied\n\nBack on Monday.\n",
		"slow":    fromDaemon + "\nslow@far.example: we will keep trying.\n",
		"bare":    fromDaemon + "\nEi onnistunut.\n",
		"mixed":   status("Final-Recipient: rfc822; mixed@far.example"),
		"team":    status("Original-Recipient: rfc822; team@far.example\nFinal-Recipient: rfc822; member@far.example"),
		"forward": status("Final-Recipient: rfc822; target@far.example"),
	} {
		d.Deliver("", returnPath(d, user), report)
	}
	d.Sends("delivered", "plain", "plain")
	d.Deliver("", d.Address, fromDaemon+"\n plain@far.example\n  550 5.1.1 No such user\n\n--- The header ---\n\nMessage-ID: "+
		d.Run("SELECT message_id FROM mail_outbox WHERE subject = 'plain'")+"\n")
	d.Yields("SELECT subject FROM mail_outbox WHERE state = 'bounced' ORDER BY 1", "bare,forward,mixed,plain,team")
	wantSuppressed(d, "[{mixed} {plain}]")
}

func rowIsRepairedOrReported(d harness.MailDB) {
	d.Run(`INSERT INTO mail_outbox (recipient, cc, in_reply_to, subject, html, attachments)
		VALUES ('Smith, Ann <ann@far.example>', 'bob@far.example; cat@far.example.', '1@far.example', 'reset',
		'<a href="https://shop.example/r">Reset</a><img src="cid:logo">',
		'[{"filename": "a.png", "content": "AAEC", "content_id": "logo"}]')`)
	d.Has(d.Copies("reset", 1).Data, `"Smith, Ann" <ann@`, "<cat@far.example>", "In-Reply-To: <1@far.example>",
		"Reset <https://shop.example/r>", "multipart/related", ": <logo>")
	d.Run("ALTER TABLE mail_outbox DROP CONSTRAINT sender_is_permitted")
	d.Sends("failed", "ann", "wrong", "sender", "'admin@"+domain+"'")
	d.Reports(`"wrong": "not sent: admin@`)
	d.Arrives(d.Address, "A row of mail_outbox")
	d.Run("UPDATE mail_outbox SET sender = NULL WHERE state = 'failed'")
	d.Command("", "database", "retry", d.Name, "--rows")
	d.Copies("wrong", 1)

	d.Run(harness.OutboxInsert("ann", "by button", "state", "'failed'"))
	owner := d.Caller(d.T.(*testing.T)).Enter(d.Name, password)
	owner.Showing(200, "Send the failed rows", "/sql/"+d.Name+"/mail")
	owner.Ask("/sql/"+d.Name+"/mail", "do", "rows")
	d.Copies("by button", 1)
}

func newsletterLeavesRoom(d harness.MailDB) {
	d.Command("", "account", "limit", d.Address, "--messages", "10")
	d.Run(`INSERT INTO mail_outbox (recipient, subject, text, list)
		SELECT 'reader' || n || '@far.example', 'news', 'Stools!', 'News' FROM generate_series(1, 1000) n`)
	d.Reports("an hour")
	d.Sends("delivered", "ann", "password")
	d.Run("DELETE FROM mail_outbox")
}

func refreshedCopyHoldsRows(d harness.MailDB) {
	staging := d.Create("staging", "postgresql")
	staging.Address = d.Address
	d.Command("", "database", "outbox", staging.Name, "--send-from", d.Address)
	for _, name := range []string{d.Name, staging.Name} {
		d.Command("", "database", "inbox", name, d.Address)
	}
	d.Run(harness.OutboxInsert("ann", "reminder", "send_at", "'2099-01-01'"))
	client := func(input, program, database string, args ...string) string {
		cmd := need.Command(d.T, program, append(args, "-U", "admin@"+domain, "postgres://"+d.At("sql")+"/"+database)...)
		cmd.Env, cmd.Stdin = append(os.Environ(), "PGPASSWORD="+password), strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			d.T.Fatalf("%s: %v: %s", program, err, out)
		}
		return string(out)
	}
	for _, option := range []string{"--data-only", "--clean"} {
		client(client("", "pg_dump", d.Name, option), "psql", staging.Name, "-v", "ON_ERROR_STOP=1")
		staging.Run("UPDATE mail_outbox SET send_at = NULL")
		staging.Sends("delivered", "ann", "after "+option)
		staging.Reaches("reminder", "held")
	}
	d.Run("UPDATE mail_outbox SET send_at = NULL")
	d.Copies("reminder", 1)
}

func migrationLeavesTables(d harness.MailDB) {
	// drizzle-kit learns in this way which indexes it must not drop, and which columns are serial.
	d.Run("CREATE TABLE orders (id serial PRIMARY KEY)")
	d.Has(d.Run(`SELECT conname FROM pg_stat_user_indexes JOIN pg_constraint ON conindid = indexrelid
		WHERE relname = 'orders' AND schemaname = 'public'`), "orders_pkey")
	d.Yields(`SELECT attname FROM pg_attribute WHERE attrelid = ANY ('{orders}'::regclass[])
		AND atttypid = ANY ('{int8,int}'::regtype[])`, "id")
	for _, sql := range []string{"ALTER TABLE mail_outbox DROP COLUMN html", "DROP TABLE mail_outbox CASCADE",
		"BEGIN; DROP INDEX mail_outbox_state; DROP TABLE mail_outbox; COMMIT", "DROP SCHEMA public CASCADE"} {
		_, err := d.Conn.Exec(d.T.Context(), sql).ReadAll()
		d.Has(fmt.Sprint(err), "2BP01")
	}
	d.Sends("delivered", "ann", "still there")
}
