package mail

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// panel is a database as a panel keeps it, with the queries by which the servers read it.
type panel struct {
	tables  string // are made from the test's own tables person, rule and twin
	users   string // a query for name, password and active
	aliases string // Postfix's query for '%s'
	// alone says that Dovecot's container has no Postfix.
	alone bool
	notes []string // of the panel's own rules
}

const (
	panelMailbox = `CREATE TABLE mailbox AS SELECT address username, hash password, active, '' name, '' kind, '{}' attributes FROM person;
		CREATE TABLE alias_domain AS SELECT domain alias_domain, target target_domain, 1 active FROM twin;`
	panelAlias   = `CREATE TABLE alias AS SELECT address, group_concat(target) goto, active, 0 internal FROM rule GROUP BY address;`
	mailcowRules = `INSERT INTO alias VALUES ('staff@test.example', 'ann@test.example', 1, 1);
		UPDATE mailbox SET attributes = '{"tls_enforce_in": "1", "tls_enforce_out": "0"}' WHERE username LIKE 'ann@%';
		CREATE TABLE tfa AS SELECT 'bob@test.example' username, 1 active;
		CREATE TABLE app_passwd AS SELECT 'cat@test.example' mailbox, 1 active;`
	panelUsers = `SELECT username name, password, active FROM mailbox`
	panelTwins = ` UNION SELECT '%u@' || target_domain FROM alias_domain WHERE alias_domain = '%d'`
)

var panels = map[string]panel{
	"PostfixAdmin": {tables: `INSERT INTO rule VALUES ('ann@test.example', 'ann#test.example@autoreply.test.example', 1);` + panelMailbox + panelAlias,
		users: panelUsers, aliases: `SELECT goto FROM alias WHERE address = '%s' AND active` + panelTwins},
	"mailcow": {tables: `INSERT INTO rule VALUES ('noreply@test.example', 'null@localhost', 1);` + panelMailbox + panelAlias + mailcowRules,
		notes: []string{"ann@test.example: enforced TLS", "bob@test.example: the second factor", "cat@test.example: the app passwords"},
		users: panelUsers, aliases: `SELECT goto FROM alias WHERE address = '%s' AND active` + panelTwins, alone: true},
	"iRedMail": {tables: `INSERT INTO person SELECT 'postmaster@test.example', hash, 1 FROM person LIMIT 1;` + panelMailbox +
		`CREATE TABLE forwardings AS SELECT address, target forwarding, active FROM rule;
		INSERT INTO forwardings VALUES ('staff@test.example', 'ann@test.example', 1);
		CREATE TABLE alias AS SELECT 'staff@test.example' address, 'domain' accesspolicy, 1 active;`,
		users: panelUsers, aliases: `SELECT forwarding FROM forwardings WHERE address = '%s' AND active` + panelTwins},
	"Mail-in-a-Box": {tables: `CREATE TABLE users AS SELECT address email, hash password FROM person WHERE active;
		CREATE TABLE aliases AS SELECT address source, group_concat(target) destination FROM rule WHERE active GROUP BY address;
		CREATE TABLE auto_aliases AS SELECT '@' || domain source, '@' || target destination FROM twin;`,
		users:   `SELECT email name, password, 1 active FROM users`,
		aliases: `SELECT destination FROM aliases WHERE source = '%s' UNION SELECT destination FROM auto_aliases WHERE source = '%s'`},
}

const panelRows = `CREATE TABLE twin AS SELECT 'former.example' domain, 'test.example' target;
	CREATE TABLE rule (address, target, active);
	INSERT INTO rule SELECT address, address, 1 FROM person WHERE active;
	INSERT INTO rule VALUES ('bob@test.example', 'bob@far.example', 1), ('closed@test.example', 'ann@test.example', 0),
		('team@test.example', 'ann@test.example', 1), ('team@test.example', 'bob@test.example', 1), ('team@test.example', 'left@test.example', 1),
		('shop@test.example', 'ann+shop@test.example', 1), ('shop@test.example', 'cat@former.example', 1);`

var panelRecipients = map[string]string{
	"ann@" + domain: "ann", "bob@" + domain: "bob bob@far.example", "cat@" + domain: "cat", "team@" + domain: "ann bob bob@far.example",
	"shop@" + domain: "ann cat", "bob@former.example": "bob bob@far.example", "closed@" + domain: "", "noreply@" + domain: "",
}

