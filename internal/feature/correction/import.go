package correction

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/feature/correction/state"
	"trivet/internal/spam/junkword"
	"trivet/storage"
	spamstate "trivet/storage/spam"
)

// How many of the newest imported messages count, for each of wanted, junk and sent mail.
const (
	importSurveyed = 5000 // for their addresses
	importLessons  = 1000 // for the classifier
)

// imported holds an account's newest imported mail, newest first.
type imported struct {
	Service
	account            int64
	wanted, junk, sent []state.Item
	allowed            []state.Correction
	at                 int64 // the time of those corrections
}

// LearnImport learns from an account's imported mail what months of use would have taught: whom the
// user knows, whose mail is wanted, and what spam looks like. Repeating it is harmless.
// Folders count by their special use or a common name, also below another folder (Old/Sent Items).
// Fetched mail is no import: it is filtered like new mail.
func (s Service) LearnImport(ctx context.Context, account int64) error {
	folders, err := s.Store.Corrections.Folders(ctx, account)
	if err != nil {
		return err
	}
	im := &imported{Service: s, account: account, at: s.Now().UnixMilli()}
	for _, f := range relevant(folders) {
		if err := im.load(ctx, f); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{im.learnRecipients, im.learnAuthors, im.train} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := s.Store.Corrections.Add(ctx, account, im.allowed); err != nil {
		return err
	}
	return s.Store.Corrections.FinishImport(ctx, account, folders)
}

// relevant returns the ranges to look at. Clients append to Sent all the time, so only new incoming mail
// is a reason to look at earlier imports again.
func relevant(folders []state.Folder) (out []state.Folder) {
	incoming := func(f state.Folder) bool { return f.Use == storage.UseArchive || f.Use == storage.UseJunk }
	again := slices.ContainsFunc(folders, func(f state.Folder) bool { return incoming(f) && f.Last > f.Done })
	for _, f := range folders {
		if !again {
			f.First = f.Done + 1
		}
		if incoming(f) || f.Use == storage.UseSent {
			out = append(out, f)
		}
	}
	return out
}

// load adds a folder's messages, except those whose keywords contradict the folder.
func (im *imported) load(ctx context.Context, f state.Folder) error {
	items, err := im.Store.Corrections.Items(ctx, im.account, f, importSurveyed)
	for _, item := range items {
		switch junk, notJunk := junkword.Find(item.Keywords); {
		case f.Use == storage.UseSent:
			im.sent = append(im.sent, item)
		case f.Use == storage.UseJunk && (junk || !notJunk):
			im.junk = append(im.junk, item)
		case f.Use == storage.UseArchive && !junk:
			im.wanted = append(im.wanted, item)
		}
	}
	im.wanted = newest(im.wanted, importSurveyed)
	im.junk = newest(im.junk, importSurveyed)
	im.sent = newest(im.sent, importSurveyed)
	return err
}

// newest sorts items, and returns the n newest messages.
func newest(items []state.Item, n int) []state.Item {
	slices.SortFunc(items, func(a, b state.Item) int {
		return cmp.Or(cmp.Compare(b.Date, a.Date), cmp.Compare(b.Message, a.Message))
	})
	items = slices.CompactFunc(items, func(a, b state.Item) bool { return a.Message == b.Message })
	return items[:min(len(items), n)]
}

// train queues lessons once there is mail of both kinds, whichever folder has come first.
func (im *imported) train(ctx context.Context) error {
	if len(im.junk) == 0 {
		return nil
	}
	inbox, err := im.Store.Mailbox(ctx, im.account, storage.Inbox)
	if err != nil || len(im.wanted) == 0 && inbox.Messages == 0 {
		return err
	}
	return im.Store.AddLessons(ctx, interleave(im.lessons(im.wanted, false), im.lessons(im.junk, true)))
}

// lessons returns lessons for those of the newest items that are not learned, oldest first.
func (im *imported) lessons(items []state.Item, unwanted bool) (all []storage.SpamLesson) {
	for _, item := range slices.Backward(items[:min(len(items), importLessons)]) {
		if !item.Learned {
			all = append(all, storage.SpamLesson{Account: im.account, Message: item.Message,
				Unwanted: unwanted, Source: spamstate.LessonImported})
		}
	}
	return all
}

// interleave merges two lists evenly. Junk is usually much newer than the inbox, and a model leans to
// the label that it has seen last.
func interleave[T any](a, b []T) (all []T) {
	for i, j := 0, 0; i < len(a) || j < len(b); {
		if i < len(a) && i*len(b) <= j*len(a) {
			all = append(all, a[i])
			i++
		} else {
			all = append(all, b[j])
			j++
		}
	}
	return all
}
