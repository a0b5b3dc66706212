package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/internal/mail/acl"
	"trivet/storage"
	"trivet/web"
)

// folder is a mailbox as the pages show it.
type folder struct {
	service.Mailbox
	Label string // a key of the catalogue, or the last level of the name
	Sign  string // the folder's icon
	rank  int    // in the side bar; folders of equal rank are sorted by name

	MayMove destinations
}

// destinations says into which of its owner's standard folders the visitor may move a folder's messages.
type destinations struct{ Inbox, Archive, Junk, Trash bool }

func (d destinations) or(other destinations) destinations {
	return destinations{d.Inbox || other.Inbox, d.Archive || other.Archive, d.Junk || other.Junk, d.Trash || other.Trash}
}

// destinationsOf looks for each standard folder. One of the visitor's own is created if it is missing.
func destinationsOf(b service.Mailbox, all service.Mailboxes) destinations {
	may := func(use storage.SpecialUse) bool {
		return b.Owner == "" || b.Rights.Has(service.MayRemove) && all.ByUse(b.AccountID, use).Rights.Has(acl.Add)
	}
	return destinations{may(service.UseInbox), may(storage.UseArchive), may(storage.UseJunk), may(storage.UseTrash)}
}

// standardFolders are the folders that every account has, in the order of the side bar.
var standardFolders = []struct {
	use         storage.SpecialUse
	label, sign string
}{
	{service.UseInbox, "mail.inbox", "inbox"}, {storage.UseDrafts, "mail.drafts", "draft"},
	{storage.UseSent, "mail.sent", "send"}, {storage.UseArchive, "mail.archive", "archive"},
	{storage.UseJunk, "mail.junk", "junk"}, {storage.UseTrash, "mail.trash", "trash"},
}

func newFolder(b service.Mailbox) folder {
	for rank, standard := range standardFolders {
		if b.Use() == standard.use {
			return folder{Mailbox: b, Label: standard.label, Sign: standard.sign, rank: rank}
		}
	}
	b.SpecialUse = storage.UseNone // the webmail treats other uses as ordinary folders
	if b.Name == service.SnoozedMailbox {
		return folder{Mailbox: b, Label: "mail.snoozed", Sign: "clock"}
	}
	return folder{Mailbox: b, Label: b.Name[strings.LastIndex(b.Name, storage.Delimiter)+1:],
		Sign: "folder", rank: len(standardFolders)}
}

// Path returns the path of the folder's list.
func (f folder) Path() string { return folderPath(f.ID) }

// Shortcut returns the keys that lead to the folder, or "".
func (f folder) Shortcut() string {
	if f.Owner != "" {
		return ""
	}
	return map[storage.SpecialUse]string{
		service.UseInbox: "gi", storage.UseSent: "gt", storage.UseDrafts: "gd",
	}[f.Use()]
}

// Count returns the number in the side bar: all messages for Drafts, and otherwise the unread ones
// where those matter.
func (f folder) Count() uint32 {
	switch f.Use() {
	case storage.UseDrafts:
		return f.Messages
	case storage.UseSent, storage.UseTrash, storage.UseArchive:
		return 0
	}
	return f.Unseen
}

// Total returns the number of messages.
func (f folder) Total() int { return int(f.Messages) }

// Custom reports whether the folder is none of the standard folders.
func (f folder) Custom() bool { return f.Use() == storage.UseNone }

func (f folder) Inbox() bool   { return f.Use() == service.UseInbox }
func (f folder) Drafts() bool  { return f.Use() == storage.UseDrafts }
func (f folder) Archive() bool { return f.Use() == storage.UseArchive }
func (f folder) Junk() bool    { return f.Use() == storage.UseJunk }
func (f folder) Trash() bool   { return f.Use() == storage.UseTrash }
func (f folder) Snoozed() bool { return f.Name == service.SnoozedMailbox }

// outgoing reports whether the folder holds mail that its owner wrote.
func (f folder) outgoing() bool { return f.Drafts() || f.Use() == storage.UseSent }

