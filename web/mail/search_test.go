package mail

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	service "trivet/internal/mail"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/storage"
)

// indexed waits until the search index has all messages.
func (h *house) indexed() {
	await.True(h.t, "all messages are indexed", func() bool {
		status, err := h.store.SearchStatus(h.t.Context())
		h.must(err)
		return status.Waiting == 0
	})
}

func TestSearchOperators(t *testing.T) {
	need.FullRun(t)
	h := newHouse(t)
	h.incoming(withFile("one", "tax-2026.pdf", make([]byte, 3000)))
	h.incoming("Subject: two\n\n" + strings.Repeat("x ", 300) + "paid tax pdf\n")
	h.incoming("From: Jörg <j@x>\nSubject: six\n\nopen\n")
	h.indexed()
	for q, want := range map[string]string{
		"filename:PDF": "one", "tax": "one two", "tax -paid": "one", "larger:2k": "one",
		"from:jorg":    "six",
		"paid OR open": "two six", "smaller:100 OR has:attachment": "one six",
		"-filename:pdf -subject:six": "two", "open OR -tax OR paid": "two six",
	} {
		page := unmarked(h.page(searchPath(q)))
		for _, subject := range []string{"one", "two", "six"} {
			if strings.Contains(page, ">"+subject+"</span>") != strings.Contains(want, subject) {
				t.Errorf("%s is wrong about %s", q, subject)
			}
		}
	}
	h.has(h.page("/mail/search?q=larger:5M+OR+-from:b"),
		"Larger than <bdi>5.0 MB</bdi> or not From <bdi>b</bdi>")
}

// countingStore counts the messages that are read for matching or showing.
type countingStore struct {
	*storage.Store
	read *atomic.Int64
}

func (s countingStore) Items(
	ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int,
) ([]storage.Item, error) {
	items, err := s.Store.Items(ctx, mailbox, uids, fields, limit)
	if fields&storage.FieldStructure != 0 {
		s.read.Add(int64(len(items)))
	}
	return items, err
}

// Each query finds the one odd message, without reading the many that are alike.
func TestSearchReadsLittle(t *testing.T) {
	need.FullRun(t)
	var read atomic.Int64
	h := newHouseOn(t, func(s *storage.Store) service.Store { return countingStore{s, &read} })
	h.incoming("From: qz@x\nTo: shop@x\nSubject: odd\n\nA table, a mailer: я\n")
	h.fill(1000, func(i int) string {
		return fmt.Sprintf("From: Big Shop <shop@x>\nTo: ann@x\nSubject: report %d\n", i) +
			"X-Mailer: qz\nContent-Type: multipart/mixed; boundary=b\n\n" +
			"--b\nContent-Type: text/html\n\n<table></table><p>Kind regards, Jürgen</p>\n" +
			"--b\nContent-Disposition: attachment; filename=terms.txt\n\nnone\n--b--\n"
	})
	h.indexed()
	for _, q := range []string{"-regards", "-regard", "-jurgen", `-"kind regards"`, "-k", "-nd",
		"qz", "q", "я", "from:q", "subject:d", "table", "mailer", "to:shop", "-to:ann",
		`-from:"big shop"`, "-subject:report", "-has:attachment", "-filename:terms",
		"odd OR is:flagged", "-kind OR larger:1M -zz a", "filename:regards OR odd", "-kind -zz",
	} {
		read.Store(0)
		page := unmarked(h.page(searchPath(q)))
		if !strings.Contains(page, ">odd</span>") || strings.Contains(page, ">report ") {
			t.Errorf("%s does not find the odd message alone", q)
		}
		if read.Load() > 20 {
			t.Errorf("%s reads %d messages", q, read.Load())
		}
	}
}

// Old mail that was filed lately has the highest UIDs.
func TestSearchFindsTheNewestFirst(t *testing.T) {
	h := newHouse(t)
	h.advance(time.Hour)
	h.incoming("Subject: fresh\n\nreport\n")
	h.advance(-time.Hour)
	h.fill(1000, func(i int) string { return fmt.Sprintf("Subject: report %d\n\n", i) })
	h.has(h.page("/mail/search?q=report"), ">fresh</span>")
}

// BenchmarkSearch is the page of results for a mailbox of 50,000 messages.
func BenchmarkSearch(b *testing.B) {
	h := newHouse(b)
	h.fill(50_000, func(i int) string {
		if i%5000 == 0 {
			return withFile("contract", "lease.pdf", make([]byte, 30_000))
		}
		return note1(fmt.Sprint("report ", i), fmt.Sprint(i), "") +
			strings.Repeat("The figures of this week are as expected.\n", 30) + "Regards\n"
	})
	h.indexed()
	for _, order := range []string{"oldest", "sender", "newest"} {
		h.submit(200, "/mail/order", "in", "all", "order", order)
		b.Run("all mail, "+order, func(b *testing.B) {
			for b.Loop() {
				h.page("/mail/all")
			}
		})
	}
	for _, q := range []string{"contract", "regards", "nowhere", "filename:pdf", "larger:20k",
		"has:attachment", "is:flagged", "lease OR 4711", "regards -contract",
		"from:ann", "-regards", "-nowhere", `-"this week"`, "qz", "-e",
		"lease OR is:flagged",
	} {
		b.Run(q, func(b *testing.B) {
			for b.Loop() {
				h.page("/mail/search?q=" + url.QueryEscape(q))
			}
		})
	}
}

func TestFoldersCanBeJoinedAndExcluded(t *testing.T) {
	h := newHouse(t)
	for _, folder := range []string{"Trash", "Sent", "Archive", "INBOX"} {
		h.putLater(folder, note1(folder, folder, ""))
	}
	for text, want := range map[string]string{
		"-in:inbox":            "Archive, Sent",
		"in:inbox OR in:trash": "INBOX, Trash",
		"in:all -in:sent text": "INBOX, Archive, Trash",
	} {
		h.hasNot(h.lists(searchPath(text), want), "searched for as text")
	}
	h.has(h.page(searchPath("in:sent OR word")), "was searched for as text")
}
