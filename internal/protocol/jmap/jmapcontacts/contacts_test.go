package jmapcontacts

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"trivet/auth"
	"trivet/groupware"
	"trivet/internal/mail/compose"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

var uploads = map[string]string{"Ugif": "GIF89a.", "Utext": "text",
	"Uhuge": "GIF89a" + strings.Repeat(".", collection.MaxObjectSize)}

// setUp returns a fixture in which {{book}} is Ann's default address book.
func setUp(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
	f, ctx := jmaptest.New(t), t.Context()
	s := &Service{Store: f.Collections, Now: f.Clock.Now,
		Groupware: groupware.New(groupware.Config{Store: f.Store, Logger: f.Logger, Now: f.Clock.Now}),
		OpenBlob: func(_ context.Context, _ *jmap.User, _ int64, id string) (email.Blob, error) {
			if uploads[id] == "" {
				return email.Blob{}, email.ErrNoBlob
			}
			return email.Blob{Open: compose.Data([]byte(uploads[id]))}, nil
		}}
	f.Server.Add(s.Module())
	f.Ann.Call(`AddressBook/get {"accountId": "{{ann}}"}`).Want(`{"list": [{"id": "{{book}}"}]}`)
	ann, book := s.Groupware.For(f.Ann.Account), jmap.ParseID(bookPrefix, f.Vars["book"])
	return f, jmaptest.Commands{
		// put NAME LINES writes a card as CardDAV does.
		"put": func(_ *jmaptest.Client, text string) {
			name, lines, _ := strings.Cut(text, " ")
			data := []byte("BEGIN:VCARD\nVERSION:3.0\n" + lines + "\nEND:VCARD\n")
			f.Must(storagetest.ErrorOf(ann.Put(ctx, book, name, data, groupware.Condition{})))
		},
		// stored ID LINE checks a card's vCard.
		"stored": func(_ *jmaptest.Client, text string) {
			id, line, _ := strings.Cut(text, " ")
			o, err := f.Collections.ByID(ctx, jmap.ParseID(cardPrefix, id))
			if !strings.Contains(string(o.Data), line+"\r\n") {
				t.Errorf("no %s in %s: %v", line, o.Data, err)
			}
		},
		// share BOOK ACCESS sets Bob's access.
		"share": func(_ *jmaptest.Client, text string) {
			id, access, _ := strings.Cut(text, " ")
			f.Must(f.Collections.SetShare(ctx, jmap.ParseID(bookPrefix, id), collection.Share{Grantee: "bob@example.org",
				Access: map[string]collection.Access{"read": collection.Read, "write": collection.Write}[access]}))
		},
		// blob ID [BYTES] checks what the user gets for a blob of Ann's.
		"blob": func(c *jmaptest.Client, text string) {
			id, want, _ := strings.Cut(text, " ")
			u, err := f.Server.User(ctx, auth.Identity{AccountID: c.Account.ID}, "")
			f.Must(err)
			if got, err := s.Blob(ctx, u, f.Ann.Account.ID, id); string(got) != want {
				t.Errorf("blob %s: %q, %v; want %q", id, got, err, want)
			}
		},
		"restore": func(*jmaptest.Client, string) { f.Must(storagetest.ErrorOf(f.StandAlone(ctx))) },
	}
}

func TestTranscripts(t *testing.T) { jmaptest.Transcripts(t, setUp) }

func TestOneWriterWinsAState(t *testing.T) {
	f, _ := setUp(t)
	for range 10 {
		delete(f.Vars, "state")
		f.Ann.Call(`ContactCard/get {"accountId": "{{ann}}"}`).Want(`{"state": "{{state}}"}`)
		var writers sync.WaitGroup
		var won atomic.Int32
		for range 4 {
			writers.Go(func() {
				reply := f.Ann.Call(`ContactCard/set {"accountId": "{{ann}}", "ifInState": "{{state}}",
					"create": {"a": {"addressBookIds": {"{{book}}": true}}}}`)
				if !strings.Contains(reply.Body, "stateMismatch") {
					won.Add(1)
				}
			})
		}
		writers.Wait()
		if won.Load() != 1 {
			t.Fatalf("%d writers succeeded", won.Load())
		}
	}
	if f.Sound().Sum != f.Replayed(3).Sum {
		t.Error("the card log replays differently")
	}
}
