package jmapcontacts

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/jscontact"
	"trivet/storage"
	"trivet/storage/collection"
)

var (
	errNoBlob   = &storage.Error{Op: "open blob", Kind: storage.KindNotFound}
	errTooLarge = jmap.Errorf("tooLarge", "a card may have 2 MiB, with its images in base64")
)

// splitDataURI returns the parts of a data URI in base64, or nothing.
func splitDataURI(uri any) (mediaType, encoded string) {
	text, _ := uri.(string)
	if rest, inline := strings.CutPrefix(text, "data:"); inline {
		mediaType, encoded, _ = strings.Cut(rest, ";base64,")
	}
	return strings.Clone(mediaType), encoded
}

// blobID names a card's inline medium by its content, so the id never stands for other bytes.
func (c card) blobID(uri string) string {
	return jmap.FormatID(BlobPrefix, c.ID) + "_" + collection.ETag([]byte(uri))
}

// inline returns the card's data URIs by their blob ids.
func (c card) inline() map[string]string {
	uris := map[string]string{}
	for _, uri := range jscontact.Texts(c.json, "media", "*", "uri") {
		if _, encoded := splitDataURI(uri); encoded != "" {
			uris[c.blobID(uri)] = uri
		}
	}
	return uris
}

// withBlobs returns the media with a blob id in place of each data URI.
func (c card) withBlobs(media jmap.Record) jmap.Record {
	media = maps.Clone(media)
	for key, value := range media {
		entry, _ := value.(jmap.Record)
		if mediaType, encoded := splitDataURI(entry["uri"]); encoded != "" {
			entry = maps.Clone(entry)
			entry["blobId"], entry["mediaType"] = c.blobID(entry["uri"].(string)), mediaType
			delete(entry, "uri")
			media[key] = entry
		}
	}
	return media
}

// Blob returns the bytes of a card's inline medium. It fails with KindNotFound unless the user may
// read the card.
func (s *Service) Blob(ctx context.Context, u *jmap.User, account int64, id string) ([]byte, error) {
	if !u.Has(account, jmap.Contacts) {
		return nil, errNoBlob
	}
	v, err := s.open(ctx, u, account)
	if err != nil {
		return nil, err
	}
	number, _, _ := strings.Cut(strings.TrimPrefix(id, BlobPrefix), "_")
	c, err := v.card(cardPrefix + number)
	if err != nil && !errors.Is(err, jmap.ErrNotFound) {
		return nil, err
	}
	_, encoded := splitDataURI(c.inline()[id])
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || len(data) == 0 {
		return nil, errNoBlob
	}
	return data, nil
}

// embedBlobs replaces each blob id in a client's media with a data URI.
func (v *view) embedBlobs(value any, base card) (err error) {
	media, _ := value.(jmap.Record)
	known, size := base.inline(), 0
	for _, value := range media {
		entry, _ := value.(jmap.Record)
		if entry["blobId"] == nil {
			continue
		}
		id, _ := entry["blobId"].(string)
		if entry["uri"] != nil {
			return jmap.InvalidProperties("a medium has either a uri or a blobId", "media")
		}
		if known[id] == "" {
			if known[id], err = v.dataURI(v.call.ID(id), entry); err != nil {
				return err
			}
		}
		if size += len(known[id]); size > collection.MaxObjectSize {
			return errTooLarge
		}
		entry["uri"] = known[id]
		delete(entry, "blobId")
		delete(entry, "mediaType")
	}
	return nil
}

func (v *view) dataURI(id string, entry jmap.Record) (string, error) {
	found, err := v.OpenBlob(v.ctx, v.call.User, v.owner, id)
	if errors.Is(err, email.ErrNoBlob) {
		return "", jmap.InvalidProperties("there is no such blob; upload it again", "media")
	} else if err != nil {
		return "", err
	}
	blob, err := found.Open()
	if err != nil {
		return "", err
	}
	defer blob.Close()
	data, err := io.ReadAll(io.LimitReader(blob, collection.MaxObjectSize)) // too large, once encoded
	mediaType := http.DetectContentType(data)
	claimed, _ := entry["mediaType"].(string)
	if entry["kind"] != "photo" {
		mediaType = cmp.Or(claimed, mediaType)
	} else if err == nil && !strings.HasPrefix(mediaType, "image/") {
		err = jmap.InvalidProperties("a photo must be JPEG, PNG, GIF or WebP", "media")
	}
	return "data:" + mediaType + ";base64," + base64.StdEncoding.EncodeToString(data), err
}
