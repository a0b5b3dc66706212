package storage

import (
	"context"

	"trivet/storage/archive"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/erasure"
	"trivet/storage/identity"
)

// Types of [Store.People], [Store.Identities], [Store.Archive] and [Store.Erasures]; their packages
// document them.
type (
	AccountChange = directory.AccountChange
	Renamed       = directory.Renamed

	IdentitySource = identity.Source
	IdentityLink   = identity.Link
	OAuthClient    = identity.Client
	APIToken       = identity.Token

	ArchiveDomain = archive.Domain
	ArchiveQuery  = archive.Query
	ArchiveFound  = archive.Found
	ArchiveAccess = archive.Access
	LegalHold     = archive.Hold

	Erasure     = erasure.Erasure
	AccountFile = engine.AccountFile
)

// Constants re-exported from packages directory and archive.
const (
	MaxAccountChanges = directory.MaxAccountChanges
	PendingGrant      = directory.PendingGrant
	ArchiveOperator   = archive.Operator
	ArchivePage       = archive.Page
)

// IsAuditor reports whether an account may search any archive.
func (s *Store) IsAuditor(ctx context.Context, account int64) (bool, error) {
	domains, err := s.Archive.Audited(ctx, account)
	return len(domains) > 0, err
}