// outranks reports whether f says more than other about where a conversation is kept.
func (f folder) outranks(other folder) bool {
	weight := func(f folder) int {
		return slices.Index([]bool{f.Inbox(), f.Custom(), !f.outgoing(), true}, true)
	}
	return weight(f) < weight(other)
}

// Incoming reports whether the folder is the visitor's own and holds wanted mail from others.
func (f folder) Incoming() bool { return f.Owner == "" && (f.Inbox() || f.Custom() || f.Archive()) }

// MayWrite reports whether to offer stars and labels.
func (f folder) MayWrite() bool { return f.Rights.Has(service.MayWrite) }

// MayRemove reports whether to offer moving messages out of the folder.
func (f folder) MayRemove() bool { return f.Rights.Has(service.MayRemove) }

// folderList has the visitor's own folders first, then the shared ones by owner.
type folderList []folder

func (m *backend) folders(ctx context.Context, v *web.Visit) (folderList, error) {
	mailboxes, err := m.user(v).Mailboxes(ctx)
	all := make(folderList, len(mailboxes))
	for i, b := range mailboxes {
		all[i] = newFolder(b)
		all[i].MayMove = destinationsOf(b, mailboxes)
	}
	slices.SortStableFunc(all, func(a, b folder) int {
		return cmp.Or(strings.Compare(a.Owner, b.Owner), cmp.Compare(a.rank, b.rank),
			strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)))
	})
	return all, err
}

// branch is a folder of the side bar, with those in it.
type branch struct {
	folder
	Open     bool // its list is shown
	Children []*branch
}

// Tree returns the standard folders and those without a listed ancestor. The label of any other folder is
// the rest of its name below its nearest listed ancestor.
func (all folderList) Tree(current int64) (roots []*branch) {
	type place struct{ owner, name string }
	branches := map[place]*branch{}
	for _, f := range all {
		branches[place{f.Owner, f.Name}] = &branch{folder: f, Open: f.ID == current}
	}

	for _, f := range all {
		b, siblings := branches[place{f.Owner, f.Name}], &roots
		for end := len(f.Name); end > 0 && f.Custom() && !f.Snoozed() && siblings == &roots; {
			end = strings.LastIndex(f.Name[:end], storage.Delimiter)
			b.Label = f.Name[end+1:]
			if parent := branches[place{f.Owner, f.Name[:max(end, 0)]}]; parent != nil {
				siblings = &parent.Children
			}
		}
		*siblings = append(*siblings, b)
	}
	return roots
}

func (all folderList) where(keep func(folder) bool) folderList {
	return slices.DeleteFunc(slices.Clone(all), func(f folder) bool { return !keep(f) })
}

// ids returns the ids of the folders that have messages.
func (all folderList) ids() (ids []int64) {
	for _, f := range all {
		if f.Messages > 0 {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// first returns the first folder that matches, or the zero folder.
func (all folderList) first(match func(folder) bool) folder {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i]
	}
	return folder{}
}

// ByID returns the folder with an id, or the zero folder.
func (all folderList) ByID(id int64) folder {
	return all.first(func(f folder) bool { return f.ID == id })
}

func (all folderList) inbox() folder { return all.first(folder.Inbox) }

// Own returns the folders that are not shared by somebody else.
func (all folderList) Own() folderList {
	return all.where(func(f folder) bool { return f.Owner == "" })
}

// Editable returns the folders that the visitor may change, by owner. The visitor's own are under "".
func (all folderList) Editable() map[string]folderList {
	byOwner := map[string]folderList{}
	for _, f := range all {
		if f.Owner == "" || f.Managed {
			byOwner[f.Owner] = append(byOwner[f.Owner], f)
		}
	}
	return byOwner
}

// accounts returns the owners of the folders.
func (all folderList) accounts() (ids []int64) {
	for _, f := range all {
		ids = append(ids, f.AccountID)
	}
	return slices.Compact(ids)
}
