package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
)

// Contents are the parts of a backup, one behind the other. Each object is read once, and its octets are checked; those that will be
// needed again are kept in files without a name.
type Contents struct {
	r      *Repository
	ctx    context.Context
	index  *index
	folder string // for the files
	size   int64

	blobs    []opened // as index.Blobs
	part, at int      // the next piece
	rest     []byte   // of the last one
}

// opened is what is left of a blob to be read.
type opened struct {
	left int      // pieces
	data []byte   // while it is used for the first time
	file *os.File // afterwards
}

// Read opens a backup. folder has room for some hundred megabytes.
func (r *Repository) Read(ctx context.Context, b Backup, folder string) (*Contents, error) {
	x, err := r.open(ctx, b)
	if err != nil {
		return nil, err
	}
	c := &Contents{r: r, ctx: ctx, index: x, folder: folder, size: b.Size, blobs: make([]opened, len(x.Blobs))}
	for _, p := range x.Parts {
		for _, piece := range p.Pieces {
			c.blobs[piece.Blob].left++
		}
	}
	return c, nil
}

// Notes are what Finish was given.
func (c *Contents) Notes() []byte { return c.index.Notes }

// Size is how many octets Read gives.
func (c *Contents) Size() int64 { return c.size }

// Read implements [io.Reader].
func (c *Contents) Read(p []byte) (int, error) {
	for len(c.rest) == 0 {
		if c.part == len(c.index.Parts) {
			return 0, io.EOF
		}
		part := c.index.Parts[c.part]
		if c.at == len(part.Pieces) {
			c.part, c.at = c.part+1, 0
			continue
		}
		var err error
		if c.rest, err = c.piece(part.Pieces[c.at]); err != nil {
			return 0, fmt.Errorf("read %s of the backup: %w", part.Name, err)
		}
		c.at++
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

// Close gives the files back.
func (c *Contents) Close() error {
	var errs []error
	for i := range c.blobs {
		errs = append(errs, c.blobs[i].close())
	}
	return errors.Join(errs...)
}

func (o *opened) close() error {
	file := o.file
	o.file, o.data = nil, nil
	if file == nil {
		return nil
	}
	return file.Close()
}

// piece reads one piece, and holds it against its hash.
func (c *Contents) piece(p piece) ([]byte, error) {
	o := &c.blobs[p.Blob]
	stored, err := c.stored(o, p)
	if err != nil {
		return nil, err
	}
	data, err := c.r.decodePiece(c.index, p, stored)
	if err != nil {
		return nil, err
	}
	if o.left--; o.left == 0 {
		return data, o.close()
	}
	return data, nil
}

// stored reads the octets of a piece as they are kept.
func (c *Contents) stored(o *opened, p piece) ([]byte, error) {
	if o.file == nil {
		if err := c.load(o, c.index.Blobs[p.Blob].Sum); err != nil {
			return nil, err
		}
	}
	if o.file == nil { // it is used once
		return p.within(o.data)
	}
	data := make([]byte, p.Stored)
	_, err := o.file.ReadAt(data, int64(p.Offset))
	return data, err
}

// load gets a blob from the store.
func (c *Contents) load(o *opened, name sum) error {
	data, err := c.r.readBlob(c.ctx, c.index, name)
	if err != nil {
		return err
	}
	if o.left == 1 {
		o.data = data
		return nil
	}
	if o.file, err = os.CreateTemp(c.folder, ""); err != nil {
		return err
	}
	if err := os.Remove(o.file.Name()); err != nil {
		return err
	}
	_, err = o.file.Write(data)
	return err
}

// readBlob gets a blob from the store, and decrypts it.
func (r *Repository) readBlob(ctx context.Context, x *index, name sum) ([]byte, error) {
	data, err := getChecked(ctx, r.store, name, maxBlobObject)
	if err == nil && len(x.Keys) > 0 {
		data, err = r.keys.open(data)
	}
	return data, err
}

var errMisfit = errors.New("the index does not fit")

// within returns the stored bytes of the piece in its blob.
func (p piece) within(blob []byte) ([]byte, error) {
	end := int64(p.Offset) + int64(p.Stored)
	if end > int64(len(blob)) {
		return nil, errMisfit
	}
	return blob[p.Offset:end], nil
}

// decodePiece decompresses the stored bytes of a piece, and checks them against its hash.
func (r *Repository) decodePiece(x *index, p piece, data []byte) (_ []byte, err error) {
	if p.Stored != p.Size {
		if data, err = r.codec.decoder.DecodeAll(data, make([]byte, 0, p.Size)); err != nil {
			return nil, err
		}
	}
	if sha256.Sum256(data) != p.Sum {
		return nil, fmt.Errorf("a piece in %s is damaged", x.Blobs[p.Blob].Sum.object())
	}
	return data, nil
}
