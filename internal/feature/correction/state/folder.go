package state

import (
	"slices"
	"strings"

	"trivet/storage/mailbox"
)

// folderNames holds what other systems and clients call the special folders. Inboxes count as archives,
// since both hold wanted mail. Apply reads the names of Junk and Trash, so a change to those needs a
// feature level.
var folderNames = map[mailbox.SpecialUse][]string{
	mailbox.UseArchive: {"inbox", "posteingang", "boîte de réception", "bandeja de entrada", "archive",
		"archives", "archiv", "all mail"},
	mailbox.UseSent: {"sent", "sent items", "sent messages", "sent mail", "sent-mail", "gesendet",
		"gesendete elemente", "gesendete objekte", "envoyés", "éléments envoyés", "enviados", "elementos enviados"},
	mailbox.UseJunk: {"junk", "spam", "junk e-mail", "junk-e-mail", "junk email", "junk mail", "bulk mail",
		"spamverdacht", "indésirables", "courrier indésirable", "correo no deseado"},
	mailbox.UseTrash: {"trash", "bin", "deleted items", "deleted messages", "papierkorb", "gelöschte elemente",
		"corbeille", "éléments supprimés", "papelera", "elementos eliminados"},
}

// useByName guesses a folder's use from the last level of its name.
func useByName(name string) mailbox.SpecialUse {
	last := strings.ToLower(name[strings.LastIndexAny(name, "/.")+1:])
	for use, names := range folderNames {
		if slices.Contains(names, last) {
			return use
		}
	}
	return mailbox.UseNone
}

// discards reports whether a folder is some client's own Junk or Trash.
func discards(name string) bool {
	use := useByName(name)
	return use == mailbox.UseJunk || use == mailbox.UseTrash
}
