package calendars

import (
	"log/slog"
	"testing"

	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

func TestCardsAreRepairedAfterTheUpgrade(t *testing.T) {
	const (
		start   = "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:ida\r\nFN:Ida\r\n"
		sound   = start + "END:VCARD\r\n"
		damaged = start + `JSPROP;JSPTR=notes/k1;X-TRIVET-BASE=74234e98:{"note":"deleted"}` + "\r\nEND:VCARD\r\n"
	)
	f, ctx := storagetest.NewFixture(t), t.Context()
	service := groupware.New(groupware.Config{Store: f.Store, Now: f.Clock.Now, Logger: slog.New(slog.DiscardHandler)})
	ann := service.For(f.AddAccount("ann@example.org"))
	book, err := ann.Default(ctx, collection.Cards)
	f.Must(err)
	f.Must(storagetest.ErrorOf(ann.Put(ctx, book.ID, "ida.vcf", []byte(damaged), groupware.Condition{})))
	f.Exec("UPDATE account SET quota_bytes = 1, disabled = 1")

	f.Must(repairCards(ctx, f.Store, service))
	if card, err := ann.Object(ctx, book.ID, "ida.vcf"); err != nil || string(card.Data) != sound {
		t.Errorf("card = %q, %v; want %q", card.Data, err, sound)
	}
}
