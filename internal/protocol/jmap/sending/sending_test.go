package sending_test

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/mail"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/protocol/jmap/mailtest"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func commands(f *mailtest.Fixture) jmaptest.Commands {
	all, ctx := f.Commands(), f.T.Context()
	all["restore"] = func(*jmaptest.Client, string) { f.Must(storagetest.ErrorOf(f.StandAlone(ctx))) }
	// queue DOMAIN OUTCOME REPLY ends an attempt, which must wake the user's push connections.
	all["queue"] = func(c *jmaptest.Client, text string) {
		words := strings.SplitN(text, " ", 3)
		token, leased := f.Lease("n", words[0], 1)
		outcome := map[string]storage.QueueOutcome{"sent": storage.OutcomeSent,
			"deferred": storage.OutcomeDeferred, "failed": storage.OutcomeFailed}[words[1]]
		watch := f.Watch(c.Account.ID, 0)
		defer watch.Close()
		f.Must(storagetest.ErrorOf(f.RecordQueue(ctx, nil, "n", []storage.QueueResult{
			{Recipient: leased[0].ID, Token: token, Outcome: outcome, Remote: "mx", Reply: words[2]}})))
		if len(watch.C) == 0 {
			f.T.Error("no push for", text)
		}
	}
	return all
}

func TestTranscripts(t *testing.T) {
	jmaptest.Transcripts(t, func(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
		f := mailtest.New(t)
		return f.Fixture, commands(f)
	})
}

const (
	toBob   = `{"email": "bob@example.org"}`
	created = `{"created": {"a": {"id": "{{a}}"}}}`
	later   = `"HOLDFOR": "60"`
)

// send submits a new message of Ann's as the creation "a".
func send(f *mailtest.Fixture, body, parameters, to string) jmaptest.Reply {
	f.AddDraft(f.Ann, "m", "From: ann@example.org\r\n\r\n"+body)
	delete(f.Vars, "a")
	return f.Ann.Call(fmt.Sprintf(`EmailSubmission/set {"accountId": "{{ann}}", "create": {"a": {"identityId": %q,
		"emailId": "{{m}}", "envelope": {"mailFrom": {"email": "ann@example.org", "parameters": {%s}}, "rcptTo": [%s]}}}}`,
		mail.Identity{Address: "ann@example.org"}.ID(), parameters, to))
}

// 8621 1.3.2, 7.5
func TestLimits(t *testing.T) {
	f := mailtest.New(t)
	f.Ann.Session().Want(`{"accounts": {"{{ann}}": {"accountCapabilities": {"urn:ietf:params:jmap:submission":
		{"maxDelayedSend": 31622400, "submissionExtensions": {"SIZE": ["5000"], "FUTURERELEASE": ["31622400", "*"]}}}}}}`)
	send(f, strings.Repeat("a\r\n", mailtest.MaxSize), "", toBob).
		Want(`{"notCreated": {"a": {"type": "tooLarge", "maxSize": 5000}}}`)
	send(f, "", "", strings.Repeat(toBob+",", mail.MaxRecipients)+toBob).
		Want(`{"notCreated": {"a": {"type": "tooManyRecipients", "maxRecipients": 500}}}`)
	send(f, "held", later, toBob).Want(created)
	for i := range 10 {
		send(f, fmt.Sprint(i), "", `{"email": "x@example.net"}`).Want(created)
	}
	send(f, "one too many", "", toBob).Want(`{"notCreated": {"a": {"type": "forbiddenToSend"}}}`)
	f.Play("as bob\nwait 1m\ninbox\nwait 1h\ninbox held", f.Commands())
}

// 8621 7: parameters reach the queue, and a bounce that comes by mail changes the status.
func TestDeliveryStatusNotifications(t *testing.T) {
	f := mailtest.New(t)
	to := `{"email": "X@Example.net", "parameters": {"NOTIFY": "SUCCESS", "ORCPT": "rfc822;x+y@example.net"}}`
	send(f, "hi", `"RET": "HDRS", "ENVID": "a=b", "REQUIRETLS": null`, to).Want(created)
	if f.Count(`SELECT count(*) FROM queue_message, queue_recipient
		WHERE envelope_id = 'a+3Db' AND original = 'rfc822;x+2By@example.net'`) != 1 {
		t.Error("the queue lacks the parameters")
	}
	sent := f.Body(f.Count("SELECT message_id FROM queue_message"))
	f.Play("queue example.net sent 250 Ok", commands(f))
	bounce := strings.ReplaceAll("Content-Type: multipart/report; report-type=delivery-status; boundary=b||--b||no|--b|"+
		"Content-Type: message/delivery-status||Reporting-MTA: dns; mx||Final-Recipient: rfc822; x@example.net|"+
		"Action: failed|Status: 5.1.1||--b|Content-Type: message/rfc822||", "|", "\r\n") + string(sent) + "\r\n--b--\r\n"
	f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), storage.Delivery{Content: f.Content([]byte(bounce)),
		Recipients: []int64{f.Ann.Account.ID}, Trail: &storage.Trail{}})))
	f.Ann.Call(`EmailSubmission/get {"accountId": "{{ann}}"}`).
		Want(`{"list": [{"deliveryStatus": {"X@Example.net": {"delivered": "no"}}, "dsnBlobIds": ["{{dsn}}"]}]}`)
	f.Play("download {{dsn}}-1 no", f.Commands())
	first := f.Vars["a"]
	send(f, "hi", `"RET": "HDRS", "ENVID": "a=b", "REQUIRETLS": null`, to).
		Want(`{"created": {"a": {"id": "!` + first + `"}}}`)
}

