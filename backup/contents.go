package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"trivet/internal/base/crypt"
)

// Contents reads the parts of a backup in sequence. Each object is fetched once and verified.
// Objects that will be needed again are kept in unlinked temporary files.
type Contents struct {
	r      *Repository
	ctx    context.Context
	index  *index
	folder string // directory for temporary files
	size   int64

	blobs    []opened // parallel to index.Blobs
	part, at int      // position of the next piece
	rest     []byte   // unread bytes of the current piece
}

// opened holds a blob until its last piece has been read.
type opened struct {
	left int        // pieces not yet read
	data []byte     // the blob, if only one piece of it is needed
	file crypt.File // the blob, if several pieces are needed
}

// Read opens a backup for sequential reading. The directory folder needs a few hundred megabytes
// free for temporary files.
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

// Notes returns the notes that were passed to [Writer.Finish].
func (c *Contents) Notes() []byte { return c.index.Notes }

// Size returns the total length of the contents in bytes.
func (c *Contents) Size() int64 { return c.size }

// SplitAfter ends the contents with the part of a name, and returns the later parts for random
// access. It must precede reading and downloading.
func (c *Contents) SplitAfter(name string) *Archive {
	rest := *c.index
	n := 1 + slices.IndexFunc(rest.Parts, func(p part) bool { return p.Name == name })
	c.index.Parts, rest.Parts = rest.Parts[:n], rest.Parts[n:]
	for _, p := range rest.Parts {
		c.size -= p.Size
		for _, piece := range p.Pieces {
			c.blobs[piece.Blob].left--
		}
	}
	return c.r.archiveOf(c.ctx, &rest)
}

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

// Close releases the temporary files.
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

// piece reads one piece and verifies its hash.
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

// stored returns a piece in its stored, possibly compressed, form.
func (c *Contents) stored(o *opened, p piece) ([]byte, error) {
	if o.file == nil {
		if err := c.load(o, c.index.Blobs[p.Blob].Sum); err != nil {
			return nil, err
		}
	}
	if o.file == nil { // the blob is in memory
		return p.within(o.data)
	}
	data := make([]byte, p.Stored)
	_, err := o.file.ReadAt(data, int64(p.Offset))
	return data, err
}

// load fetches a blob, and spools it to a file if several of its pieces are needed.
func (c *Contents) load(o *opened, name sum) error {
	data, err := c.r.readBlob(c.ctx, c.index, name)
	if err != nil {
		return err
	}
	if c.index.downloaded != "" { // make room for the restored state
		if err := c.index.downloaded.Delete(c.ctx, name.object()); err != nil {
			return err
		}
	}
	if o.left == 1 {
		o.data = data
		return nil
	}
	if o.file, err = crypt.Spool(c.folder, ""); err != nil {
		return err
	}
	_, err = o.file.Write(data)
	return err
}

// readBlob gets a blob from the store, and decrypts it.
func (r *Repository) readBlob(ctx context.Context, x *index, name sum) ([]byte, error) {
	data, err := r.getBlob(ctx, x, name)
	if err == nil && len(x.Keys) > 0 {
		data, err = r.keys.open(data)
	}
	return data, err
}

var errIndexMismatch = errors.New("the index does not match the stored data")

// within returns the stored bytes of the piece in its blob.
func (p piece) within(blob []byte) ([]byte, error) {
	end := int64(p.Offset) + int64(p.Stored)
	if end > int64(len(blob)) {
		return nil, errIndexMismatch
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
