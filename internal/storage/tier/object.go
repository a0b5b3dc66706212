package tier

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// An object is a sequence of records, one for each body. A record has the stored length of each
// chunk as a big-endian uint32, and then the chunks, compressed with zstd and sealed with
// AES-256-GCM. The nonce is the message's ID and the chunk's number; no key is used for two objects.
type object struct {
	place
	id       int64
	name     string
	key, sum [32]byte
	size     int64
	lost     bool
}

const (
	lengthBytes   = 4
	objectColumns = placeColumns + ", o.id, name, key, sum, o.size, lost"
	objectTables  = "tier_object o JOIN tier_place USING (folder)"
)

var errDamaged = errors.New("the stored data is damaged")

func scanObject(st *sqlite.Stmt) object {
	o := object{place: scanPlace(st), id: st.ColumnInt64(7), name: st.ColumnText(8),
		size: st.ColumnInt64(11), lost: st.ColumnBool(12)}
	copy(o.key[:], engine.ColumnBytes(st, 9))
	copy(o.sum[:], engine.ColumnBytes(st, 10))
	return o
}

func (s *Store) objects(ctx context.Context, where string, args ...any) ([]object, error) {
	return engine.List(ctx, s.engine, "SELECT "+objectColumns+" FROM "+objectTables+" WHERE "+where,
		scanObject, args...)
}

// download copies an object from its bucket to w, and checks its hash.
func (s *Store) download(ctx context.Context, o object, w io.Writer) error {
	sum := sha256.New()
	b, err := s.bucket(o.place)
	if err == nil {
		err = b.Read(ctx, o.name, 0, o.size, io.MultiWriter(sum, w))
	}
	if err == nil && !bytes.Equal(sum.Sum(nil), o.sum[:]) {
		err = errDamaged
	}
	if err != nil {
		return fmt.Errorf("read %s/%s: %w", o.path(), o.name, err)
	}
	return nil
}

// upload stores an object and reads it back.
func (s *Store) upload(ctx context.Context, o object, data []byte) error {
	b, err := s.bucket(o.place)
	if err == nil {
		err = b.Put(ctx, o.name, data)
	}
	if err != nil {
		return err
	}
	return s.download(ctx, o, io.Discard)
}

// must returns the result of a constructor whose arguments are always valid.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		return must(zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithAllLitEntropyCompression(true), zstd.WithWindowSize(engine.ChunkSize)))
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		return must(zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*engine.ChunkSize)))
	})
)

func (o object) cipher() cipher.AEAD { return must(cipher.NewGCM(must(aes.NewCipher(o.key[:])))) }

func nonce(message int64, chunk int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(message)), uint32(chunk))
}

func chunksIn(size int64) int { return int((size + engine.ChunkSize - 1) / engine.ChunkSize) }

// appendRecord appends the record of a body to data.
func appendRecord(data []byte, l location, body io.ReaderAt) ([]byte, error) {
	table, aead := len(data), l.cipher()
	data = append(data, make([]byte, chunksIn(l.plainSize)*lengthBytes)...)
	plain := make([]byte, min(l.plainSize, engine.ChunkSize))
	var compressed []byte
	for n := range chunksIn(l.plainSize) {
		offset := int64(n) * engine.ChunkSize
		plain = plain[:min(engine.ChunkSize, l.plainSize-offset)]
		if _, err := body.ReadAt(plain, offset); err != nil {
			return nil, err
		}
		compressed = encoder().EncodeAll(plain, compressed[:0])
		data = aead.Seal(data, nonce(l.Message, n), compressed, nil)
		binary.BigEndian.PutUint32(data[table+n*lengthBytes:], uint32(len(compressed)+aead.Overhead()))
	}
	return data, nil
}

// recordReader reads the chunks of one record.
type recordReader struct {
	from    io.ReaderAt
	aead    cipher.AEAD
	message int64
	bounds  []int64 // where each chunk starts, and the last one ends
}

// openRecord reads the lengths of the record at an offset of from.
func openRecord(from io.ReaderAt, offset int64, l location) (*recordReader, error) {
	table := make([]byte, chunksIn(l.plainSize)*lengthBytes)
	if _, err := from.ReadAt(table, offset); err != nil {
		return nil, errors.Join(errDamaged, err)
	}
	end := offset + int64(len(table))
	r := &recordReader{from, l.cipher(), l.Message, []int64{end}}
	for ; len(table) > 0; table = table[lengthBytes:] {
		end += int64(binary.BigEndian.Uint32(table))
		r.bounds = append(r.bounds, end)
	}
	if end != offset+l.Length {
		return nil, errDamaged
	}
	return r, nil
}

// AppendChunk implements [engine.RemoteBody].
func (r *recordReader) AppendChunk(plain []byte, n int) ([]byte, error) {
	sealed := make([]byte, r.bounds[n+1]-r.bounds[n])
	if _, err := r.from.ReadAt(sealed, r.bounds[n]); err != nil {
		return plain, errors.Join(errDamaged, err)
	}
	compressed, err := r.aead.Open(sealed[:0], nonce(r.message, n), sealed, nil)
	if err != nil {
		return plain, errDamaged
	}
	return decoder().DecodeAll(compressed, plain)
}

// checkRecord returns an error unless a record decodes to a body with the message's hash.
func checkRecord(from io.ReaderAt, offset int64, l location) error {
	r, err := openRecord(from, offset, l)
	if err != nil {
		return err
	}
	sum := sha256.New()
	var plain []byte
	for n := range chunksIn(l.plainSize) {
		if plain, err = r.AppendChunk(plain[:0], n); err != nil {
			return err
		}
		sum.Write(plain)
	}
	if !bytes.Equal(sum.Sum(nil), l.hash) {
		return errDamaged
	}
	return nil
}
