package mail

import (
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

const guardedVirtual = `all@test.example ann@test.example, bob@test.example
board@test.example bob@test.example
former@test.example bob@test.example
public@test.example all@test.example
@test.example ann@test.example
ann@test.example ann@test.example
bob@test.example bob@test.example
hr@test.example hr@test.example
jobs@test.example hr@test.example
@other.example @test.example
`

// guardedPostfix refuses all@ and hr@ to strangers, board@ through a class, and former@, trap@ and
// ann@other.example to everybody.
const guardedPostfix = `virtual_mailbox_domains = test.example
virtual_alias_domains = other.example
mydestination = localhost
virtual_alias_maps = texthash:$ETC/virtual
smtpd_restriction_classes = insiders
insiders = check_sender_access inline:{test.example=OK}, reject
smtpd_sender_restrictions = check_recipient_access texthash:$ETC/guarded
smtpd_recipient_restrictions = permit_mynetworks, permit_sasl_authenticated, check_recipient_access inline:{ {all@test.example = REJECT staff only}, {hr@ = 550 no} }, check_sender_access inline:{ {pest@example.net = REJECT} }, reject_unauth_destination
smtp_tls_policy_maps = inline:{ bank.example=encrypt }
smtp_sasl_password_maps = static:ann:relay-secret
mime_header_checks = regexp:{ {/name=.*\.(exe|js)"?$$/ REJECT no programs} }
content_filter = smtp-amavis:[127.0.0.1]:10024
sender_canonical_maps = inline:{ann=ann.jones}
smtpd_recipient_limit = 20
`

func TestSwitchNamesRulesAndKeepsAddressesClosed(t *testing.T) {
	t.Parallel()
	old := newOldSite(t, "")
	old.write("users", "ann@test.example:{PLAIN}old-ann-Secret9\nbob@test.example:{PLAIN}old-bob-Secret9\nhr@test.example:{PLAIN}old-hr-Secret9\n")
	old.write("virtual", guardedVirtual)
	old.write("guarded", "board@test.example insiders\nformer@test.example REJECT\ntrap@test.example REJECT\nann@other.example REJECT\n")
	old.start("mail_max_userip_connections = 2\npassdb {\n  driver = passwd-file\n  args = $ETC/users\n}\n", guardedPostfix)

	p := newSwitchPage(t, old, harness.NewNode(t))
	p.next("switch script")
	p.run("ssh old postconf -P pickup/unix/receive_override_options=no_milters")
	notes := p.next("old collect", "smtpd_recipient_restrictions = ", "--senders local", "trivet spam sender reject", "smtp_tls_policy_maps = ",
		"mime_header_checks = ", "trivet spam settings --clamd", "relayhost = ", "trivet route set", "sender_canonical_maps = ",
		"smtp_sasl_password_maps", "smtpd_recipient_limit = 20", "pickup/unix/receive_override_options",
		"Dovecot's mail_max_userip_connections = 2", "former@test.example: who may write")
	if strings.Contains(notes, "relay-secret") {
		t.Errorf("the notes have a password:\n%s", notes)
	}
	p.wantLines("old/virtual", "test.example domain", "@test.example ann@test.example",
		"all@test.example ann@test.example, bob@test.example, senders=local",
		"board@test.example bob@test.example, senders=local",
		"former@test.example bob@test.example, senders=listed",
		"trap@test.example ann@test.example, senders=listed",
		"hr@test.example hr@test.example, senders=local",
		"jobs@test.example hr@test.example",
		"@other.example @test.example",
		"ann@other.example ann@test.example, senders=listed",
		"public@test.example ann@test.example, bob@test.example")

	p.run("trivet account import old/users.csv --hashes; trivet alias import old/virtual; trivet alias import old/virtual")
	p.run("trivet switch check old/recipients")
	for _, address := range []string{"all@" + domain, "board@" + domain, "former@" + domain, "trap@" + domain, "hr@" + domain,
		"hr+x@" + domain, "hr@other.example", "ann@other.example"} {
		if err := p.node.Inbound("x@elsewhere.example", address, []byte("Subject: closed\r\n\r\ntext\r\n")); !strings.Contains(fmt.Sprint(err), "5.7.") {
			t.Errorf("a stranger's mail to %s: got %v, want a refusal", address, err)
		}
	}
	p.node.MustReceive("x@elsewhere.example", "public@"+domain, "open", "")
	p.node.MustReceive("x@elsewhere.example", "jobs@"+domain, "open", "")
	p.run("echo 'Subject: local' | trivet sendmail hr@test.example")

	p.run("trivet spam sender remove hr@test.example '*'")
	p.fails("trivet switch check old/recipients", "such as hr@test.example", "trivet spam sender reject")
	p.fails("trivet alias import old/virtual", "undone here", "trivet spam sender reject")
	p.run("trivet spam sender reject hr@test.example '*'; trivet alias import old/virtual")
	p.run("trivet group remove all@test.example; trivet alias add all@test.example ann@test.example bob@test.example")
	p.fails("trivet switch check old/recipients", "such as all@test.example", "(senders: local)", "trivet group add --senders")
	p.fails("trivet alias import old/virtual", "an open alias here")
}

// debianPostfix gives the test's Postfix the settings of Debian's package for an "Internet Site".
const debianPostfix = `cd "$MAIL_CONFIG"; { cat /usr/share/postfix/main.cf.debian /usr/share/postfix/main.cf.tls; cat <<'END'
smtpd_relay_restrictions = permit_mynetworks permit_sasl_authenticated defer_unauth_destination
myhostname = mx.test.example
alias_maps = texthash:$ETC/aliases
alias_database = hash:/etc/aliases
mydestination = $myhostname, test.example, localhost
relayhost =
mynetworks = 127.0.0.0/8 [::ffff:127.0.0.0]/104 [::1]/128
mailbox_size_limit = 0
recipient_delimiter = +
inet_interfaces = all
inet_protocols = all
END
} >../debian/main.cf; cp /usr/share/postfix/master.cf.dist ../debian/master.cf`

const restrictingPAM = `@include common
account required pam_succeed_if.so quiet user ingroup mail:staff
auth    requisite pam_listfile.so onerr=succeed item=user sense=deny file=$ETC/denied
auth    required pam_time.so
`

// The users of unixUsers log in through PAM, which admits Ann and Cat.
func TestSwitchKeepsOutWhomPAMRefuses(t *testing.T) {
	t.Parallel()
	fill := func(old *oldSite, text string) string { return strings.ReplaceAll(text, "$ETC", old.etc) }
	old := newOldSite(t, "")
	old.shell(unixUsers)
	old.write("group", "mail:x:8:ann,dan\nstaff:x:1002:\n")
	old.write("denied", "dan\n")
	old.write("aliases", "noreply /dev/null\n")
	old.write("pam/dovecot", fill(old, restrictingPAM))
	old.write("pam/common", "auth [success=1 default=ignore] pam_unix.so nullok\nauth requisite pam_deny.so\n")
	old.start("passdb {\n  driver = passwd\n}\nuserdb {\n  args = allow_all_users=yes home=$DIR/home/%u\n  driver = static\n}\n", "")

	p := newSwitchPage(t, old, harness.NewNode(t))
	p.next("switch script")
	old.write("debian.sh", fill(old, `mkdir "$MAIL_CONFIG/../debian"; `+debianPostfix))
	old.shell("sed -i 's/driver = passwd$/driver = pam/' " + old.dovecot.Config)
	p.run("ssh old sh debian.sh")
	p.function = `old() { ssh old "MAIL_CONFIG=\$MAIL_CONFIG/../debian unshare -m sh -c 'mount --bind pam /etc/pam.d; sh switch.sh $*'"; }` + "\n"

	notes := p.next("old collect", "pam_succeed_if.so quiet user ingroup mail:staff", "pam_time.so", "bob: the password, since PAM refuses")
	for _, unwanted := range []string{"Postfix's", "pam_unix", "ann: the password"} {
		if strings.Contains(notes, unwanted) {
			t.Errorf("a note has %q:\n%s", unwanted, notes)
		}
	}
	if got := p.run(`grep -F '$1$salt$hash' old/users.csv | cut -d@ -f1 | xargs`); got != "ann cat\n" {
		t.Errorf("the passwords of %q are carried over, want those of ann and cat", got)
	}

	p.fails("grep noreply@ old/recipients >noreply; trivet switch check noreply", "Sieve script is 'discard;'")
}

func TestSwitchTriesMasterUserBehindAlias(t *testing.T) {
	t.Parallel()
	p := startOddSite(t)
	p.old.write("virtual", "ann.jones@test.example a.jones@test.example\na.jones@test.example ann@test.example\n")
	p.run("ssh old postconf virtual_alias_maps=texthash:" + p.old.etc + "/virtual")
	p.run("old master ann.jones@test.example", "has logged in as ann@test.example")
}