// startWithSQL starts the servers on a panel's database, in which Gus is inactive.
func (s *oldSite) startWithSQL(p panel) {
	rows := "CREATE TABLE person (address, hash, active);"
	for _, user := range []string{"ann", "bob", "cat", "gus"} {
		rows += fmt.Sprintf("INSERT INTO person VALUES ('%s@%s', '%s', %t);", user, domain, s.hash(user, "SHA512-CRYPT"), user != "gus")
	}
	s.write("rows.sql", rows+panelRows+p.tables+"CREATE VIEW login AS "+p.users+";")
	s.shell("sqlite3 -bail panel.db <rows.sql; chmod 644 panel.db")

	for name, query := range map[string]string{"aliases": p.aliases, "mailboxes": "SELECT 1 FROM login WHERE name = '%s' AND active",
		"domains": "SELECT 1 WHERE '%s' IN ('test.example', 'former.example')"} {
		s.write(name+".cf", "dbpath = "+s.etc+"/panel.db\nquery = "+query+"\n")
	}
	s.write("sql.conf", "driver = sqlite\nconnect = "+s.etc+"/panel.db\n"+
		"password_query = SELECT password FROM login WHERE name = '%u' AND active\n"+
		"user_query = SELECT 'nobody' uid, 'nogroup' gid FROM login WHERE name = '%u' AND active\n")

	s.start("passdb {\n  driver = sql\n  args = $ETC/sql.conf\n}\n"+
		"userdb {\n  driver = sql\n  args = $ETC/sql.conf\n}\nmail_home = $DIR/home/%u\nplugin {\n  sieve = file:~/filters;active=$DIR/mail/%u.sieve\n}\n",
		"virtual_mailbox_domains = sqlite:$ETC/domains.cf\nvirtual_mailbox_maps = sqlite:$ETC/mailboxes.cf\n"+
			"virtual_alias_maps = proxy:sqlite:$ETC/aliases.cf\ntransport_maps = inline:{autoreply.test.example=discard:}\nmydestination = localhost\n")
}

// The page's commands, and its query for each panel, move a server whose users and aliases are in SQL.
func TestSwitchFromSQL(t *testing.T) {
	t.Parallel()
	for name, p := range panels {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testSwitchFromSQL(t, name, p)
		})
	}
}

func testSwitchFromSQL(t *testing.T, name string, from panel) {
	old := newOldSite(t, "")
	old.startWithSQL(from)
	p := newSwitchPage(t, old, harness.NewNode(t))
	users := []string{"ann", "bob", "cat"}
	p.judge(old.smtp, old.dovecot.Addr, "before", users, panelRecipients)
	p.run(`echo 'require "fileinto"; if header :is "subject" "filed" { fileinto "Sent"; }' | ssh old doveadm sieve put -u cat@test.example -a mine`)

	if from.alone {
		p.function = `old() { ssh old "unshare -m sh -c 'mount --bind /dev/null /usr/sbin/postconf; sh switch.sh $*'"; }` + "\n"
	}
	p.next("switch script")
	collect := p.take("old collect")
	p.fails(collect, "cannot be listed")

	old.write("query.sql", harness.ReadSwitchGuide(t, "../..").Query(name))
	const writeTable = "ssh old 'sqlite3 -tabs panel.db <query.sql' >table\n"
	p.run(writeTable+collect, append(from.notes, "team@test.example: the target left@test.example, which gets no mail")...)
	p.next("old master")

	accounts := p.take("account import")
	if name == "iRedMail" {
		p.fails(accounts, "first run 'trivet alias remove postmaster@test.example'")
		p.run("trivet alias remove postmaster@test.example")
	}
	p.run(accounts)

	hasInactive := strings.Contains(from.users, "mailbox")
	if pass := p.take("--mirror"); hasInactive {
		p.fails(pass, "gus@test.example: log in", "inactive")
	} else {
		p.run(pass)
	}
	p.next("domain dns")
	tryAccount(p)

	p.next("old lock")
	if hasInactive {
		old.shell(`sqlite3 panel.db "UPDATE mailbox SET active = 1"`)
	}
	p.run(writeTable + p.take("--follow"))
	p.next("switch check", `The active script is "mine"`)
	p.next("doctor")

	ann := logInWithOld(t, p.node.At("imap"), "ann")
	ann.Want("STATUS Filed (MESSAGES)", "MESSAGES 1")
	ann.Want("STATUS INBOX (MESSAGES UNSEEN)", "MESSAGES 3 UNSEEN 3")

	want := maps.Clone(panelRecipients)
	want["gus@"+domain] = ""   // the disabled account gets the mail, and nobody else does
	want["staff@"+domain] = "" // the panels that have it refuse it to strangers
	p.judge(p.node.At("smtp"), p.node.At("imap"), "after", users, want)
	p.node.MustReceive("x@elsewhere.example", "cat@"+domain, "filed", "")
	logInWithOld(t, p.node.At("imap"), "cat").Want("STATUS Sent (MESSAGES)", "MESSAGES 1")
	harness.WantAll(t, string(harness.DialRaw(t, p.node.At("imap")).Command("LOGIN gus %s", oldPassword("gus"))), " NO ")

	p.run("old unlock")
	old.awaitLogin("ann", oldPassword("ann"), true)
	old.awaitLogin("ann@"+domain+"*trivet", strings.TrimSpace(p.run("cat secret")), false)
}

// tryAccount reads Ann's three messages in Trivet and sends her one, while she files one on the old server.
func tryAccount(p *switchPage) {
	logInWithOld(p.t, p.node.At("imap"), "ann").Must("SELECT INBOX", "FETCH 1:* BODY[]")
	p.node.MustReceive("x@elsewhere.example", "ann@"+domain, "trial", "")
	logInWithOld(p.t, p.old.dovecot.Addr, "ann").Must("CREATE Filed", "SELECT INBOX", "MOVE 1 Filed")
}
