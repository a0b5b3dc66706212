package groupware

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"trivet/format/contacts"
	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/directory"
)

// DirectoryID is the ID of the read-only address book that lists the user's domain. It is computed
// when it is read, so it is not among [User.Collections]. It does not exist while the domain's
// directory is turned off.
const DirectoryID = -1

// DirectorySlug names the directory in a URL.
const DirectorySlug = SharedPrefix + "directory"

func errDirectory() error {
	return denied("the directory is read-only; it lists the domain's accounts, aliases and groups")
}

// Directory returns the addresses in an account's directory, or nothing if that is turned off.
func (s *Service) Directory(ctx context.Context, account int64) ([]directory.Entry, error) {
	return s.cfg.Store.Lists.Entries(ctx, account)
}

// directoryBook describes the directory as a collection. Its ModSeq is a hash of its entries.
func (s *Service) directoryBook(ctx context.Context, reader storage.Account) (Collection, error) {
	entries, err := s.Directory(ctx, reader.ID)
	if err != nil || len(entries) == 0 {
		return Collection{}, cmp.Or(err, notFound("directory"))
	}
	return Collection{ID: DirectoryID, Kind: collection.Cards, Access: collection.Read,
		Owner: reader.ID, OwnerAddress: reader.Address, Objects: int64(len(entries)),
		ModSeq:     prefixHashes(entries)[len(entries)],
		Properties: map[string]string{collection.PropertyName: textutil.DomainOf(reader.Address)}}, nil
}

// prefixHashes sorts entries by age, and returns at index n a hash of the n oldest.
func prefixHashes(entries []directory.Entry) []int64 {
	slices.SortFunc(entries, func(a, b directory.Entry) int { return cmp.Compare(a.ID, b.ID) })
	hashes := []int64{0}
	sum := sha256.New()
	for _, e := range entries {
		fmt.Fprintln(sum, e.ID, e.Address, e.Name)
		hashes = append(hashes, int64(binary.BigEndian.Uint64(sum.Sum(nil))>>1))
	}
	return hashes
}

func directoryToken(hash int64) string { return Collection{ID: DirectoryID, ModSeq: hash}.Token() }

// directoryChanges returns the entries that were added since a token. The token is a hash of the
// entries that the client has. If one of those has changed or gone, the token is invalid and the
// client starts again (RFC 6578 section 3.2).
func (u *User) directoryChanges(ctx context.Context, token string, limit int) (out collection.Changes, _ error) {
	entries, err := u.service.Directory(ctx, u.Account.ID)
	if err != nil {
		return out, err
	}
	hashes := prefixHashes(entries)
	start := slices.IndexFunc(hashes, func(hash int64) bool { return token == "" || token == directoryToken(hash) })
	if start < 0 {
		return out, refuse(storage.KindInvalid, ErrToken, "sync again without a token")
	}
	for _, e := range entries[start:] {
		if len(out.Members) == limit {
			out.More = true
			break
		}
		card := u.service.entryCard(e)
		out.Members = append(out.Members, collection.Member{Name: card.Name, ETag: card.ETag})
	}
	out.Token = directoryToken(hashes[start+len(out.Members)])
	return out, nil
}

// directoryCards yields the cards of an account's directory that match a query.
func (s *Service) directoryCards(ctx context.Context, account int64, q Query) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		entries, err := s.Directory(ctx, account)
		if err != nil {
			yield(Object{}, err)
			return
		}
		byName, names := map[string]directory.Entry{}, q.Names
		for _, e := range entries {
			byName[entryName(e)] = e
		}
		if names == nil {
			names = slices.Sorted(maps.Keys(byName))
		}
		for _, name := range names {
			e, exists := byName[name]
			if exists && name > q.After && (q.UID == "" || q.UID == entryUID(e)) &&
				!yield(s.entryCard(e), nil) {
				return
			}
		}
	}
}

func entryUID(e directory.Entry) string { return fmt.Sprint("trivet-directory-", e.ID) }

func entryName(e directory.Entry) string { return entryUID(e) + ".vcf" }

func (s *Service) entryCard(e directory.Entry) Object {
	sum := collection.Summary{UID: entryUID(e), Title: cmp.Or(e.Name, e.Address), Addresses: e.Address}
	card := contacts.New(sum.UID, sum.Title)
	card.SetText("EMAIL", e.Address)
	data := card.Bytes()
	return Object{Summary: sum, ID: e.ID, Collection: DirectoryID, Name: entryName(e), Data: data,
		ETag: collection.ETag(data), Size: int64(len(data)), Changed: s.cfg.Now().UTC()}
}
