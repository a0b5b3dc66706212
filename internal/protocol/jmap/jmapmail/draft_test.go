package jmapmail_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/mail"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap/mailtest"
	"trivet/storage/storagetest"
)

const (
	offer = `"mailboxIds":{"{{drafts}}":true},"messageId":["offer@x"],"sentAt":"2026-12-01T09:30:00Z"`
	own   = `"accountId":"{{ann}}"`
)

// editor is a client that has the draft {{old}} open.
type editor struct{ *mailtest.Fixture }

func newEditor(t *testing.T) editor {
	e := editor{mailtest.New(t)}
	e.AddDraft(e.Ann, "old", "Content-Type: application/pdf\r\n\r\nfile")
	return e
}

func creating(properties string) string { return `"create":{"d":{` + offer + properties + `}}` }

const destroying = `"destroy":["{{old}}"]`

// save sends calls of Email/set, after which there must be one draft, and a new one.
func (e editor) save(calls ...string) {
	e.T.Helper()
	for i, arguments := range calls {
		calls[i] = "Email/set {" + own + "," + arguments + "}"
	}
	e.Ann.Calls(calls...).Want("[" + strings.Repeat(`,["Email/set",{"notCreated":null,"notDestroyed":null},"*"]`, len(calls))[1:] + "]")
	all := e.Ann.Call(`Email/query {` + own + `}`).Want(`{"ids":["!{{old}}"]}`)
	delete(e.Vars, "old")
	all.Want(`{"ids":["{{old}}"]}`)
}

func TestSavingUnchangedDraft(t *testing.T) {
	e := newEditor(t)
	for range 3 {
		e.save(creating("") + "," + destroying)
	}
	e.save(creating(""), destroying)
}

func TestSavingDraftWithAttachment(t *testing.T) {
	version := func(n int) string {
		return creating(fmt.Sprintf(`,"subject":"%d","attachments":[{"blobId":"{{oldBlob}}-1"}]`, n))
	}
	newEditor(t).save(destroying, version(0))

	e := newEditor(t)
	for n := range 3 {
		e.save(version(n) + "," + destroying)
		e.Play("wait 20h\ndownload {{oldBlob}}-1 file", e.Commands())
	}
	e.Play("share lr", e.Commands())
	e.Bob.Do(http.StatusNotFound, "GET", "/jmap/download/{{ann}}/{{oldBlob}}-1/x", "")
	e.Play("wait 5h", e.Commands())
	e.Ann.Do(http.StatusNotFound, "GET", "/jmap/download/{{ann}}/{{oldBlob}}-1/x", "")
}

func TestSavingDraftAtTheQuota(t *testing.T) {
	e := newEditor(t)
	e.save(creating("") + "," + destroying)
	e.Exec("UPDATE account SET quota_bytes = used_bytes + 100")
	e.save(creating("") + "," + destroying)
	e.save(creating(`,"subject":"fits"`) + "," + destroying)
	e.refuses(`,"subject":"`+strings.Repeat("long ", 100)+`"`, "overQuota")
}

// refuses checks that a failed creation keeps the old draft, in its own call and in a later one.
func (e editor) refuses(properties, reason string) {
	e.T.Helper()
	e.Play(`> Email/set {`+own+","+creating(properties)+","+destroying+`}
> Email/set {`+own+","+destroying+`}
> Email/query {`+own+`}
< Email/set {"notCreated":{"d":{"type":"`+reason+`"}},"notDestroyed":{"{{old}}":{"type":"forbidden"}}}
< Email/set {"destroyed":null}
< Email/query {"ids":["{{old}}"]}`, nil)
}

func TestFailedSaveKeepsDraft(t *testing.T) {
	e := newEditor(t)
	e.refuses(`,"attachments":[{"blobId":"Ugone"}]`, "blobNotFound")
	e.refuses(`,"to":[{"email":"Bob <bob"}]`, "invalidProperties")
}

func TestSavingDraftByDestroyingFirst(t *testing.T) {
	e := newEditor(t)
	save := func(properties, want string) {
		reply := e.Ann.Calls("Email/set {"+own+","+destroying+"}",
			"Blob/upload {"+own+`,"create":{"b":{"data":[{"data:asText":"file"}]}}}`,
			"Email/set {"+own+","+creating(properties)+"}")
		reply.Want(`[["Email/set",{"destroyed":` + want + `},"*"],"*","*"]`)
	}
	save(`,"attachments":[{"blobId":"Ugone"}]`, "null")
	save(`,"to":[{"email":"Bob <bob"}]`, "null")
	save(`,"attachments":[{"blobId":"#b"}]`, `["{{old}}"]`)
}

// TestKeywordsKeepTheirCase takes spellings from another message, the webmail's labels and the client.
func TestKeywordsKeepTheirCase(t *testing.T) {
	e := newEditor(t)
	inbox := e.Inbox(e.Ann.Account)
	longest := strings.Repeat("x", 255)
	e.Must(storagetest.ErrorOf(e.Append(t.Context(), inbox.ID, e.Content([]byte("\r\n")), 0, []string{"B&APw-ro"}, e.Clock.Now())))
	e.Must(e.SetPreference(t.Context(), e.Ann.Account.ID, mail.LabelsPreference, "Caf&AOk-"))
	labels := fmt.Sprintf(`{"mailboxIds":{%q:true},"keywords":{"b&apw-ro":true,"caf&aok-":true,"K&APY-ln":true,%q:true}}`,
		objectid.Mailbox(inbox.ID), longest)
	e.Ann.Call(`Email/set {` + own + `,"create":{"n":` + labels + `},"update":{"{{old}}":` + labels + `}}`).
		Want(`{"notCreated":null,"notUpdated":null}`)
	if n := e.Count("SELECT count(*) FROM mailbox_message WHERE keywords = 'B&APw-ro Caf&AOk- K&APY-ln " + longest + "'"); n != 2 {
		t.Errorf("%d messages have the right keywords: %v", n, e.AllItems(inbox, 0))
	}
}
