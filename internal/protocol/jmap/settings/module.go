// Package settings serves the JMAP types of which an account has only a few records: Identity and
// VacationResponse (RFC 8621), Quota (RFC 9425) and SieveScript (RFC 9661). They are the settings
// that the webmail and ManageSieve change too, and exist only in the user's own account.
//
// These types have no change log. A state lists the ids and hashes of all records, so comparing it
// with the current one gives the changes on any node, even after a restore.
package settings

import (
	"trivet/internal/mail"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/storage"
)

type service struct {
	store *storage.Store
	mail  *mail.Service
	blobs *blobs.Service
}

// Modules returns the modules, and makes the texts of scripts available as blobs. Identity needs
// another module to give the account the submission capability.
func Modules(store *storage.Store, messages *mail.Service, b *blobs.Service) []jmap.Module {
	s := &service{store, messages, b}
	b.Sources[scriptBlobPrefix] = s.scriptBlob
	return []jmap.Module{s.identityModule(), s.vacationModule(), s.quotaModule(), s.sieveModule()}
}