// TestRacesAreDecidedInApply plays a deposed leader and a second client, who have read an old state.
func TestRacesAreDecidedInApply(t *testing.T) {
	f, ctx := mailtest.New(t), t.Context()
	delivery := []storage.Delivery{{Content: f.Content([]byte("\r\nagain")), Recipients: []int64{f.Bob.Account.ID}}}
	for name, end := range map[string]func(trace string){
		"released": func(string) { f.Play("wait 1m\nas bob\ninbox released", f.Commands()) },
		"canceled": func(trace string) { f.Must(f.Submissions.Cancel(ctx, f.Ann.Account.ID, trace)) },
		"stopped":  func(string) { f.Must(storagetest.ErrorOf(f.Submissions.Stop(ctx, f.Ann.Account.ID, "locked"))) },
	} {
		send(f, name, later, toBob).Want(created)
		trace := f.Vars["a"][1:]
		end(trace)
		if err := f.Submissions.Release(ctx, trace, "", delivery); storage.KindOf(err) != storage.KindExists {
			t.Errorf("releasing a %s message: %v", name, err)
		}
	}
	r := submissions.Record{Trace: "t", Submitter: f.Ann.Account.ID, Status: submissions.Final}
	if _, err := f.Submissions.Create(ctx, r, submissions.Guard{IfInState: "0"}, delivery); err != submissions.ErrStateMismatch {
		t.Errorf("creating in an old state: %v", err)
	}
	f.Play("wait 1m\ninbox locked\nas bob\ninbox", f.Commands())
	if f.Replayed(3).Sum != f.Sound().Sum {
		t.Error("a replay gives another state")
	}
}

func TestErasure(t *testing.T) {
	f := mailtest.New(t)
	send(f, "now", "", toBob).Want(created)
	send(f, "later", later, `{"email": "x@example.net"}`).Want(created)
	f.Play("upload u file", f.Commands())
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), "bob@example.org", "", false)))
	f.Ann.Call(`EmailSubmission/get {"accountId": "{{ann}}"}`).Want(`{"list": [{"id": "{{a}}"}]}`)
	if data, err := f.Engine().AccountData(t.Context(), f.Ann.Account.ID); len(data.Files) != 4 {
		t.Errorf("the export has %v, %v; want two drafts, the upload and the held message", data.Files, err)
	}
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), "ann@example.org", "", false)))
	if n := f.Count("SELECT sum(refs) + (SELECT count(*) FROM sent_record) FROM message"); n != 0 {
		t.Errorf("%d contents or records are left", n)
	}
}

// TestMalformedRecipientsAreRefused checks that a generated envelope neither drops nor guesses one.
func TestMalformedRecipientsAreRefused(t *testing.T) {
	const refused = `{"notCreated": {"a": {"type": "invalidRecipients"}}}`
	const accepted = `{"notCreated": null}`
	f := mailtest.New(t)
	for to, want := range map[string]string{
		"x@example.net y@example.net":                    refused,
		"x@example.net (unclosed, y@example.net":         refused,
		"john smith@example.net":                         refused,
		"undisclosed-recipients:;":                       accepted,
		"":                                               accepted,
		"Team: x@example.net, y@example.net;":            accepted,
		`"Lee, X" <x@example.net>, "y z"@example.net`:    accepted,
		"=?koi8-r?B?6dfBzg==?= <x@example.net> (Ivan), ": accepted,
	} {
		f.AddDraft(f.Ann, "m", "From: ann@example.org\r\nTo: "+to+"\r\nBcc: bob@example.org\r\n\r\nhi")
		f.Ann.Call(fmt.Sprintf(`EmailSubmission/set {"accountId": "{{ann}}", "create":
			{"a": {"identityId": %q, "emailId": "{{m}}"}}}`, mail.Identity{Address: "ann@example.org"}.ID())).Want(want)
	}
}
