package emails

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/mail/acl"
	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// Mailbox is a mailbox with its place in the tree that the user sees.
type Mailbox struct {
	mailindex.Mailbox
	Parent int64 // the nearest ancestor that exists and that the user may read, or 0
	// Name is the path below Parent. It has several levels if the mailboxes between are missing.
	Name string
}

// MayDelete reports whether the user may delete the mailbox.
func (b *Mailbox) MayDelete() bool {
	return b.Path != storage.Inbox && b.Rights.Has(acl.RemoveMailbox)
}

// tree holds the mailboxes that a user may read in an account.
type tree struct {
	Mailboxes []*Mailbox // by path, so parents come first
	byID      map[int64]*Mailbox
	idByPath  map[string]int64
	// tag ends each state. For a colleague it depends on the set of mailboxes, because the log cannot
	// tell which emails came or went with a share.
	tag string
}

func readTree(l *mailindex.Log, key viewKey) (tree, error) {
	all, err := l.Mailboxes(key.user)
	if err != nil {
		return tree{}, err
	}
	t := tree{byID: map[int64]*Mailbox{}, idByPath: map[string]int64{}}
	for _, stored := range all {
		if !stored.Rights.Has(storage.RightLookup + storage.RightRead) {
			continue
		}
		b := &Mailbox{Mailbox: stored, Name: stored.Path}
		for i := range len(b.Path) {
			if b.Path[i] == storage.Delimiter[0] && t.idByPath[b.Path[:i]] != 0 {
				b.Parent, b.Name = t.idByPath[b.Path[:i]], b.Path[i+1:]
			}
		}
		t.Mailboxes, t.byID[b.ID], t.idByPath[b.Path] = append(t.Mailboxes, b), b, b.ID
	}
	var shared []int64
	if key.shared() {
		if shared = slices.Sorted(maps.Keys(t.byID)); shared == nil {
			return t, ErrNoAccount
		}
	}
	t.tag = fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, key.account, shared)))
	return t, nil
}

// Mailbox returns the mailbox with an id, or nil.
func (t *tree) Mailbox(id int64) *Mailbox { return t.byID[id] }

func (t *tree) withUse(use storage.SpecialUse) int64 {
	for _, b := range t.Mailboxes {
		if b.Use == use {
			return b.ID
		}
	}
	return 0
}

// mayCreateIn reports whether the user may put a mailbox below another, or at the top for 0.
func (v *View) mayCreateIn(parent int64) bool {
	return !v.shared() || parent != 0 && v.Mailbox(parent).Rights.Has(acl.CreateChild)
}

// MayRename reports whether the user may rename a mailbox (RFC 4314 section 4).
func (v *View) MayRename(b *Mailbox) bool { return b.MayDelete() && v.mayCreateIn(b.Parent) }

// inSubtree reports whether a path is root or below it.
func inSubtree(path, root string) bool {
	rest, ok := strings.CutPrefix(path, root)
	return ok && (rest == "" || strings.HasPrefix(rest, storage.Delimiter))
}

// IsDraft reports whether an email exists and has the keyword $draft or is in Drafts.
func (v *View) IsDraft(id int64) bool {
	e := v.Email(id)
	inDrafts := func(c instance) bool { return v.Mailbox(c.Mailbox).Use == storage.UseDrafts }
	return e != nil && (e.flags&storage.FlagDraft != 0 || slices.ContainsFunc(e.copies, inDrafts))
}
