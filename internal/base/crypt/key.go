package crypt

import (
	"bytes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"io"
	"sync/atomic"

	"golang.org/x/crypto/chacha20poly1305"
)

// KeySize is the length of a [Key] in bytes.
const KeySize = 32

// Key is a secret from which the keys for each file and purpose are derived.
type Key struct{ secret [KeySize]byte }

// Plain is the absence of a key. Its methods neither encrypt nor decrypt.
var Plain *Key

// NewKey returns a random key.
func NewKey() *Key { return KeyOf([KeySize]byte(random(KeySize))) }

// KeyOf returns the key that consists of secret.
func KeyOf(secret [KeySize]byte) *Key { return &Key{secret} }

// Secret is the inverse of [KeyOf].
func (k *Key) Secret() [KeySize]byte { return k.secret }

var current atomic.Pointer[Key]

// Use sets the key of this process.
func Use(k *Key) { current.Store(k) }

// Current returns the key of this process, or [Plain].
func Current() *Key { return current.Load() }

// On reports whether this process encrypts its files.
func On() bool { return Current() != Plain }

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// must is for calls that fail only if a size is wrong.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (k *Key) derive(salt []byte, purpose string, size int) []byte {
	return must(hkdf.Key(sha256.New, k.secret[:], salt, "trivet "+purpose, size))
}

// AEAD returns XChaCha20-Poly1305, whose nonces may be random, with a key for one purpose. For
// [Plain] it returns nil.
func (k *Key) AEAD(purpose string) cipher.AEAD {
	if k == Plain {
		return nil
	}
	return must(chacha20poly1305.NewX(k.derive(nil, purpose, chacha20poly1305.KeySize)))
}

// Wrap encrypts another key.
func (k *Key) Wrap(other *Key) []byte {
	nonce := random(chacha20poly1305.NonceSizeX)
	return k.AEAD("data key").Seal(nonce, nonce, other.secret[:], nil)
}

// Unwrap reverses [Key.Wrap], and reports whether k is the right key.
func (k *Key) Unwrap(wrapped []byte) (*Key, bool) {
	const nonceSize = chacha20poly1305.NonceSizeX
	if len(wrapped) != nonceSize+KeySize+chacha20poly1305.Overhead {
		return nil, false
	}
	secret, err := k.AEAD("data key").Open(nil, wrapped[:nonceSize], wrapped[nonceSize:], nil)
	if err != nil {
		return nil, false
	}
	return KeyOf([KeySize]byte(secret)), true
}

// A file's header has the magic, a salt, and a value that checks both the salt and the key. Zeros
// fill it to the size of a page, so that the content's pages stay aligned.
const (
	magic      = "trivet crypt v1\n"
	saltSize   = 32
	checkSize  = 16
	headerUsed = len(magic) + saltSize + checkSize
	headerSize = 4096
)

var (
	// ErrPlain means that a file has no header.
	ErrPlain = errors.New("the file is not encrypted, or its header is damaged")
	// ErrOtherKey means that a file's header does not match the key.
	ErrOtherKey = errors.New("the file is encrypted with another key, or its header is damaged")
)

// fileCipher returns the cipher and the check value of the file with a salt.
func (k *Key) fileCipher(salt []byte) (c *Cipher, check []byte) {
	derived := k.derive(salt, "file", xtsKeySize+checkSize)
	return newCipher(derived[:xtsKeySize], headerSize, salt[0]), derived[xtsKeySize:]
}

// WriteHeader begins an empty file, and returns its cipher.
func (k *Key) WriteHeader(raw io.WriterAt) (*Cipher, error) {
	salt := random(saltSize)
	c, check := k.fileCipher(salt)
	header := make([]byte, headerSize)
	copy(header, bytes.Join([][]byte{[]byte(magic), salt, check}, nil))
	_, err := raw.WriteAt(header, 0)
	return c, err
}

// ReadHeader returns the cipher of a file, or else [ErrPlain], [ErrOtherKey] or the error of the read.
func (k *Key) ReadHeader(raw io.ReaderAt) (*Cipher, error) {
	header := make([]byte, headerUsed)
	n, err := raw.ReadAt(header, 0)
	if err != nil && err != io.EOF {
		return nil, err
	}
	rest, ok := bytes.CutPrefix(header, []byte(magic))
	if !ok || n < headerUsed {
		return nil, ErrPlain
	}
	c, check := k.fileCipher(rest[:saltSize])
	if subtle.ConstantTimeCompare(check, rest[saltSize:]) != 1 {
		return nil, ErrOtherKey
	}
	return c, nil
}
