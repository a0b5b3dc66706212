package bounce

import (
	"strings"
	"testing"
)

const trace = "abcdefghijklmnopqrstuvwxyz"

func TestJudge(t *testing.T) {
	for want, refusals := range map[Verdict][]string{
		Dead: {
			"RCPT 550 5.1.1 No such user",
			"RCPT 550 5.1.1 Empfänger unbekannt",
			"RCPT 550 5.1.1 <spam.sender@far.test>: Recipient address rejected: User unknown in relay recipient table",
			"RCPT 550 5.4.1 Recipient address rejected: Access denied. [mx.far.test]",
			"RCPT 550 5.1.10 RESOLVER.ADR.RecipientNotFound",
			"RCPT 550 mailbox <ann@far.test> does not exist",
			" 5.0.0 550 5.1.1 gone",
		},
		Doubtful: {
			"RCPT 550 5.2.1 This account is disabled",
			"RCPT 550 Mailbox unavailable",
			"RCPT 550 5.7.1 Unknown recipient",
			" 550 User unknown",
			"RCPT 550 5.1.0 Invalid address",
			"RCPT 550 5.1.1 User unknown or mailbox suspended",
			"DATA 550 5.1.1 No such user",
			" 550 5.1.2 far.test has no address",
		},
		Unrelated: {
			"RCPT 550 5.1.0 <shop@bar.test>: Sender address rejected: User unknown at this relay",
			"RCPT 550 5.1.1 <Shop@bar.test>... User unknown",
			"RCPT 550 5.1.1 <shop+b-" + trace + "@bar.test>: no such user",
			"RCPT 550 No such user / Sender verify failed",
			"RCPT 550 5.1.1 <shop@bar.test>...User unknown",
			"RCPT 550 5.1.1 No such user, from=<shop@bar.test>",
			"RCPT 550 5.1.1 [shop@bar.test] unknown",
			"RCPT 550 Unknown user or wrong password",
			"RCPT 550 Invalid account, please log in",
			"RCPT 550 5.1.1 Throttled",
			"RCPT 550 5.1.1 Mailbox size exceeded",
			"RCPT 550 5.1.1 Filtered",
			"RCPT 550 5.1.1 TLS is required for this recipient",
			"RCPT 550 Invalid address in the Reply-To header",
			"MAIL 550 5.1.1 No such user",
			"RCPT 550 5.2.1 This user gets mail at too high a rate just now",
			"RCPT 550 Mailbox unavailable: sending failed, try again later",
			"RCPT 550 5.1.1 Blocked by policy",
			"RCPT 550 5.1.1 The user's preferences exclude this message",
			"RCPT 552 5.2.2 Mailbox unavailable",
			"RCPT 550 5.4.1 Relay access denied",
			"RCPT 550 Go away, 5.1.1.7",
			" 450 4.1.1 User unknown",
		},
	} {
		for _, refusal := range refusals {
			command, reply, _ := strings.Cut(refusal, " ")
			if got := Judge(Command(command), reply, "shop@bar.test"); got != want {
				t.Errorf("%s: got %d, want %d", refusal, got, want)
			}
		}
	}
}

func TestReturnPath(t *testing.T) {
	for sender, want := range map[string]string{"shop@bar.test": trace, "shop+eu@bar.test": trace,
		`"a b"@bar.test`: "", strings.Repeat("a", 40) + "@bar.test": ""} {
		path := ReturnPath(sender, "+", trace)
		if TraceOf(strings.ToUpper(path)) != want || want == "" && path != sender {
			t.Errorf("%s becomes %s", sender, path)
		}
	}
}
