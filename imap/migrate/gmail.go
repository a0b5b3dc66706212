package migrate

import (
	"errors"
	"slices"

	"github.com/emersion/go-imap/v2"
)

const gmailFilters = `Gmail may hide mail: in its settings, tick "Show in IMAP" for all labels and ` +
	`lift the folder size limit, or give a service account the scope gmail.imap_admin`

func (s *IMAP) isGmail() bool { return s.client.Caps().Has("X-GM-EXT-1") }

// trashFor returns the mailbox to which messages must be moved to delete them from box, or "" if
// expunging does that. Outside Trash and Spam, Gmail only archives what is expunged.
func (s *IMAP) trashFor(box *Mailbox) (trash string, _ error) {
	if !s.isGmail() {
		return "", nil
	}
	list, err := s.client.List("", "*", nil).Collect()
	if err != nil {
		return "", s.explain(err)
	}
	for _, l := range list {
		isTrash := slices.Contains(l.Attrs, imap.MailboxAttrTrash)
		if l.Mailbox == box.Name && (isTrash || slices.Contains(l.Attrs, imap.MailboxAttrJunk)) {
			return "", nil
		}
		if isTrash {
			trash = l.Mailbox
		}
	}
	if trash == "" {
		return "", errors.New(`the messages would only be archived; in Gmail's settings, tick "Show in IMAP" for Trash`)
	}
	return trash, nil
}
