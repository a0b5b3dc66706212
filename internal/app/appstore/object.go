package appstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"slices"

	"trivet/storage"
)

const chunkSize = 256 << 10

// object is a row of _cf_object.
type object struct {
	Key     string `json:"key"`
	Version string `json:"version"`
	Size    int64  `json:"size"`
	Expires int64  `json:"expires,omitempty"`
	info
}

type info struct {
	ETag      string            `json:"etag"`
	Uploaded  int64             `json:"uploaded"` // Unix milliseconds
	Metadata  json.RawMessage   `json:"metadata,omitempty"`
	Checksums map[string]string `json:"checksums,omitempty"`
	// An object from a multipart upload lists the numbers of its parts. All but the last have PartSize.
	Parts    []int64 `json:"parts,omitempty"`
	PartSize int64   `json:"partSize,omitempty"`
}

const (
	objectColumns = "SELECT name, version, size, expires, info"
	// liveObjects takes a store and the time.
	liveObjects = " FROM _cf_object o WHERE store = $1 AND (expires IS NULL OR expires > $2) "
)

func scanObject(row []any) (*object, error) {
	o := &object{Key: as[string](row[0]), Version: as[string](row[1]), Size: as[int64](row[2]),
		Expires: as[int64](row[3])}
	text := as[string](row[4])
	if len(o.Key)+len(o.Version)+len(text) > 2*maxMetadata || json.Unmarshal([]byte(text), &o.info) != nil {
		return nil, errDamaged
	}
	return o, nil
}

// find returns an object or nil, and the value of a further column.
func (c *call) find(store, name, column string) (*object, any, error) {
	rows, err := c.db.query(c.ctx, storage.ConsistencyLinearizable,
		sql(objectColumns+", "+column+liveObjects+"AND name = $3 LIMIT 1", store, c.db.Now().Unix(), name))
	if len(rows) == 0 {
		return nil, nil, err
	}
	o, err := scanObject(rows[0])
	return o, rows[0][5], err
}

func (c *call) head() (any, error) {
	o, _, err := c.find(c.store, c.Key, "0")
	return o, err
}

// newObject describes the call's body.
func (c *call) newObject() *object {
	sum := md5.Sum(c.body)
	return &object{c.Key, rand.Text(), int64(len(c.body)), c.Expires, info{ETag: hex.EncodeToString(sum[:]),
		Uploaded: c.db.Now().UnixMilli(), Metadata: c.Metadata, Checksums: c.Checksums}}
}

// save returns the statements that put an object in the place of any other with its key.
func (o *object) save(store string) []statement {
	var expires any
	if o.Expires != 0 {
		expires = o.Expires
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // which would exceed the size that is read back
	_ = encoder.Encode(o.info)   // its metadata has been decoded before
	return append(remove(store, o.Key), sql("INSERT INTO _cf_object VALUES ($1, $2, $3, $4, $5, $6)",
		store, o.Key, o.Version, o.Size, expires, string(bytes.TrimSpace(text.Bytes()))))
}

func remove(store, name string) []statement {
	return removeWhere("store = $1 AND name = $2", store, name)
}

func removeWhere(condition string, args ...any) []statement {
	return []statement{
		sql("DELETE FROM _cf_chunk WHERE version IN (SELECT version FROM _cf_object WHERE "+condition+")", args...),
		sql("DELETE FROM _cf_object WHERE "+condition, args...),
	}
}

func saveChunks(version string, part int64, data []byte) (all []statement) {
	for chunk := range slices.Chunk(data, chunkSize) {
		all = append(all, sql("INSERT INTO _cf_chunk VALUES ($1, $2, $3, $4)", version, part, int64(len(all)), chunk))
	}
	return all
}

var hashes = map[string]func() hash.Hash{"md5": md5.New, "sha1": sha1.New, "sha256": sha256.New,
	"sha384": sha512.New384, "sha512": sha512.New}

func (c *call) verifyChecksums() error {
	for name, want := range c.Checksums {
		if hashes[name] == nil {
			return fmt.Errorf("unknown checksum %.20q", name)
		}
		h := hashes[name]()
		h.Write(c.body)
		if hex.EncodeToString(h.Sum(nil)) != want {
			return fmt.Errorf("the %s checksum does not match the value, which was not stored", name)
		}
	}
	return nil
}

// put returns nil if the object does not have IfVersion.
func (c *call) put() (any, error) {
	if err := c.verifyChecksums(); err != nil {
		return nil, err
	}
	var condition []statement
	if c.IfVersion != nil {
		condition = require(c.store, c.Key, *c.IfVersion)
	}
	o := c.newObject()
	err := c.db.write(c.ctx, condition, o.save(c.store), saveChunks(o.Version, 0, c.body))
	if condition != nil && errors.Is(err, errChanged) {
		return nil, nil
	}
	return o, err
}

func (c *call) delete() (any, error) {
	var all []statement
	for _, key := range c.Keys {
		all = append(all, remove(c.store, key)...)
	}
	if all == nil {
		return nil, nil
	}
	return nil, c.db.write(c.ctx, all)
}

// Sweep deletes up to 100,000 expired values and abandoned uploads. Reads ignore them before that.
func (d *Database) Sweep(ctx context.Context) error {
	now := d.Now().Unix()
	for range 500 {
		rows, err := d.query(ctx, "", sql("SELECT store, name FROM _cf_object WHERE expires <= $1 LIMIT 200", now))
		if len(rows) == 0 {
			return err
		}
		var all []statement
		for _, row := range rows {
			all = append(all, removeWhere("store = $1 AND name = $2 AND expires <= $3", row[0], row[1], now)...)
		}
		if err := d.write(ctx, all); err != nil {
			return err
		}
	}
	return nil
}
