package blobs

import (
	"bytes"
	"context"
	"io"
	"strconv"
	"strings"

	"trivet/internal/base/memory"
	"trivet/internal/mail"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/internal/protocol/jmap/upload"
	"trivet/storage"
	"trivet/storage/message"
)

const (
	maxNesting = 10        // parts in one id
	maxRead    = 512 << 20 // bytes that one call may read
)

var errTooMuch = jmap.Errorf("requestTooLarge", "the blobs are too large for one call; use several")

// view reads the blobs that a user may see in an account, for one call.
type view struct {
	*Service
	ctx     context.Context
	user    *jmap.User
	account int64
	read    int64
}

func (s *Service) view(ctx context.Context, u *jmap.User, account int64) *view {
	return &view{Service: s, ctx: ctx, user: u, account: account}
}

// metered counts the bytes that are read against maxRead.
type metered struct {
	io.ReaderAt
	view *view
}

func (m metered) ReadAt(p []byte, offset int64) (int, error) {
	if m.view.read += int64(len(p)); m.view.read > maxRead {
		return 0, errTooMuch
	}
	return m.ReaderAt.ReadAt(p, offset)
}

// blob is an open blob: a range of raw, which may have a transfer encoding.
type blob struct {
	io.Closer
	raw       io.ReaderAt
	part      *message.Part
	structure *message.Part // of the blob as a message, if it is known
}

func (b *blob) reader() io.Reader { return email.Decode(b.raw, b.part) }

func (b *blob) size() (int64, error) { return email.DecodedSize(b.raw, b.part) }

// section gives random access to the blob, for which an encoded one is read into memory.
func (b *blob) section(ctx context.Context) (*io.SectionReader, error) {
	if section, ok := b.reader().(*io.SectionReader); ok {
		return section, nil
	}
	if err := memory.Reserve(ctx, 2*b.part.BodySize); err != nil {
		return nil, err
	}
	data, err := io.ReadAll(b.reader())
	return io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), err
}

// descend replaces the blob with one of its parts.
func (b *blob) descend(ctx context.Context, position string) error {
	section, err := b.section(ctx)
	if err != nil {
		return err
	}
	if b.structure == nil {
		m, err := message.ScanParts(section)
		if err != nil {
			return err
		}
		b.structure = m.Root
	}
	leaves := email.Leaves(b.structure)
	n := jmap.ParseID("", position)
	if n == 0 || n > int64(len(leaves)) {
		return email.ErrNoBlob
	}
	b.raw, b.part, b.structure = section, leaves[n-1], nil
	return nil
}

// open returns a blob that the caller must close, or [email.ErrNoBlob].
func (v *view) open(id string) (*blob, error) {
	if !jmap.ValidID(id) || strings.Count(id, "-") > maxNesting {
		return nil, email.ErrNoBlob
	}
	path := strings.Split(id, "-")
	if v.Sources[id[:1]] != nil {
		path = []string{id}
	}
	b, err := v.openWhole(id[:1], path[0])
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, email.ErrNoBlob
	} else if err != nil {
		return nil, err
	}
	for _, position := range path[1:] {
		if err := b.descend(v.ctx, position); err != nil {
			b.Close()
			return nil, err
		}
	}
	return b, nil
}

func (v *view) openWhole(kind, id string) (*blob, error) {
	switch {
	case ContentOf(id) != 0 && v.user.Has(v.account, jmap.Mail):
		return v.openMessage(ContentOf(id))
	case kind == "U":
		file, closer, err := v.uploads.Open(v.ctx, v.place(), id[1:])
		if err != nil {
			return nil, err
		}
		return &blob{closer, metered{file, v}, &message.Part{BodySize: file.Size()}, nil}, nil
	case v.Sources[kind] != nil:
		data, err := v.Sources[kind](v.ctx, v.user, v.account, id)
		r := bytes.NewReader(data)
		return &blob{io.NopCloser(r), metered{r, v}, &message.Part{BodySize: r.Size()}, nil}, err
	}
	return nil, email.ErrNoBlob
}

func (v *view) place() upload.Place {
	return upload.Place{Uploader: v.user.Account.ID, Target: v.account}
}

// openMessage opens an email, or one that has been deleted since [Service.Keep].
func (v *view) openMessage(content int64) (*blob, error) {
	m, err := v.mail.For(v.user.Account).OpenEmail(v.ctx, v.account, content)
	if storage.KindOf(err) == storage.KindNotFound {
		m = &mail.Content{}
		m.Body, err = v.uploads.OpenKept(v.ctx, v.place(), content)
	}
	if err != nil {
		return nil, err
	}
	return &blob{m, metered{m.Body, v}, &message.Part{BodySize: m.Body.Size()}, m.Root}, nil
}

// ContentOf returns the stored message that a blob is or is a part of, or 0.
func ContentOf(id string) int64 {
	id, _, _ = strings.Cut(id, "-")
	if content, _ := strconv.ParseInt(strings.TrimPrefix(id, "G"), 16, 64); email.BlobID(content) == id {
		return content
	}
	return 0
}

// find measures a blob, and returns a way to open it again.
func (v *view) find(id string) (email.Blob, error) {
	b, err := v.open(id)
	if err != nil {
		return email.Blob{}, err
	}
	defer b.Close()
	size, err := b.size()
	return email.Blob{Size: size, Open: func() (io.ReadCloser, error) {
		b, err := v.open(id)
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.Closer
		}{b.reader(), b}, nil
	}}, err
}

// span selects a range of a blob (RFC 9404).
type span struct {
	Offset uint64  `json:"offset"`
	Length *uint64 `json:"length"` // nil: to the end
}

// within returns the part of the range that a blob of some size has, and whether that is all of it.
func (s span) within(size int64) (offset, length int64, complete bool) {
	offset = int64(min(s.Offset, uint64(size)))
	length, complete = size-offset, s.Offset <= uint64(size)
	if s.Length == nil {
		return offset, length, complete
	}
	return offset, int64(min(*s.Length, uint64(length))), complete && *s.Length <= uint64(length)
}

// copyRange writes a range of the blob, which must lie within it, to w.
func (b *blob) copyRange(w io.Writer, offset, length int64) (err error) {
	r := b.reader()
	if seeker, ok := r.(io.Seeker); ok {
		_, err = seeker.Seek(offset, io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, r, offset)
	}
	if err == nil {
		_, err = io.CopyN(w, r, length)
	}
	return err
}
