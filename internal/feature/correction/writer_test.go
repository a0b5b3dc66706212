package correction

import (
	"slices"
	"testing"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestCorrectionFollowsTheWriter(t *testing.T) {
	const (
		proven   = "192.0.2.1 dmarc=pass"
		advert   = robot + "\r\nReply-To: max@rank.test"
		enquiry  = robot + "\r\nReply-To: omar@cafe.test"
		listed   = "\r\nList-Unsubscribe: <https://app.example/leave>"
		freemail = "eve@gmail.com\r\nReply-To: "
	)
	type move struct{ author, to string }
	type next map[string]string
	const other = robot + "\r\nReply-To: zoe@shop.test"
	rotation := []move{{advert, "Junk"}, {robot + "\r\nReply-To: a@x.test", "Junk"}, {robot + "\r\nReply-To: b@y.test", "Junk"}}

	for name, test := range map[string]struct {
		origin string
		moves  []move
		want   next
	}{
		"advert": {proven, []move{{advert, "Junk"}},
			next{advert: blocked, robot + "\r\nReply-To: M <Max+2@Rank.test>": blocked, enquiry: "", robot: ""}},
		"unproven advert":  {usualOrigin, []move{{advert, "Junk"}}, next{advert: blocked, enquiry: ""}},
		"rescue":           {proven, []move{{enquiry, "INBOX"}}, next{enquiry: allowed, advert: ""}},
		"unproven rescue":  {usualOrigin, []move{{enquiry, "INBOX"}}, next{enquiry: allowed, advert: allowed}},
		"rescue and junk":  {proven, []move{{enquiry, "INBOX"}, {advert, "Junk"}}, next{enquiry: allowed, advert: blocked}},
		"blocked sender":   {proven, []move{{robot, "Junk"}, {advert, "Junk"}}, next{enquiry: blocked, robot: blocked}},
		"block ends":       {proven, []move{{robot, "Junk"}, {enquiry, "INBOX"}}, next{enquiry: allowed, advert: ""}},
		"allowance stays":  {proven, []move{{robot, "INBOX"}, {advert, "Junk"}}, next{advert: blocked, enquiry: allowed}},
		"later allowance":  {proven, []move{{advert, "Junk"}, {robot, "INBOX"}}, next{advert: blocked, enquiry: allowed}},
		"two adverts":      {proven, rotation[:2], next{enquiry: ""}},
		"one advertiser":   {proven, slices.Repeat(rotation[:1], 3), next{enquiry: ""}},
		"rotation":         {proven, rotation, next{enquiry: blocked, robot: blocked}},
		"allowed rotation": {proven, append([]move{{robot, "INBOX"}}, rotation...), next{enquiry: blocked}},
		"rotation ends":    {proven, append(rotation, move{robot, "INBOX"}), next{enquiry: allowed, advert: blocked}},
		"wanted form":      {proven, append([]move{{enquiry, "INBOX"}}, rotation...), next{other: ""}},
		"unproven form":    {usualOrigin, append([]move{{enquiry, "INBOX"}}, rotation...), next{other: allowed, advert: blocked}},
		"newsletter":       {proven, []move{{advert + listed, "Junk"}}, next{enquiry + listed: blocked, enquiry: blocked}},
		"free mailbox":     {proven, []move{{freemail + "a@x.test", "Junk"}}, next{freemail + "b@y.test": blocked}},
		"one organisation": {proven, []move{{robot + "\r\nReply-To: a@help.app.example", "Junk"}}, next{enquiry: blocked}},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUser(t)
			for _, m := range test.moves {
				from := map[string]string{"Junk": "INBOX", "INBOX": "Junk"}[m.to]
				_, err := u.Move(t.Context(), u.box(from).ID, u.put(from, m.author, test.origin, 0), u.box(m.to).ID)
				u.Must(err)
				u.Clock.Advance(time.Second)
			}

			for range 2 { // before and after the marks are settled
				for author, want := range test.want {
					u.expect(author, test.origin, want)
					u.expect(author, forger, "")
				}
				u.Must(u.service.Settle(t.Context(), u.account.ID))
			}
		})
	}
}

func (u *user) junkWriter(address string) {
	advert := u.put("INBOX", robot+"\r\nReply-To: "+address, "192.0.2.1 dmarc=pass", 0)
	_, err := u.Move(u.T.Context(), u.box("INBOX").ID, advert, u.box("Junk").ID)
	u.Must(err)
	u.Must(u.service.Settle(u.T.Context(), u.account.ID))
}

func TestEarlierCorrectionIsForAllWriters(t *testing.T) {
	u, ctx := newUser(t), t.Context()
	u.SetLevel(state.WriterLevel - 1)
	advert := u.put("INBOX", robot+"\r\nReply-To: max@rank.test", "192.0.2.1 dmarc=pass", 0)
	u.Must(storagetest.ErrorOf(u.Move(ctx, u.box("INBOX").ID, advert, u.box("Junk").ID)))

	// A node settled the mark without narrowing it to the writer.
	marks, err := u.Corrections.Marks(ctx, u.account.ID)
	u.Must(err)
	mark := marks[0]
	m, err := u.service.read(ctx, mark.Message)
	u.Must(err)
	u.Must(u.Corrections.Settle(ctx, u.account.ID,
		[]state.Settled{{Entry: mark.Entry, Message: mark.Message, Corrections: correctionsFor(m, mark.Cause, mark.At)}}))

	u.Must(u.RaiseLevel(ctx, storage.Level))
	u.expect(robot+"\r\nReply-To: omar@cafe.test", "192.0.2.1 dmarc=pass", blocked)
}

func TestErasureAndExportFindTheWriter(t *testing.T) {
	u := newUser(t)
	kim := u.AddAccount("kim@example.org")
	u.junkWriter(kim.Address)
	u.junkWriter("joakim@example.org")

	_, err := u.Erasures.Erase(t.Context(), kim.Address, "", false)
	u.Must(err)
	data, err := u.Erasures.AccountData(t.Context(), u.account.ID)
	u.Must(err)

	rows := data.Tables["spam_correction"]
	if len(rows) != 2 || rows[0]["name"] != "app.example" || rows[0]["reply_to"] != "joakim@example.org" {
		t.Errorf("got %v, want joakim's rows for app.example and its network", rows)
	}
}

func TestListKeepsTheWriterOutOfTheName(t *testing.T) {
	u := newUser(t)
	u.junkWriter("max@rank.test")

	got, err := u.service.List(t.Context(), u.account.ID)
	u.Must(err)
	if want := (ListedOrigin{state.Author, "app.example", "max@rank.test"}); len(got) != 1 || got[0].Origins[0] != want {
		t.Errorf("got %+v, want one entry that begins with %+v", got, want)
	}
}
