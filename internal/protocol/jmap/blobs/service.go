// Package blobs serves JMAP's binary data: uploads, downloads and Blob/copy (RFC 8620 section 6), the
// methods of RFC 9404, and Email/parse.
//
// The first letter of a blob id says where the bytes are: G in a stored message, U in an upload,
// any other in a [Source]. Each following "-N" selects a part of the message that precedes it. An id
// proves no right: every use checks the user's access to the message, upload or source.
package blobs

import (
	"context"
	"io"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/internal/mail"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/upload"
)

// URI is the capability of RFC 9404.
const URI = "urn:ietf:params:jmap:blob"

// Source returns a blob that another type of record holds. It fails with KindNotFound unless the
// user may read the blob.
type Source func(ctx context.Context, u *jmap.User, account int64, id string) ([]byte, error)

// Service stores and finds blobs.
type Service struct {
	// Sources maps the first letters of ids to their sources. Fill it before the first request.
	Sources map[string]Source

	uploads   *upload.Store
	mail      *mail.Service
	uploading jmap.Slots
}

// New returns a service without sources.
func New(uploads *upload.Store, messages *mail.Service) *Service {
	return &Service{Sources: map[string]Source{}, uploads: uploads, mail: messages}
}

// Modules returns the modules, which must be added after all that bring shared accounts.
func (s *Service) Modules() []jmap.Module {
	download := strings.Replace(jmap.DownloadPath, "{name}", "{name...}", 1) // some clients leave "/" unescaped
	return []jmap.Module{
		{URI: jmap.Core, Methods: map[string]jmap.Method{"Blob/copy": s.copy}, Routes: map[string]jmap.Route{
			"POST " + jmap.UploadPath: s.serveUpload, "GET " + download: s.serveDownload}},
		{URI: jmap.Mail, Scope: oauth.Mail, Methods: map[string]jmap.Method{"Email/parse": s.parse}},
		{URI: URI, Accounts: allAccounts, Methods: map[string]jmap.Method{
			"Blob/upload": s.upload, "Blob/get": s.get, "Blob/lookup": s.lookup}},
	}
}

var capability = jmap.Record{"maxSizeBlobSet": jmap.MaxSizeUpload, "maxDataSources": maxDataSources,
	"supportedTypeNames": lookupTypes, "supportedDigestAlgorithms": []string{"sha-256", "sha-512", "sha"}}

func allAccounts(_ context.Context, u *jmap.User) (all []jmap.Access, _ error) {
	for _, account := range u.Accounts() { // ReadOnly leaves the decision to the other capabilities
		all = append(all, jmap.Access{Account: account, ReadOnly: true, Value: capability})
	}
	return all, nil
}

// Open finds a blob, or returns [email.ErrNoBlob]. The result holds nothing open.
func (s *Service) Open(ctx context.Context, u *jmap.User, account int64, id string) (email.Blob, error) {
	return s.view(ctx, u, account).find(id)
}

// Keep lets the blobs of an email outlast it, for as long as an upload is kept.
func (s *Service) Keep(ctx context.Context, u *jmap.User, account, content int64) error {
	v := s.view(ctx, u, account)
	b, err := v.open(email.BlobID(content)) // checks the user's right
	if err != nil {
		return err
	}
	b.Close()
	return s.uploads.Keep(ctx, v.place(), content)
}

// put stores an upload, and returns its description.
func (s *Service) put(ctx context.Context, u *jmap.User, account int64, r io.Reader) (jmap.Record, error) {
	digest, size, err := s.uploads.Put(ctx, upload.Place{Uploader: u.Account.ID, Target: account}, r)
	return jmap.Record{"accountId": jmap.AccountID(account), "blobId": "U" + digest, "size": size}, err
}
