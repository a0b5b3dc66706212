package jmapmail_test

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap/mailtest"
)

// TestManyMailboxes counts commands, after each of which a node reads all mailboxes again.
func TestManyMailboxes(t *testing.T) {
	f := mailtest.New(t)
	each := func(format string) string {
		var items []string
		for i := range 300 {
			items = append(items, fmt.Sprintf(format, i))
		}
		return strings.Join(items, ",")
	}
	before := len(f.Log.Entries)
	f.Play(`> Mailbox/set {`+own+`,"create":{`+each(`"p%d":{"name":"%[1]d"},"c%[1]d":{"name":"c","parentId":"#p%[1]d"}`)+`,"twin":{"name":"99"}}}
> Mailbox/set {`+own+`,"update":{`+each(`"#p%d":{"name":"new %[1]d"}`)+`}}
> Mailbox/query {`+own+`,"filter":{"name":"new"},"calculateTotal":true}
> Mailbox/set {`+own+`,"destroy":[`+each(`"#p%d","#c%[1]d"`)+`]}
< Mailbox/set {"notCreated":{"twin":{"properties":["name"]},"*":"-"}}
< Mailbox/set {"notUpdated":null}
< Mailbox/query {"total":300}
< Mailbox/set {"notDestroyed":null}`, nil)
	if n := len(f.Log.Entries) - before; n > 12 {
		t.Errorf("%d commands", n)
	}
}

// TestRefusedMailboxSparesOthers creates a name that is taken by a mailbox which Bob cannot see.
func TestRefusedMailboxSparesOthers(t *testing.T) {
	e := newEditor(t)
	e.Play(`> Mailbox/set {`+own+`,"create":{"b":{"name":"b","parentId":"{{drafts}}"}}}
< Mailbox/set {"notCreated":null}
share lrk
as bob
> Mailbox/set {`+own+`,"create":{"a":{"name":"a","parentId":"{{drafts}}"},
  "b":{"name":"b","parentId":"{{drafts}}"},"c":{"name":"c","parentId":"{{drafts}}"}}}
< Mailbox/set {"created":{"a":"*","c":"*"},"notCreated":{"b":"*"}}`, e.Commands())
}

// TestReferenceToLargeResponse refers to a small and to a large part of a response that is not kept.
func TestReferenceToLargeResponse(t *testing.T) {
	f := mailtest.New(t)
	f.AddDraft(f.Ann, "m", "\r\n"+strings.Repeat(strings.Repeat("\x01", 98)+"\r\n", 8000))
	f.Play(`> Email/get {`+own+`,"fetchAllBodyValues":true}
> Thread/get {`+own+`,"#ids":{"resultOf":"0","name":"Email/get","path":"/list/*/threadId"}}
> Email/get {`+own+`,"fetchAllBodyValues":true}
> Core/echo {"#all":{"resultOf":"2","name":"Email/get","path":"/list"}}
< Email/get {"list":[{"bodyValues":{"1":{"value":"*"}}}]}
< Thread/get {"list":[{"emailIds":["{{m}}"]}]}
< Email/get {"list":["*"]}
< error {"type":"requestTooLarge"}`, nil)
}
