package blobs

import (
	"context"
	"errors"
	"slices"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

// metadata lists the properties of RFC 8621 section 4.1.1. Only blobId and size apply to a blob.
var metadata = []string{"id", "blobId", "threadId", "mailboxIds", "keywords", "size", "receivedAt"}

func isMetadata(name string) bool { return slices.Contains(metadata, name) }

// parse implements Email/parse (RFC 8621 section 4.9).
func (s *Service) parse(ctx context.Context, c *jmap.Call) (any, error) {
	var args struct {
		jmap.AccountArgs
		email.BodyArgs
		BlobIDs    []string `json:"blobIds"`
		Properties []string `json:"properties"`
	}
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	get := jmap.GetArgs{IDs: args.BlobIDs, Properties: args.Properties}
	switch err := get.Normalize(c); {
	case err != nil:
		return nil, err
	case get.IDs == nil:
		return nil, jmap.InvalidArguments("blobIds is missing")
	case get.Properties == nil:
		get.Properties = email.DefaultProperties
	}
	selection, err := email.Select(slices.DeleteFunc(slices.Clone(get.Properties), isMetadata), args.BodyArgs)
	if err != nil {
		return nil, jmap.InvalidArguments("%v", err)
	}
	v, parsed := s.view(ctx, c.User, c.Account), jmap.Record{}
	var notFound, notParsable []string
	for _, id := range get.IDs {
		switch record, err := v.render(id, selection, get.Properties); {
		case errors.Is(err, email.ErrNoBlob):
			notFound = append(notFound, id)
		case errors.Is(err, email.ErrNotMessage):
			notParsable = append(notParsable, id)
		case errors.Is(err, email.ErrResponseTooLarge):
			return nil, jmap.Errorf("requestTooLarge", "%v", err)
		case err != nil:
			return nil, err
		default:
			parsed[id] = record
		}
	}
	return jmap.Record{"accountId": args.AccountID, "parsed": nullIfEmpty(parsed),
		"notParsable": notParsable, "notFound": notFound}, nil
}

func (v *view) render(id string, selection *email.Selection, properties []string) (jmap.Record, error) {
	b, err := v.open(id)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	raw, err := b.section()
	if err != nil {
		return nil, err
	}
	m, err := email.Scan(id, raw)
	if err != nil {
		return nil, err
	}
	r, known := jmap.Record{}, jmap.Record{"blobId": id, "size": raw.Size()}
	for _, name := range properties {
		r[name] = known[name]
	}
	return r, selection.Render(m, r)
}
