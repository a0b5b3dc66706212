package appstore

import (
	"cmp"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// An upload is an expiring object in a store of its own. Its version is the upload's id and owns the
// chunks of all parts, so completing it copies no bytes. Each part also has a row without chunks.
const (
	uploadLifetime = 7 * 24 * time.Hour
	minPartSize    = 5 << 20
)

var errNoUpload = errors.New("the multipart upload does not exist; it was completed or aborted, or has expired")

// part is an R2UploadedPart.
type part struct {
	Number int64  `json:"partNumber"`
	ETag   string `json:"etag"`
}

func (c *call) uploadStore() string { return "upload:" + c.Upload + ":" + c.store }
func (c *call) partStore() string   { return "parts:" + c.Upload }

func (c *call) createUpload() (any, error) {
	o := c.newObject()
	c.Upload, o.Expires = o.Version, c.db.Now().Add(uploadLifetime).Unix()
	return c.Upload, c.db.write(c.ctx, o.save(c.uploadStore()))
}

func (c *call) upload() (*object, error) {
	o, _, err := c.find(c.uploadStore(), c.Key, "0")
	if o == nil {
		return nil, cmp.Or(err, errNoUpload)
	}
	return o, nil
}

// whileOpen runs statements unless the upload has ended.
func (c *call) whileOpen(statements ...[]statement) error {
	return c.db.write(c.ctx, require(c.uploadStore(), c.Key, c.Upload), slices.Concat(statements...))
}

func (c *call) dropChunks(first, last int64) []statement {
	return []statement{sql("DELETE FROM _cf_chunk WHERE version = $1 AND part BETWEEN $2 AND $3", c.Upload, first, last)}
}

func (c *call) putPart() (any, error) {
	number := cmp.Or(c.Parts...).Number
	if number < 1 || number > maxKeys {
		return nil, fmt.Errorf("a part's number must be from 1 to %d", maxKeys)
	}
	upload, err := c.upload()
	if err != nil {
		return nil, err
	}
	o := c.newObject()
	o.Key, o.Expires = strconv.FormatInt(number, 10), upload.Expires
	return part{number, o.ETag},
		c.whileOpen(c.dropChunks(number, number), o.save(c.partStore()), saveChunks(c.Upload, number, c.body))
}

// abortUpload does nothing to an upload that has ended.
func (c *call) abortUpload() (any, error) {
	err := c.whileOpen(remove(c.uploadStore(), c.Key), removeWhere("store = $1", c.partStore()))
	if errors.Is(err, errChanged) {
		return nil, nil
	}
	return nil, err
}

func (c *call) completeUpload() (any, error) {
	o, err := c.upload()
	if err != nil {
		return nil, err
	}
	parts, err := c.chosenParts()
	if err != nil {
		return nil, err
	}
	var all []statement
	sums, last := md5.New(), int64(0)
	for i, p := range parts {
		number := c.Parts[i].Number
		all = append(append(all, require(c.partStore(), p.Key, p.Version)...), c.dropChunks(last+1, number-1)...)
		sum, _ := hex.DecodeString(p.ETag) // putPart has encoded it
		sums.Write(sum)
		o.Size, o.Parts, last = o.Size+p.Size, append(o.Parts, number), number
	}
	o.ETag, o.PartSize = fmt.Sprintf("%x-%d", sums.Sum(nil), len(parts)), parts[0].Size
	o.Uploaded, o.Expires = c.db.Now().UnixMilli(), 0
	all = append(all, sql("DELETE FROM _cf_object WHERE store IN ($1, $2)", c.uploadStore(), c.partStore()))
	return o, c.whileOpen(all, c.dropChunks(last+1, maxKeys), o.save(c.store))
}

// chosenParts sorts the parts that the call names, and returns their rows.
func (c *call) chosenParts() (chosen []*object, _ error) {
	stored, err := c.listOf(c.partStore(), listOptions{Limit: maxKeys})
	if err != nil || len(c.Parts) == 0 {
		return nil, cmp.Or(err, errors.New("an upload needs at least one part"))
	}
	byNumber := map[string]*object{}
	for _, o := range stored.Objects {
		byNumber[o.Key] = o
	}
	slices.SortFunc(c.Parts, func(a, b part) int { return cmp.Compare(a.Number, b.Number) })
	for i, p := range c.Parts {
		o := byNumber[strconv.FormatInt(p.Number, 10)]
		if o == nil || o.ETag != p.ETag {
			return nil, fmt.Errorf("part %d is named twice, or was not uploaded with this etag", p.Number)
		}
		delete(byNumber, o.Key)
		if chosen = append(chosen, o); i < len(c.Parts)-1 && (o.Size < minPartSize || o.Size != chosen[0].Size) {
			return nil, errors.New("all parts but the last must have the same size, of at least 5 MiB")
		}
	}
	return chosen, nil
}
