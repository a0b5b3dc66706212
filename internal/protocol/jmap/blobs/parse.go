package blobs

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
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
	return jsonstream.Object(func(add func(string, any) error) error {
		p := &parser{view: s.view(ctx, c.User, c.Account), selection: selection, properties: get.Properties}
		parsed, err := p.parseAll(get.IDs)
		if err != nil {
			return err
		}
		err = cmp.Or(add("accountId", args.AccountID), add("parsed", parsed))
		return cmp.Or(err, add("notParsable", p.notParsable), add("notFound", p.notFound))
	}), nil
}

// parser parses the blobs of one call.
type parser struct {
	*view
	selection             *email.Selection
	properties            []string
	notFound, notParsable []string
}

// parseAll returns the property "parsed". That is null if it is empty, so parseAll looks for a first
// message at once. The others are parsed while the property is written.
func (p *parser) parseAll(ids []string) (any, error) {
	for i, id := range ids {
		if err := p.parse(id, func(string, any) error { return nil }); err != nil {
			return nil, err
		}
		if len(p.notFound)+len(p.notParsable) == i {
			return p.members(ids[i:]), nil
		}
	}
	return nil, nil
}

func (p *parser) members(ids []string) jsonstream.Object {
	return func(add func(string, any) error) error {
		for _, id := range ids {
			if err := p.parse(id, add); err != nil {
				return err
			}
		}
		return nil
	}
}

// parse passes a message to add, or notes why the blob is none.
func (p *parser) parse(id string, add func(string, any) error) error {
	defer memory.Scope(p.ctx)()
	p.read = 0
	switch err := cmp.Or(p.ctx.Err(), p.render(id, add)); {
	case errors.Is(err, email.ErrNoBlob):
		p.notFound = append(p.notFound, id)
	case errors.Is(err, email.ErrNotMessage):
		p.notParsable = append(p.notParsable, id)
	case errors.Is(err, email.ErrResponseTooLarge):
		return jmap.Errorf("requestTooLarge", "%v", err)
	default:
		return err
	}
	return nil
}

func (p *parser) render(id string, add func(string, any) error) error {
	b, err := p.open(id)
	if err != nil {
		return err
	}
	defer b.Close()
	raw, err := b.section(p.ctx)
	if err != nil {
		return err
	}
	m, err := email.Scan(id, raw)
	if err != nil {
		return err
	}
	r, known := jmap.Record{}, jmap.Record{"blobId": id, "size": raw.Size()}
	for _, name := range p.properties {
		r[name] = known[name]
	}
	if err := p.selection.Render(p.ctx, m, r); err != nil {
		return err
	}
	return add(id, r)
}
