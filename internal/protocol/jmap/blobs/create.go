package blobs

import (
	"bytes"
	"context"
	"errors"

	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

const maxDataSources = 100

var errTooLarge = jmap.Errorf("tooLarge", "a blob can have at most %d bytes, from %d sources",
	jmap.MaxSizeUpload, maxDataSources)

// checkCreations refuses a call that may not create n blobs.
func checkCreations(c *jmap.Call, n int) error {
	if n > jmap.MaxObjectsInSet {
		return jmap.Errorf("requestTooLarge", "more than %d blobs; use several calls", jmap.MaxObjectsInSet)
	}
	return c.Writable()
}

func nullIfEmpty(r jmap.Record) jmap.Record {
	if len(r) == 0 {
		return nil
	}
	return r
}

// copy implements Blob/copy (RFC 8620 section 6.3).
func (s *Service) copy(ctx context.Context, c *jmap.Call) (any, error) {
	var args struct {
		jmap.AccountArgs
		FromAccountID string   `json:"fromAccountId"`
		BlobIDs       []string `json:"blobIds"`
	}
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	from, err := c.FromAccount(args.FromAccountID)
	if err == nil {
		err = checkCreations(c, len(args.BlobIDs))
	}
	if err != nil {
		return nil, err
	}
	v, copied, notCopied := s.view(ctx, c.User, from), jmap.Record{}, jmap.Record{}
	for _, id := range args.BlobIDs {
		if stored, err := v.copyTo(c.Account, c.ID(id)); err != nil {
			notCopied[c.ID(id)] = c.SetError(err)
		} else {
			copied[c.ID(id)] = stored["blobId"]
		}
	}
	return jmap.Record{"fromAccountId": args.FromAccountID, "accountId": args.AccountID,
		"copied": nullIfEmpty(copied), "notCopied": nullIfEmpty(notCopied)}, nil
}

func (v *view) copyTo(account int64, id string) (jmap.Record, error) {
	found, err := v.find(id)
	switch {
	case errors.Is(err, email.ErrNoBlob):
		return nil, jmap.ErrNotFound
	case err != nil:
		return nil, err
	case found.Size > jmap.MaxSizeUpload:
		return nil, errTooLarge
	}
	r, err := found.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return v.put(v.ctx, v.user, account, r)
}

// dataSource is a DataSourceObject of RFC 9404.
type dataSource struct {
	Text   *string `json:"data:asText"`
	Base64 *[]byte `json:"data:asBase64"`
	BlobID string  `json:"blobId"`
	span
}

// upload implements Blob/upload (RFC 9404 section 4.1).
func (s *Service) upload(ctx context.Context, c *jmap.Call) (any, error) {
	var args struct {
		jmap.AccountArgs
		Create map[string]jmap.Object `json:"create"`
	}
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	if err := checkCreations(c, len(args.Create)); err != nil {
		return nil, err
	}
	v := s.view(ctx, c.User, c.Account)
	creations := &jmap.SetArgs{Create: args.Create}
	if err := creations.Normalize(); err != nil {
		return nil, err
	}
	r, err := c.Set(creations, jmap.Setter{References: sourceIDs,
		State:  func() (string, error) { return "", nil },
		Create: func(o jmap.Object) (jmap.Record, error) { return v.concatenate(c, o) }})
	if err != nil {
		return nil, err
	}
	return jmap.Record{"accountId": args.AccountID, "created": r.Created, "notCreated": r.NotCreated}, nil
}

func sourceIDs(o jmap.Object) (ids []string) {
	var sources []dataSource
	_ = jmap.Unmarshal(o["data"], &sources) // concatenate reports the error
	for _, source := range sources {
		ids = append(ids, source.BlobID)
	}
	return ids
}

func (v *view) concatenate(c *jmap.Call, o jmap.Object) (jmap.Record, error) {
	var sources []dataSource
	var mediaType *string
	switch err := o.Decode(jmap.Record{"data": &sources, "type": &mediaType}); {
	case err != nil:
		return nil, err
	case sources == nil:
		return nil, jmap.InvalidProperties("data is missing", "data")
	case len(sources) > maxDataSources:
		return nil, errTooLarge
	}
	var data bytes.Buffer
	for _, source := range sources {
		source.BlobID = c.ID(source.BlobID)
		if err := v.appendSource(&data, source); err != nil {
			return nil, err
		}
	}
	if data.Len() > jmap.MaxSizeUpload {
		return nil, errTooLarge
	}
	stored, err := v.put(v.ctx, v.user, v.account, &data)
	stored["id"], stored["type"] = stored["blobId"], mediaType
	return stored, err
}

func (v *view) appendSource(data *bytes.Buffer, s dataSource) error {
	switch s {
	case dataSource{}:
	case dataSource{Text: s.Text}:
		data.WriteString(*s.Text)
		return nil
	case dataSource{Base64: s.Base64}:
		data.Write(*s.Base64)
		return nil
	case dataSource{BlobID: s.BlobID, span: s.span}:
		return v.appendBlob(data, s)
	}
	return jmap.InvalidProperties("a source has exactly one of data:asText, data:asBase64 and blobId", "data")
}

func (v *view) appendBlob(data *bytes.Buffer, s dataSource) error {
	b, err := v.open(s.BlobID)
	if errors.Is(err, email.ErrNoBlob) {
		return NotFound(s.BlobID)
	} else if err != nil {
		return err
	}
	defer b.Close()
	size, err := b.size()
	offset, length, complete := s.within(size)
	switch {
	case err != nil:
		return err
	case !complete:
		return jmap.InvalidProperties("the range extends past the end of "+s.BlobID, "data")
	case int64(data.Len())+length > jmap.MaxSizeUpload:
		return errTooLarge
	}
	if err := memory.Reserve(v.ctx, 3*length); err != nil {
		return err
	}
	data.Grow(int(length) + bytes.MinRead)
	return b.copyRange(data, offset, length)
}

// NotFound returns the SetError for a record that refers to missing blobs.
func NotFound(ids ...string) *jmap.Error {
	return &jmap.Error{Type: "blobNotFound", Description: email.ErrNoBlob.Error(), Extra: jmap.Record{"notFound": ids}}
}
