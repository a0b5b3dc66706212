package jmapmail_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/jmapmail"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

var blobs = map[string]string{
	"unix": "Received: by b; Tue, 3 Mar 2020 12:00:00 +0100\nReceived: by a; 1 Mar 2020 12:00:00 +0000\n" +
		"From: jö@bücher.example\nSubject: Grüße\n\nText\n",
	"plain":   "Subject: plain\r\n\r\nText\r\n",
	"picture": "\x89PNG\r\n\x1a\n",
}

// fixedBlobs has no blobs of emails, and so nothing to keep.
type fixedBlobs struct{ jmapmail.Blobs }

func (fixedBlobs) Open(_ context.Context, _ *jmap.User, _ int64, id string) (email.Blob, error) {
	if blobs[id] == "" {
		return email.Blob{}, email.ErrNoBlob
	}
	return email.Blob{Size: int64(len(blobs[id])), Open: compose.Data([]byte(blobs[id]))}, nil
}

// TestTranscripts defines {{A}} and {{B}} as the accountId arguments for ann and bob, and a variable
// for each of ann's mailboxes.
func TestTranscripts(t *testing.T) {
	jmaptest.Transcripts(t, func(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
		f := fixture{jmaptest.New(t)}
		f.Server.Add((&jmapmail.Service{Mail: mail.New(mail.Config{Store: f.Store, Index: f.MailIndex}),
			Store: f.Store, Blobs: fixedBlobs{}, MaxSize: func() int64 { return 50 << 20 }, Now: f.Clock.Now}).Module())
		f.Vars["A"], f.Vars["B"] = f.Vars.Expand(`"accountId":"{{ann}}"`), f.Vars.Expand(`"accountId":"{{bob}}"`)
		for _, name := range []string{"INBOX", "Archive", "Drafts", "Junk", "Sent", "Trash"} {
			f.Vars[name] = objectid.Mailbox(f.box(name).ID)
		}
		f.Vars["bobs"] = objectid.Mailbox(f.Inbox(f.Bob.Account).ID)
		f.Vars["long"] = strings.Repeat("x", 256)
		for i := range 101 {
			f.Vars["many"] += fmt.Sprintf(`"k%d":true,`, i)
		}
		return f.Fixture, jmaptest.Commands{"mail": f.mail, "store": f.store,
			"session": func(c *jmaptest.Client, pattern string) { c.Session().Want(pattern) }}
	})
}

type fixture struct{ *jmaptest.Fixture }

func (f fixture) box(name string) storage.Mailbox {
	b, err := f.Mailbox(f.T.Context(), f.Ann.Account.ID, name)
	f.Must(err)
	return b
}

// mail appends "NAME MAILBOX LINE|LINE" an hour after the last message, and defines {{NAME}} and
// {{tNAME}} as its EMAILID and THREADID.
func (f fixture) mail(_ *jmaptest.Client, text string) {
	words := strings.SplitN(text, " ", 3)
	name, box := words[0], f.box(words[1])
	f.Clock.Advance(time.Hour)
	f.MustAppend(box, []byte(strings.ReplaceAll("Message-ID: <"+name+"@x>|"+words[2]+"||", "|", "\r\n")), 0)
	for _, it := range f.AllItems(box, mailbox.FieldThreadID) {
		f.Vars[name], f.Vars["t"+name] = objectid.Email(it.MessageID), it.Thread.ID
	}
}

// store changes ann's mail as IMAP or an administrator would.
func (f fixture) store(_ *jmaptest.Client, text string) {
	ctx, words := f.T.Context(), append(strings.Fields(text), "")
	switch words[0] {
	case "deleted", "undeleted": // MAILBOX UID
		uid, _ := strconv.Atoi(words[2])
		op := map[string]storage.FlagOp{"deleted": storage.FlagsAdd, "undeleted": storage.FlagsRemove}[words[0]]
		f.Must(storagetest.ErrorOf(f.StoreFlags(ctx, f.box(words[1]).ID, storage.FlagChange{
			UIDs: []storage.Range{{First: uint32(uid), Last: uint32(uid)}}, Op: op, Flags: storage.FlagDeleted})))
	case "delete":
		f.Must(f.DeleteMailbox(ctx, f.Ann.Account.ID, words[1]))
	case "share":
		f.Must(f.SetRights(ctx, f.box(words[1]).ID, "bob@example.org", 0, storage.Rights(words[2])))
	case "bob-subscribes":
		f.Must(f.Subscribe(ctx, f.Bob.Account.ID, "Other Users/ann@example.org/"+words[1], true))
	case "full":
		f.Exec("UPDATE account SET quota_messages = used_messages")
	case "restore":
		f.Must(storagetest.ErrorOf(f.StandAlone(ctx)))
	default:
		f.T.Fatalf("unknown change %s", text)
	}
}
