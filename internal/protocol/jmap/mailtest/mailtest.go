// Package mailtest has a JMAP server with all modules for mail and a real submission service, for
// the tests of blobs, sending and settings.
package mailtest

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/objectid"
	"trivet/internal/mail/submit"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/jmapmail"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/protocol/jmap/sending"
	"trivet/internal/protocol/jmap/settings"
	"trivet/storage"
)

// MaxSize is the size of the largest message that can be sent.
const MaxSize = 5000

func maxSize() int64 { return MaxSize }

// Fixture is such a server. Its state is verified when the test ends.
type Fixture struct {
	*jmaptest.Fixture
	Mail *mail.Service
}

// New returns a fixture in which an account may send ten messages an hour.
func New(t *testing.T) *Fixture {
	f := &Fixture{Fixture: jmaptest.New(t)}
	sender := submit.New(submit.Config{Hostname: "mx.example.org",
		Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store, Logger: f.Logger,
		Clock: f.Clock.Now, Limits: submit.Limits{MessageBytes: MaxSize, Hourly: storage.SubmissionLimit{Messages: 10}}})
	f.Mail = mail.New(mail.Config{Store: f.Store, Index: f.MailIndex, Submissions: f.Submissions, Sender: sender,
		DirectoryVersion: f.Revocations.Rights, Logger: f.Logger, Now: f.Clock.Now})
	files := blobs.New(f.Uploads, f.Mail)
	f.Server.Add((&jmapmail.Service{Mail: f.Mail, Store: f.Store, Blobs: files, MaxSize: maxSize,
		Now: f.Clock.Now}).Module())
	f.Server.Add((&sending.Service{Mail: f.Mail, Store: f.Submissions, Later: later.New(f.Store),
		MaxSize: maxSize, Now: f.Clock.Now}).Module())
	f.Server.Add(settings.Modules(f.Store, f.Mail, files)...)
	f.Server.Add(files.Modules()...)
	t.Cleanup(func() { f.Sound() })
	return f
}

// Commands returns these lines for transcripts. In a text, "|" stands for a line break.
//
//	message NAME TEXT   stores a message in Drafts: {{NAME}} and {{NAMEBlob}} in {{drafts}}
//	upload NAME TEXT    uploads the blob {{NAME}}
//	download ID TEXT    checks the content of a blob
//	inbox TEXT|!TEXT    checks what the oldest message of the inbox has and lacks, and deletes it
//	inbox               checks that the inbox is empty
//	wait DURATION       advances the clock, and does the leader's work
//	delegate yes|no     says whether Bob may send for Ann
//	share RIGHTS        sets Bob's rights to Ann's Drafts
func (f *Fixture) Commands() jmaptest.Commands {
	ctx := f.T.Context()
	return jmaptest.Commands{
		"message": withText(f.AddDraft),
		"upload": withText(func(c *jmaptest.Client, name, text string) {
			c.Do(http.StatusCreated, "POST", "/jmap/upload/"+ownID(c), text).Want(`{"blobId": "{{` + name + `}}"}`)
		}),
		"download": withText(func(c *jmaptest.Client, id, want string) {
			if got := c.Do(http.StatusOK, "GET", "/jmap/download/"+ownID(c)+"/"+id+"/x", "").Body; got != want {
				f.T.Errorf("blob %s is %q, want %q", id, got, want)
			}
		}),
		"inbox": f.takeFromInbox,
		"wait": func(_ *jmaptest.Client, text string) {
			d, err := time.ParseDuration(text)
			f.Must(err)
			f.Clock.Advance(d)
			f.Must(f.Housekeep(ctx))
			f.Must(f.Mail.ProcessDue(ctx))
		},
		"delegate": func(_ *jmaptest.Client, text string) {
			f.Must(f.SetMailDelegate(ctx, f.Ann.Account.ID, f.Bob.Account.ID, text == "yes"))
		},
		"share": func(_ *jmaptest.Client, rights string) {
			f.Must(f.SetRights(ctx, f.drafts(f.Ann).ID, f.Bob.Account.Address, 0, storage.Rights(rights)))
		},
	}
}

func ownID(c *jmaptest.Client) string { return "{{" + strings.Split(c.Account.Address, "@")[0] + "}}" }

func withText(do func(c *jmaptest.Client, word, text string)) func(*jmaptest.Client, string) {
	return func(c *jmaptest.Client, line string) {
		word, text, _ := strings.Cut(line, " ")
		do(c, word, strings.NewReplacer("|", "\r\n", "\n", "").Replace(text))
	}
}

func (f *Fixture) drafts(c *jmaptest.Client) storage.Mailbox {
	id, err := f.Mail.For(c.Account).DraftsMailbox(f.T.Context())
	f.Must(err)
	drafts, err := f.MailboxByID(f.T.Context(), id)
	f.Must(err)
	return drafts
}

// AddDraft implements the command "message".
func (f *Fixture) AddDraft(c *jmaptest.Client, name, text string) {
	drafts := f.drafts(c)
	f.MustAppend(drafts, []byte(text), 0)
	items := f.AllItems(drafts, 0)
	content := items[len(items)-1].MessageID
	f.Vars[name], f.Vars[name+"Blob"] = objectid.Email(content), email.BlobID(content)
	f.Vars["drafts"] = objectid.Mailbox(drafts.ID)
}

func (f *Fixture) takeFromInbox(c *jmaptest.Client, patterns string) {
	inbox := f.Inbox(c.Account)
	items := f.AllItems(inbox, 0)
	if (len(items) == 0) != (patterns == "") {
		f.T.Fatalf("%s has %d messages; want %q", c.Account.Address, len(items), patterns)
	} else if patterns == "" {
		return
	}
	raw := string(f.Body(items[0].MessageID))
	for pattern := range strings.SplitSeq(patterns, "|") {
		if text, lacks := strings.CutPrefix(pattern, "!"); strings.Contains(raw, text) == lacks {
			f.T.Errorf("%q does not hold for\n%s", pattern, raw)
		}
	}
	_, err := f.Mail.For(c.Account).Delete(f.T.Context(), mail.Ref{Mailbox: inbox.ID, UID: items[0].UID}.Selection())
	f.Must(err)
}
