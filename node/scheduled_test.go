package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	accountpart "trivet/internal/feature/account/part"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/await"
	"trivet/node/access"
	"trivet/node/control"
	"trivet/storage"
)

// author is a user of the webmail, JMAP and the mail API.
type author struct {
	*jmaptest.Client
	t       *testing.T
	browser *visitor
	user    *mail.User
}

func newAuthor(t *testing.T, v *visitor, address string) *author {
	a := &author{Client: jmaptest.NewClient(t, v.url, address, "correct horse"), t: t, browser: v}
	account, err := v.node.Store.AccountByAddress(t.Context(), address)
	a.must(err)
	a.user = v.node.mail.For(account)
	a.Session().Want(`{"primaryAccounts": {"urn:ietf:params:jmap:submission": "{{me}}"}}`)
	return a
}

func (a *author) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *author) draft(subject string) mail.Ref {
	ctx := a.t.Context()
	store := a.browser.node.Store
	drafts, err := a.user.DraftsMailbox(ctx)
	a.must(err)
	box, err := store.MailboxByID(ctx, drafts)
	a.must(err)
	content, err := store.Prepare(ctx, strings.NewReader(
		"From: ann@example.org\r\nTo: other@example.org\r\nSubject: "+subject+"\r\n\r\nHello\r\n"))
	a.must(err)
	defer content.Close()

	_, err = store.AppendAll(ctx, drafts, []storage.NewMessage{{Content: content, Date: time.Now()}}, 0, 0)
	a.must(err)
	return mail.Ref{Mailbox: drafts, UID: box.UIDNext}
}

// schedule schedules a message in each way, a step apart.
func (a *author) schedule(step time.Duration) {
	ctx := a.t.Context()
	from := a.user.Account.Address
	_, err := a.user.Submit(ctx, mail.Submission{Draft: a.draft("by webmail"), Due: time.Now().Add(step)})
	a.must(err)
	content, err := a.user.Open(ctx, a.draft("by jmap"))
	a.must(err)
	defer content.Close()

	hold := map[string]*string{"HOLDFOR": new(fmt.Sprint(int(2 * step.Seconds())))}
	_, err = a.user.Send(ctx, content, mail.Sending{Identity: from, Envelope: mail.Envelope{
		From: mail.EnvelopeAddress{Address: from, Parameters: hold},
		To:   []mail.EnvelopeAddress{{Address: "other@example.org"}}}})

	a.must(err)
	_, err = a.browser.node.dbmail.Service.Post(ctx, a.user.Account.ID, "",
		sqlmail.Message{Recipient: "O <other@example.org>", Subject: "by api", SendAt: time.Now().Add(3 * step)})
	a.must(err)
}

func (a *author) page(r *http.Response, err error) string {
	a.must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	a.must(err)
	return string(text)
}

// listed checks that the API, the webmail and JMAP list the same n messages, and returns them.
func (a *author) listed(n int) []later.Message {
	a.t.Helper()
	var list struct{ Messages []later.Message }
	a.must(json.Unmarshal([]byte(a.Do(http.StatusOK, "GET", "/api/v1/mail/scheduled", "").Body), &list))

	page := a.page(a.browser.client.Get(a.browser.url + "/mail/scheduled"))
	if shown := strings.Count(page, `/cancel"`); len(list.Messages) != n || shown != n {
		a.t.Fatalf("want %d messages; the webmail has %d, the API %v", n, shown, list.Messages)
	}

	var ids []string
	for _, m := range list.Messages {
		if m.Subject != "by "+string(m.Via) || m.Sender != "ann@example.org" ||
			!slices.Equal(m.Recipients, []string{"other@example.org"}) || !strings.Contains(page, m.Subject) {
			a.t.Errorf("wrong or missing from the page: %+v", m)
		}
		ids = append(ids, `"S`+m.ID+`"`)
		a.Call(`EmailSubmission/get {"accountId": "{{me}}", "ids": ["S` + m.ID + `"]}`).
			Want(`{"list": [{"undoStatus": "pending", "envelope": {"rcptTo": [{"email": "other@example.org"}]}}]}`)
	}

	a.Call(`EmailSubmission/query {"accountId": "{{me}}", "filter": {"undoStatus": "pending"},
		"sort": [{"property": "sendAt"}]}`).Want(`{"ids": [` + strings.Join(ids, ",") + `]}`)
	return list.Messages
}

var cancelWays = map[string]func(a *author, id string) (canceled bool){
	"webmail": func(a *author, id string) bool {
		page := a.page(a.browser.client.PostForm(a.browser.url+"/mail/scheduled/"+id+"/cancel", url.Values{"sure": {"1"}}))
		return strings.Contains(page, "The message will not be sent.")
	},
	"JMAP": func(a *author, id string) bool {
		reply := a.Call(`EmailSubmission/set {"accountId": "{{me}}", "update": {"S` + id + `": {"undoStatus": "canceled"}}}`)
		return strings.Contains(reply.Body, `"updated":{`)
	},
	"the API": func(a *author, id string) bool {
		r := a.Open("DELETE", "/api/v1/mail/"+id, "")
		defer r.Body.Close()
		return r.StatusCode == http.StatusNoContent
	},
}

