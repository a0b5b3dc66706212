package mailbox

import (
	"context"
	"io"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/packed"
	"trivet/storage/engine"
	"trivet/storage/message"
	"trivet/storage/search"
)

// SearchQuery describes the text that a message must contain.
type SearchQuery = search.Query

// SearchFileMark is a token in the indexed text of every message with an attachment, image or
// enclosed message. It is in [search.Files] only if [message.Part.HasFile] is true.
const SearchFileMark = filter.FileMark

// Narrow returns, in ascending order, the UIDs in a mailbox that may match q or are not yet indexed
// on this node. ok is false if the index cannot narrow the search.
func (s *Store) Narrow(
	ctx context.Context, mailbox int64, q SearchQuery,
) (uids []uint32, ok bool, err error) {
	if !q.Narrows() || s.index.Mark() == 0 {
		return nil, false, nil
	}
	var all []uint32
	var ids, kept []int64
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(
			"SELECT uid, message_id FROM mailbox_message WHERE mailbox_id = "+liveMailbox+" ORDER BY uid",
			func(st *sqlite.Stmt) bool {
				all, ids = append(all, uint32(st.ColumnInt64(0))), append(ids, st.ColumnInt64(1))
				return true
			}, mailbox)
	})
	if err == nil {
		kept, err = s.index.Filter(q, slices.Sorted(slices.Values(ids)))
	}
	for i, id := range ids {
		if _, found := slices.BinarySearch(kept, id); found {
			uids = append(uids, all[i])
		}
	}
	return uids, err == nil, engine.ReadError("search the index", err)
}

// Index returns the search index of a store, for the parts that search all mailboxes.
func Index(s *Store) *search.Index { return s.index }

// SearchStatus describes the progress of this node's search index.
type SearchStatus struct {
	search.Status
	Waiting int64 // messages that are not in it, at most [MaxWaiting]; searches read them
	// Since is roughly when the oldest unindexed message arrived. It is zero if there is none or it
	// arrived more than an hour ago.
	Since time.Time
}

// MaxWaiting caps [SearchStatus.Waiting].
const MaxWaiting = 1_000_000

// SearchStatus returns the progress of this node's search index.
func (s *Store) SearchStatus(ctx context.Context) (SearchStatus, error) {
	st := SearchStatus{Status: s.index.Status()}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		first := int64(0)
		_, err := c.Row(`SELECT count(*), ifnull(min(id), 0) FROM (SELECT id FROM message
			WHERE id > ? ORDER BY id LIMIT ?)`, func(row *sqlite.Stmt) {
			st.Waiting, first = row.ColumnInt64(0), row.ColumnInt64(1)
		}, st.Mark, MaxWaiting)
		if err != nil || st.Waiting == 0 {
			return err
		}

		st.Since, err = engine.StoredAt(c, first)
		return err
	})
	return st, engine.ReadError("read the search index status", err)
}

// indexSource supplies stored messages to the search index.
type indexSource struct {
	s     *Store
	asked time.Time // last call of Busy
	then  uint64    // applied log index at that time
}

// busyRate is the number of commands per second above which indexing pauses. Indexing 10,000
// messages takes a CPU-second, which incoming mail needs more.
const busyRate = 200

// Now gives the index the node's clock.
func (src *indexSource) Now() time.Time { return src.s.engine.Now() }

// Busy implements [search.Source].
func (src *indexSource) Busy() bool {
	now, applied := time.Now(), src.s.engine.Machine().Applied()
	rate := float64(int64(applied-src.then)) / now.Sub(src.asked).Seconds()
	src.asked, src.then = now, applied
	return rate > busyRate
}

// After implements [search.Source]. Message IDs grow with the log, so an id beyond the applied log
// means that an older state was restored and the index must be rebuilt.
func (src *indexSource) After(ctx context.Context, id int64, limit int) ([]int64, error) {
	var ids []int64
	var last uint64
	var gap int64
	err := src.s.engine.Read(ctx, func(c *engine.Conn) error {
		err := c.Rows("SELECT id FROM message WHERE id > ? ORDER BY id LIMIT ?",
			func(st *sqlite.Stmt) bool {
				ids = append(ids, st.ColumnInt64(0))
				return true
			}, id, limit)
		if err == nil && len(ids) == 0 {
			last, err = engine.ReadApplied(c)
		}
		if err == nil && len(ids) == 0 && id > engine.FirstID(last+1) {
			gap, err = engine.ReadIDGap(c)
		}
		return err
	})
	if err == nil && len(ids) == 0 && id > engine.FirstID(last+1)+gap {
		return nil, search.ErrOther
	}
	return ids, engine.ReadError("list messages", err)
}

// Read implements [search.Source].
func (src *indexSource) Read(ctx context.Context, id int64, add search.Adder) error {
	return ReadText(ctx, src.s, id, add)
}

// TextSink receives the text of a message, like [search.Adder].
type TextSink interface {
	String(f search.Field, text string)
	Reader(ctx context.Context, f search.Field, r io.Reader) error
	Any()
}

