package mail

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestIMAPAsClientsMeetIt goes over what programs in use send, and what they took amiss or did not
// show.
func TestIMAPAsClientsMeetIt(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	phone, desk := n.RawIMAP("ann"), n.RawIMAP("ann")
	defer phone.Close()
	defer desk.Close()

	phone.Append("INBOX", "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\n\na\x00b\n")
	phone.Append("INBOX", "Subject: _draft\nContent-Type: multipart/alternative\n\n"+
		"--b1\nContent-Type: text/plain\n\nPlain here\n--b1--\n")
	phone.Append("INBOX", "Subject: zebra\nContent-Type: multipart/mixed; boundary=x\n\nOnly text\n")

	// One of two sessions has them as new mail, and a third that comes later has none.
	phone.Tells("SEARCH RECENT", "* SEARCH 1 2 3\r\n")
	desk.Tells("NOOP", "* 3 EXISTS", "* 0 RECENT")
	later := n.RawIMAP("ann")
	defer later.Close()
	later.Tells("SEARCH RECENT", "* SEARCH\r\n")

	phone.Tells("notify set status (selected (messagenew messageexpunge))", "OK NOTIFY")
	phone.Tells("notify none", "OK NOTIFY")
	phone.Tells(`getmetadata inbox (depth 1) "/shared/comment"`, "OK GETMETADATA")
	phone.Tells(`list "" inbox return (metadata (depth 1) "/shared/comment")`, "OK LIST")
	phone.Tells("FETCH 1 (MODSEQ)", "* OK [HIGHESTMODSEQ ")
	phone.Tells("SEARCH SUBJECT \"Gr\xfc\xdfe\"", "* SEARCH 1\r\n")
	phone.Tells("SEARCH CHARSET ISO-8859-1 SUBJECT {5+}\r\nGr\xfc\xdfe", "* SEARCH 1\r\n")
	phone.Tells("SEARCH 500", "* SEARCH\r\n", "OK SEARCH")
	phone.Tells("FETCH 1 BODY.PEEK[TEXT]", "{5}\r\na\x80b\r\n")
	phone.Tells("FETCH 1 BINARY.PEEK[1]", "~{5}\r\na\x00b\r\n")
	phone.Tells("FETCH 2 (BODY.PEEK[1] PREVIEW)", "Plain here PREVIEW \"Plain here\"")
	phone.Tells("FETCH 3 (BODY.PEEK[1] PREVIEW)", "Only text\r\n PREVIEW \"Only text\"")
	phone.Tells("SORT (SUBJECT) UTF-8 ALL", "* SORT 1 3 2\r\n")
	phone.Tells("UID SORT RETURN (UPDATE ALL) (SUBJECT) UTF-8 UNFLAGGED", " UID ALL 1,3,2\r\n")
	sorted := fmt.Sprintf("* ESEARCH (TAG \"t%d\") UID ", phone.Tag)
	desk.Tells("UID STORE 3 +FLAGS.SILENT (\\Flagged)", "OK")
	phone.Tells("NOOP", sorted+"REMOVEFROM (2 3)\r\n")
	desk.Tells("UID STORE 3 -FLAGS.SILENT (\\Flagged)", "OK")
	phone.Tells("NOOP", sorted+"ADDTO (2 3)\r\n")
	phone.Tells("SELECT R&D", "* OK [CLOSED] ", "NO [CANNOT]") // like every SELECT that fails
	phone.Tells("SELECT INBOX", "OK [READ-WRITE]")
	phone.Tells("CREATE Work/2026", "OK")
	phone.Tells("SUBSCRIBE Work/2026", "OK")
	phone.Tells(`LIST (SUBSCRIBED RECURSIVEMATCH) "" Work%`, `Work ("CHILDINFO" ("SUBSCRIBED"))`)
	phone.Tells("RENAME Archive Work/Old", "OK")
	phone.Tells(`LIST (SPECIAL-USE RECURSIVEMATCH) "" Work%`, `Work ("CHILDINFO" ("SPECIAL-USE"))`)
	phone.Tells("SELECT Sent", "* OK [CLOSED] ")
}

// TestIMAPURLs: somebody gives others a part of a message by URL, and takes it back; a submission
// server reads what is for it.
func TestIMAPURLs(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob", "mta")
	ann, bob, mta := n.RawIMAP("ann"), n.RawIMAP("bob"), n.RawIMAP("mta")
	for _, r := range []*harness.RawIMAP{ann, bob, mta} {
		defer r.Close()
	}
	n.Wait("URLAUTH", func() bool { return bytes.Contains(ann.Command("CAPABILITY"), []byte(" URLAUTH")) })
	ann.Append("INBOX", "Subject: x\n\nOnly this\n")
	authorise := func(access string) string {
		t.Helper()
		reply := string(ann.Command(`GENURLAUTH "imap://ann%%40%s@mail.example/INBOX/;uid=1`+
			`/;section=text;urlauth=%s" INTERNAL`, domain, access))
		url, ok := strings.CutPrefix(reply, "* GENURLAUTH ")
		if !ok {
			t.Fatal(reply)
		}
		url, _, _ = strings.Cut(url, "\r\n")
		return url
	}
	forBob, forServer := authorise("user+bob%40"+domain), authorise("submit+ann%40"+domain)
	bob.Tells("URLFETCH "+forBob+" "+forServer, forBob+" {11}\r\nOnly this\r\n "+forServer+" NIL\r\n")
	n.Command("", "imap", "submitter", "mta@"+domain)
	mta.Tells("URLFETCH "+forBob+" "+forServer, forBob+" NIL "+forServer+" {11}\r\nOnly this\r\n")
	ann.Tells("RESETKEY INBOX", "OK [URLMECH INTERNAL]")
	bob.Tells("URLFETCH "+forBob, forBob+" NIL\r\n")
}
