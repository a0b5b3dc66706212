package native

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	_ "crypto/sha1" // these register the hashes
	_ "crypto/sha256"
	_ "crypto/sha512"
	"fmt"
)

// hashing wraps f in a native function whose first argument is the name of a hash.
func hashing(f func(crypto.Hash, Args) (any, error)) func(Args) (any, error) {
	return func(a Args) (any, error) {
		for _, h := range []crypto.Hash{crypto.SHA1, crypto.SHA256, crypto.SHA384, crypto.SHA512} {
			if h.String() == a.String(0) {
				return f(h, a[1:])
			}
		}
		return nil, fmt.Errorf("unknown hash %q", a.String(0))
	}
}

func sum(h crypto.Hash, data []byte) []byte {
	state := h.New()
	state.Write(data)
	return state.Sum(nil)
}

// random(array) fills the array with random bytes.
func random(a Args) (any, error) { return rand.Read(a.Bytes(0)) }

// equal(a, b) compares in constant time.
func equal(a Args) (any, error) { return hmac.Equal(a.Bytes(0), a.Bytes(1)), nil }

// digest(hash, data) returns the hash of data.
func digest(h crypto.Hash, a Args) (any, error) { return sum(h, a.Bytes(0)), nil }

// mac(hash, key, data) returns the HMAC of data.
func mac(h crypto.Hash, a Args) (any, error) {
	state := hmac.New(h.New, a.Bytes(0))
	state.Write(a.Bytes(1))
	return state.Sum(nil), nil
}

// stretch(hash, password, salt, iterations, length) derives a key with PBKDF2.
func stretch(h crypto.Hash, a Args) (any, error) {
	return pbkdf2.Key(h.New, string(a.Bytes(0)), a.Bytes(1), a.Int(2), a.Int(3))
}

// expand(hash, secret, salt, info, length) derives a key with HKDF.
func expand(h crypto.Hash, a Args) (any, error) {
	return hkdf.Key(h.New, a.Bytes(0), a.Bytes(1), string(a.Bytes(2)), a.Int(3))
}

// gcm(encrypt, key, nonce, data, additional) encrypts or decrypts with AES-GCM.
func gcm(a Args) (any, error) {
	block, err := aes.NewCipher(a.Bytes(1))
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithNonceSize(block, len(a.Bytes(2)))
	if err != nil {
		return nil, err
	}
	if a.Bool(0) {
		return aead.Seal(nil, a.Bytes(2), a.Bytes(3), a.Bytes(4)), nil
	}
	return aead.Open(nil, a.Bytes(2), a.Bytes(3), a.Bytes(4))
}
