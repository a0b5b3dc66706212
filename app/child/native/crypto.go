package native

import (
	"crypto"
	"crypto/hkdf"
	"crypto/hmac"
	_ "crypto/md5" // these register the hashes
	"crypto/rand"
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha3"
	_ "crypto/sha512"
	"fmt"
)

var hashes = []crypto.Hash{crypto.SHA256, crypto.SHA1, crypto.SHA384, crypto.SHA512, crypto.MD5,
	crypto.SHA224, crypto.SHA512_256, crypto.SHA3_256, crypto.SHA3_384, crypto.SHA3_512}

// hashing wraps f in a native function whose first argument is the name of a hash.
func hashing(f func(crypto.Hash, Args) (any, error)) func(Args) (any, error) {
	return func(a Args) (any, error) {
		for _, h := range hashes {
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

// expand(hash, secret, salt, info, length) derives a key with HKDF.
func expand(h crypto.Hash, a Args) (any, error) {
	if err := checkKeyLength(a.Int(3)); err != nil {
		return nil, err
	}
	return hkdf.Key(h.New, a.Bytes(0), a.Bytes(1), string(a.Bytes(2)), a.Int(3))
}