// ReadText passes all of a message's searchable text to add.
func ReadText(ctx context.Context, s *Store, id int64, add TextSink) error {
	src := &indexSource{s: s}
	var envelope, structure []byte
	ref := engine.BodyRef{MessageID: id}
	err := src.s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT envelope, structure, size FROM message WHERE id = ?",
			func(st *sqlite.Stmt) {
				envelope, structure = engine.ColumnBytes(st, 0), engine.ColumnBytes(st, 1)
				ref.Size = st.ColumnInt64(2)
			}, id)
		return err
	})
	if err != nil {
		return engine.ReadError("index a message", err)
	}
	if structure == nil {
		return nil // collected meanwhile
	}
	err = src.read(ctx, ref, envelope, structure, add)
	switch {
	case err == nil, ctx.Err() != nil:
		return ctx.Err()
	case engine.KindOf(err) == engine.KindNotFound, engine.KindOf(err) == engine.KindUnavailable:
		return err
	}
	src.s.engine.Logger().Warn("cannot index a message; searches will scan it instead", "message", id,
		"error", err)
	add.Any()
	return nil
}

func (src *indexSource) read(
	ctx context.Context, ref engine.BodyRef, envelope, structure []byte, add TextSink,
) error {
	e, err := message.ReadEnvelope(envelope, structure)
	if err != nil {
		return err
	}
	root, err := message.ParseStructure(structure)
	if err != nil {
		return err
	}
	indexEnvelope(e, add)
	if err := indexFiles(structure, add); err != nil {
		return err
	}
	body, err := src.s.engine.OpenRef(ctx, ref)
	if err != nil {
		return err
	}
	defer body.Close()
	indexHeader(body, root, add)
	var documents message.Documents
	root.Walk(func(p *message.Part) bool {
		err = indexPart(ctx, cancellableBody{ctx, body}, p, &documents, add)
		return err == nil
	})
	return err
}

// cancellableBody fails once its context has ended. A stopping node waits for the indexer, whose low
// priority can stretch a large part to many seconds on a busy machine.
type cancellableBody struct {
	ctx  context.Context
	body io.ReaderAt
}

// ReadAt implements [io.ReaderAt].
func (b cancellableBody) ReadAt(p []byte, offset int64) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.body.ReadAt(p, offset)
}

func indexEnvelope(e *message.Envelope, add TextSink) {
	add.String(search.Subject, message.DecodeHeader(e.Subject))
	field := search.Sender
	for _, list := range [][]message.Address{e.From, e.To, e.Cc, e.Bcc} {
		text := message.DecodeHeader(SearchAddressText(list))
		add.String(field, text)
		add.String(search.Text, text)
		field = search.Recipients
	}
}

// indexFiles indexes file names in their displayed form, which may differ from the stored form.
func indexFiles(structure []byte, add TextSink) error {
	root, err := message.ReadStructure(structure)
	if err != nil {
		return err
	}
	if root.HasFile() {
		add.String(search.Files, SearchFileMark)
	}
	root.Walk(func(p *message.Part) bool {
		add.String(search.Files, p.Filename())
		return true
	})
	return nil
}

// SearchAddressText formats addresses as in a header, so that a query containing both a name and an
// address matches.
func SearchAddressText(list []message.Address) string { return filter.AddressText(list) }

func indexHeader(body io.ReaderAt, p *message.Part, add TextSink) {
	header, err := filter.ReadHeader(body, p)
	if err != nil {
		add.Any()
		return
	}
	charset := p.BodyCharset()
	for f := range message.Fields(header) {
		value := message.DecodeRaw(charset, f.Value())
		add.String(search.Text, message.DecodeHeader(value))
		add.String(search.Text, message.DecodeHeader(string(f.Name)+": "+value))
	}
}

func indexPart(
	ctx context.Context, body io.ReaderAt, p *message.Part, documents *message.Documents,
	add TextSink,
) error {
	if p.Attachment() || p.Enclosed() || p.Type == "image" {
		add.String(search.Text, SearchFileMark)
	}
	if name := p.Filename(); name != "" {
		add.String(search.Text, SearchFileMark+name)
	}
	switch {
	case p.Enclosed() && len(p.Children) > 0:
		indexHeader(body, p.Children[0], add)
		return nil
	case packed.Is(p):
		c, err := packed.Read(body, p)
		add.String(search.Body, c.Searched(documents))
		for _, f := range c.Files {
			add.String(search.Files, f.Name)
		}
		return err
	case p.IsDocument():
		text, err := documents.Text(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
		add.String(search.Body, text)
		return err
	case p.Type != "text":
		return nil
	}
	text := func() io.Reader {
		return message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
	}
	if p.Subtype != "html" {
		return add.Reader(ctx, search.Body, text())
	}
	visible := message.TextFromHTML(text(), filter.MaxHTML)
	if err := ctx.Err(); err != nil {
		return err
	}
	add.String(search.Body, visible)
	return add.Reader(ctx, search.Text, text())
}
