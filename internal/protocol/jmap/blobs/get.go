package blobs

import (
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"hash"
	"unicode/utf8"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
)

// maxInline limits the data in one response of Blob/get, in bytes.
const maxInline = 16 << 20

var digests = map[string]func() hash.Hash{
	"digest:sha-256": sha256.New, "digest:sha-512": sha512.New, "digest:sha": sha1.New,
}

type getArgs struct {
	jmap.GetArgs
	span
	inline int64 // bytes of data in the response so far
}

// get implements Blob/get (RFC 9404 section 4.2).
func (s *Service) get(ctx context.Context, c *jmap.Call) (any, error) {
	var args getArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	switch err := args.Allow(append(jmap.SortedKeys(digests), "data", "data:asText", "data:asBase64", "size")...); {
	case err != nil:
		return nil, err
	case args.IDs == nil:
		return nil, jmap.InvalidArguments("ids is missing")
	case args.Properties == nil:
		args.Properties = []string{"data", "size"}
	}
	v := s.view(ctx, c.User, c.Account)
	var records []jmap.Record
	notFound := []string{}
	for _, id := range args.IDs {
		switch record, err := v.describe(id, &args); {
		case errors.Is(err, email.ErrNoBlob):
			notFound = append(notFound, id)
		case err != nil:
			return nil, err
		default:
			records = append(records, record)
		}
	}
	return &jmap.GetResponse{AccountID: args.AccountID, List: jsonstream.ListOf(records),
		NotFound: func() []string { return notFound }}, nil
}

func (v *view) describe(id string, args *getArgs) (jmap.Record, error) {
	b, err := v.open(id)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	size, err := b.size()
	offset, length, complete := args.within(size)
	r := jmap.Record{"id": id}
	if args.Wants("size") {
		r["size"] = size
	}
	if !complete {
		r["isTruncated"] = true
	}
	for name, newHash := range digests {
		if args.Wants(name) && err == nil {
			h := newHash()
			err = b.copyRange(h, offset, length)
			r[name] = base64.StdEncoding.EncodeToString(h.Sum(nil))
		}
	}
	if err != nil || !args.Wants("data") && !args.Wants("data:asText") && !args.Wants("data:asBase64") {
		return r, err
	}
	if args.inline += length; args.inline > maxInline {
		return nil, jmap.Errorf("requestTooLarge", "more than %d MiB of data; use downloadUrl", maxInline>>20)
	}
	if err := memory.Reserve(v.ctx, 4*length); err != nil {
		return nil, err
	}
	var data bytes.Buffer
	err = b.copyRange(&data, offset, length)
	args.addData(r, data.Bytes())
	return r, err
}

func (a *getArgs) addData(r jmap.Record, data []byte) {
	isText := utf8.Valid(data)
	if a.Wants("data:asBase64") || a.Wants("data") && !isText {
		r["data:asBase64"] = base64.StdEncoding.EncodeToString(data)
	}
	switch {
	case !a.Wants("data") && !a.Wants("data:asText"):
	case isText:
		r["data:asText"] = string(data)
	default:
		r["data:asText"], r["isEncodingProblem"] = nil, true
	}
}
