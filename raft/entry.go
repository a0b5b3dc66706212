package raft

import (
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	hraft "github.com/hashicorp/raft"
)

// entryFormat converts entries to and from their stored form. Its Extensions hold a checksum, because
// raft-wal verifies batches during recovery, but not on later reads. If the data is encrypted, one
// more byte follows.
type entryFormat struct {
	cipher cipher.AEAD // nil for a plain log
}

const (
	checksumBytes = 4
	markEncrypted = 1
)

// encode returns copies of the entries in their stored form.
func (f entryFormat) encode(entries []*hraft.Log) []*hraft.Log {
	const room = checksumBytes + 1
	copies := make([]hraft.Log, len(entries))
	encoded := make([]*hraft.Log, len(entries))
	extensions := make([]byte, room*len(entries))

	for i, original := range entries {
		e := &copies[i]
		*e = *original

		e.Extensions = extensions[room*i:][:checksumBytes]
		if f.cipher != nil {
			e.Data = f.seal(e)
			e.Extensions = append(e.Extensions, markEncrypted)
		}

		binary.BigEndian.PutUint32(e.Extensions, checksum(e))
		encoded[i] = e
	}
	return encoded
}

// seal returns a nonce and the encrypted data. The nonce is random, because an index and a term can
// be used again after a crash or in a copy of the directory.
func (f entryFormat) seal(e *hraft.Log) []byte {
	size := f.cipher.NonceSize()
	nonce := make([]byte, size, size+len(e.Data)+f.cipher.Overhead())
	rand.Read(nonce)
	header := headerOf(e)
	return f.cipher.Seal(nonce, nonce, e.Data, header[:])
}

// decode reverses encode.
func (f entryFormat) decode(e *hraft.Log) error {
	encrypted := len(e.Extensions) == checksumBytes+1 && e.Extensions[checksumBytes] == markEncrypted
	hasChecksum := encrypted || len(e.Extensions) == checksumBytes
	if !hasChecksum || binary.BigEndian.Uint32(e.Extensions) != checksum(e) {
		return fmt.Errorf("%w: entry %d does not match its checksum", ErrCorrupt, e.Index)
	}

	e.Extensions = nil
	if !encrypted {
		return nil
	}

	data, err := f.open(e)
	if err != nil {
		return fmt.Errorf("%w: entry %d is encrypted with another key: %w", ErrCorrupt, e.Index, err)
	}

	e.Data = data
	return nil
}

// open decrypts the data of an entry; it reverses seal.
func (f entryFormat) open(e *hraft.Log) ([]byte, error) {
	if f.cipher == nil || len(e.Data) < f.cipher.NonceSize() {
		return nil, errors.New("no key fits it")
	}
	size := f.cipher.NonceSize()
	header := headerOf(e)
	return f.cipher.Open(nil, e.Data[:size], e.Data[size:], header[:])
}

// headerOf returns the index, term and type of an entry.
func headerOf(e *hraft.Log) (header [17]byte) {
	binary.BigEndian.PutUint64(header[:], e.Index)
	binary.BigEndian.PutUint64(header[8:], e.Term)
	header[16] = byte(e.Type)
	return header
}

// checksum covers the header of an entry as well as its data.
func checksum(e *hraft.Log) uint32 {
	header := headerOf(e)
	return crc32.Update(crc32.Checksum(header[:], castagnoli), castagnoli, e.Data)
}