func TestEachWayListsAndCancelsAllScheduledMail(t *testing.T) {
	t.Parallel()
	v, _, _, w := newVisitors(t)

	ann := newAuthor(t, v, "ann@example.org")
	other := newAuthor(t, w, "other@example.org")
	for way, cancel := range cancelWays {
		ann.schedule(time.Hour)
		other.listed(0)
		for i, m := range ann.listed(3) {
			if cancel(other, m.ID) || !cancel(ann, m.ID) {
				t.Errorf("exactly its author should cancel %q through %s", m.Subject, way)
			}
			ann.listed(2 - i)
		}
	}

	ann.schedule(time.Second / 2)
	await.True(t, "nothing waits, and only the last three messages have arrived", func() bool {
		waiting, err := later.New(v.node.Store).Waiting(t.Context(), ann.user.Account.ID)
		ann.must(err)
		inbox, err := v.node.Store.Mailbox(t.Context(), other.user.Account.ID, storage.Inbox)
		ann.must(err)
		return len(waiting) == 0 && inbox.UIDNext == 4
	})
}

func TestPasswordForSendingReachesOnlyRequests(t *testing.T) {
	t.Parallel()
	v, _, _, _ := newVisitors(t)
	ann := newAuthor(t, v, "ann@example.org")
	login := func(name, scope string) *jmaptest.Client {
		verifier, err := auth.NewVerifier(name + " password")
		ann.must(err)
		ann.must(v.node.Store.AddAppPassword(t.Context(), "ann@example.org", name, scope, verifier))
		return jmaptest.NewClient(t, v.url, "ann@example.org", name+" password")
	}

	printer := login("printer", "smtp")
	laptop := login("laptop", "")
	ann.schedule(time.Hour)
	printer.Do(http.StatusOK, "GET", "/api/v1/mail/scheduled", "").Want(`{"messages": [{"via": "api"}]}`)

	for _, m := range ann.listed(3) {
		path := "/api/v1/mail/" + m.ID
		if m.Via == later.API {
			printer.Do(http.StatusNoContent, "DELETE", path, "")
			continue
		}
		printer.Do(http.StatusNotFound, "DELETE", path, "")
		laptop.Do(http.StatusNoContent, "DELETE", path, "")
	}
}

func TestJMAPStateFollowsScheduledMail(t *testing.T) {
	t.Parallel()
	v, _, _, _ := newVisitors(t)
	ann := newAuthor(t, v, "ann@example.org")

	changes := func(since string) string {
		return `EmailSubmission/changes {"accountId": "{{me}}", "sinceState": "` + since + `"}`
	}

	ann.schedule(time.Hour)
	ann.Call(changes("0")).Want(`{"created": ["{{hold}}", "{{draft}}", "*"], "newState": "{{all}}"}`)
	ann.Call(changes("{{all}}")).Want(`{"created": [], "newState": "{{all}}"}`)
	ann.Call(`EmailSubmission/set {"accountId": "{{me}}", "ifInState": "{{all}}", "destroy": ["{{draft}}"]}`).
		Want(`{"notDestroyed": {"{{draft}}": {"type": "forbidden"}}}`)
	ann.Do(http.StatusNoContent, "DELETE", "/api/v1/mail/"+ann.listed(3)[0].ID, "")
	ann.Calls(changes("{{all}}")).Want(`[["error", {"type": "cannotCalculateChanges"}, "*"]]`)
}

func TestLockStopsAllScheduledMail(t *testing.T) {
	t.Parallel()
	v, _, _, _ := newVisitors(t)
	ann, n, ctx := newAuthor(t, v, "ann@example.org"), v.node, t.Context()
	account := ann.user.Account
	ann.schedule(time.Hour)
	request := ann.listed(3)[2]
	_, err := n.Store.CreateDatabase(ctx, "notes", account.Address, 0)
	ann.must(err)
	ann.must(n.dbmail.Service.Connect(ctx, account, "notes", sqlmail.Send, []string{account.Address}))
	db, err := n.Store.OpenSQL(ctx, storage.SQLUser{Operator: true}, "notes", storage.ConsistencyLocal)
	ann.must(err)
	defer db.Close()
	_, err = db.Transaction(ctx, []storage.SQLStatement{{
		SQL: "INSERT INTO mail_outbox (recipient, subject, text, send_at) VALUES ('other@example.org', 'row', '', '2999-01-01')"}})
	ann.must(err)

	var locked access.Locked
	ann.must(control.NewClient(n.Dir).Ask(ctx, "account.lock", control.Named{Name: account.Address}, &locked))
	waiting, err := later.New(n.Store).Waiting(ctx, account.ID)
	ann.must(err)
	receipt, err := n.dbmail.Service.Receipt(ctx, account.ID, request.ID)
	ann.must(err)
	ann.must(n.Store.SetDisabled(ctx, account.Address, false))
	ann.must(n.dbmail.Service.Connect(ctx, account, "notes", sqlmail.Send, []string{account.Address}))
	status, err := n.dbmail.Service.Status(ctx, account, "notes")
	ann.must(err)
	if locked.Scheduled != 3 || len(waiting) != 0 || receipt.State != "failed" || status.Held != 1 {
		t.Errorf("%d stopped, %d waiting, %d rows held, request %+v", locked.Scheduled, len(waiting), status.Held, receipt)
	}

	await.True(t, "the inbox has notices of the webmail's message and of JMAP's", func() bool {
		inbox, err := n.Store.Mailbox(ctx, account.ID, storage.Inbox)
		ann.must(err)
		return inbox.Messages == 2
	})
}

func TestOffboardCountsScheduledMail(t *testing.T) {
	t.Parallel()
	v, _, _, _ := newVisitors(t)
	ann := newAuthor(t, v, "ann@example.org")
	ann.schedule(time.Hour)

	var result accountpart.Offboarded
	in := accountpart.OffboardRequest{Address: "ann@example.org", Successor: "other@example.org"}
	ann.must(control.NewClient(v.node.Dir).Ask(t.Context(), accountpart.Offboard.Name, in, &result))
	if result.Scheduled != 3 {
		t.Errorf("%d messages were stopped, want 3", result.Scheduled)
	}
}
