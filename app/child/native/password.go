package native

import (
	"crypto"
	"crypto/pbkdf2"
	"errors"
	"fmt"
	"math"
	"runtime"

	"golang.org/x/crypto/argon2"
	//lint:ignore SA1019 package bcrypt cannot hash with a given salt
	"golang.org/x/crypto/blowfish"
)

const maxKeyLength = 64 << 10

func checkKeyLength(n int) error {
	if n < 1 || n > maxKeyLength {
		return fmt.Errorf("a derived key must have 1 to %d bytes", maxKeyLength)
	}
	return nil
}

// stretch(hash, password, salt, iterations, length) derives a key with PBKDF2.
func stretch(h crypto.Hash, a Args) (any, error) {
	if err := checkKeyLength(a.Int(3)); err != nil {
		return nil, err
	}
	if a.Int(2) < 1 {
		return nil, errors.New("PBKDF2 needs at least one iteration")
	}
	return pbkdf2.Key(h.New, string(a.Bytes(0)), a.Bytes(1), a.Int(2), a.Int(3))
}

// bcryptKey(key, salt, cost) returns the raw hash. Package bcrypt cannot be given a salt.
func bcryptKey(b Budget, a Args) (any, error) {
	key, salt, cost := a.Bytes(0), a.Bytes(1), a.Int(2)
	if cost < 4 || cost > 31 || len(salt) != 16 {
		return nil, errors.New("bcrypt needs a cost of 4 to 31 and a salt of 16 bytes")
	}
	state, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return nil, err
	}
	for round := range int64(1) << cost {
		if round%64 == 0 && b.Interrupted() {
			return nil, errInterrupted
		}
		blowfish.ExpandKey(key, state)
		blowfish.ExpandKey(salt, state)
	}
	hash := []byte("OrpheanBeholderScryDoubt")
	for n := range 3 * 64 {
		block := hash[n%3*blowfish.BlockSize:]
		state.Encrypt(block, block)
	}
	return hash, nil
}

// argon2Key(password, salt, length, variant, passes, KiB, lanes) derives a key with Argon2.
func argon2Key(b Budget, a Args) (any, error) {
	length, passes, size, lanes := a.Int(2), a.Int(4), a.Int(5), a.Int(6)
	if err := errors.Join(checkKeyLength(length), b.check("Argon2", 1024*float64(size))); err != nil {
		return nil, err
	}
	if length < 4 || len(a.Bytes(1)) < 8 || passes < 1 || passes > math.MaxInt32 ||
		lanes < 1 || lanes > math.MaxUint8 || size < 8*lanes {
		return nil, errors.New("invalid parameters for Argon2")
	}
	derive := argon2.IDKey
	if variant := a.String(3); variant == "argon2i" {
		derive = argon2.Key
	} else if variant != "argon2id" {
		return nil, fmt.Errorf("%s is not supported; use argon2id", variant)
	}
	defer runtime.GC() // so that the next hash reuses the memory
	return derive(a.Bytes(0), a.Bytes(1), uint32(passes), uint32(size), uint8(lanes), uint32(length)), nil
}
