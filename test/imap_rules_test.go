package test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// tells sends a command and demands that its reply has all of the parts.
func (r *rawIMAP) tells(command string, parts ...string) {
	r.t.Helper()
	reply := r.command("%s", command)
	for _, part := range parts {
		if !bytes.Contains(reply, []byte(part)) {
			r.t.Errorf("%.200q:\n%q\nhas no %q", command, reply, part)
		}
	}
}

func (r *rawIMAP) append(mailbox, text string) {
	r.t.Helper()
	text = strings.ReplaceAll(text, "\n", "\r\n")
	r.tells(fmt.Sprintf("APPEND %s {%d+}\r\n%s", mailbox, len(text), text), "OK [APPENDUID")
}

// TestIMAPAsClientsMeetIt goes over what programs in use send, and what they took amiss or did not
// show.
func TestIMAPAsClientsMeetIt(t *testing.T) {
	t.Parallel()
	n := newNode(t, "ann")
	phone, desk := n.rawIMAP("ann"), n.rawIMAP("ann")
	defer phone.Close()
	defer desk.Close()

	phone.append("INBOX", "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\n\na\x00b\n")
	phone.append("INBOX", "Subject: _draft\nContent-Type: multipart/alternative\n\n"+
		"--b1\nContent-Type: text/plain\n\nPlain here\n--b1--\n")
	phone.append("INBOX", "Subject: zebra\nContent-Type: multipart/mixed; boundary=x\n\nOnly text\n")

	// One of two sessions has them as new mail, and a third that comes later has none.
	phone.tells("SEARCH RECENT", "* SEARCH 1 2 3\r\n")
	desk.tells("NOOP", "* 3 EXISTS", "* 0 RECENT")
	later := n.rawIMAP("ann")
	defer later.Close()
	later.tells("SEARCH RECENT", "* SEARCH\r\n")

	phone.tells("notify set status (selected (messagenew messageexpunge))", "OK NOTIFY")
	phone.tells("notify none", "OK NOTIFY")
	phone.tells(`getmetadata inbox (depth 1) "/shared/comment"`, "OK GETMETADATA")
	phone.tells(`list "" inbox return (metadata (depth 1) "/shared/comment")`, "OK LIST")
	phone.tells("FETCH 1 (MODSEQ)", "* OK [HIGHESTMODSEQ ")
	phone.tells("SEARCH SUBJECT \"Gr\xfc\xdfe\"", "* SEARCH 1\r\n")
	phone.tells("SEARCH CHARSET ISO-8859-1 SUBJECT {5+}\r\nGr\xfc\xdfe", "* SEARCH 1\r\n")
	phone.tells("SEARCH 500", "* SEARCH\r\n", "OK SEARCH")
	phone.tells("FETCH 1 BODY.PEEK[TEXT]", "{5}\r\na\x80b\r\n")
	phone.tells("FETCH 1 BINARY.PEEK[1]", "~{5}\r\na\x00b\r\n")
	phone.tells("FETCH 2 (BODY.PEEK[1] PREVIEW)", "Plain here PREVIEW \"Plain here\"")
	phone.tells("FETCH 3 (BODY.PEEK[1] PREVIEW)", "Only text\r\n PREVIEW \"Only text\"")
	phone.tells("SORT (SUBJECT) UTF-8 ALL", "* SORT 1 3 2\r\n")
	phone.tells("UID SORT RETURN (UPDATE ALL) (SUBJECT) UTF-8 UNFLAGGED", " UID ALL 1,3,2\r\n")
	sorted := fmt.Sprintf("* ESEARCH (TAG \"t%d\") UID ", phone.tag)
	desk.tells("UID STORE 3 +FLAGS.SILENT (\\Flagged)", "OK")
	phone.tells("NOOP", sorted+"REMOVEFROM (2 3)\r\n")
	desk.tells("UID STORE 3 -FLAGS.SILENT (\\Flagged)", "OK")
	phone.tells("NOOP", sorted+"ADDTO (2 3)\r\n")
	phone.tells("SELECT R&D", "* OK [CLOSED] ", "NO [CANNOT]") // like every SELECT that fails
	phone.tells("SELECT INBOX", "OK [READ-WRITE]")
	phone.tells("CREATE Work/2026", "OK")
	phone.tells("SUBSCRIBE Work/2026", "OK")
	phone.tells(`LIST (SUBSCRIBED RECURSIVEMATCH) "" Work%`, `Work ("CHILDINFO" ("SUBSCRIBED"))`)
	phone.tells("RENAME Archive Work/Old", "OK")
	phone.tells(`LIST (SPECIAL-USE RECURSIVEMATCH) "" Work%`, `Work ("CHILDINFO" ("SPECIAL-USE"))`)
	phone.tells("SELECT Sent", "* OK [CLOSED] ")
}

// TestIMAPURLs: somebody gives others a part of a message by URL, and takes it back; a submission
// server reads what is for it.
func TestIMAPURLs(t *testing.T) {
	t.Parallel()
	n := newNode(t, "ann", "bob", "mta")
	ann, bob, mta := n.rawIMAP("ann"), n.rawIMAP("bob"), n.rawIMAP("mta")
	for _, r := range []*rawIMAP{ann, bob, mta} {
		defer r.Close()
	}
	n.wait("URLAUTH", func() bool { return bytes.Contains(ann.command("CAPABILITY"), []byte(" URLAUTH")) })
	ann.append("INBOX", "Subject: x\n\nOnly this\n")
	authorise := func(access string) string {
		t.Helper()
		reply := string(ann.command(`GENURLAUTH "imap://ann%%40%s@mail.example/INBOX/;uid=1`+
			`/;section=text;urlauth=%s" INTERNAL`, domain, access))
		url, ok := strings.CutPrefix(reply, "* GENURLAUTH ")
		if !ok {
			t.Fatal(reply)
		}
		url, _, _ = strings.Cut(url, "\r\n")
		return url
	}
	forBob, forServer := authorise("user+bob%40"+domain), authorise("submit+ann%40"+domain)
	bob.tells("URLFETCH "+forBob+" "+forServer, forBob+" {11}\r\nOnly this\r\n "+forServer+" NIL\r\n")
	n.command("", "imap", "submitter", "mta@"+domain)
	mta.tells("URLFETCH "+forBob+" "+forServer, forBob+" NIL "+forServer+" {11}\r\nOnly this\r\n")
	ann.tells("RESETKEY INBOX", "OK [URLMECH INTERNAL]")
	bob.tells("URLFETCH "+forBob, forBob+" NIL\r\n")
}
