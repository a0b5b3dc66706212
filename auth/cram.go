package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"encoding"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"trivet/storage"
)

// CRAMSecretLength is the size of a stored CRAM-MD5 secret in bytes.
const CRAMSecretLength = 2 * md5.Size

// NewCRAMSecret derives the CRAM-MD5 (RFC 2195) secret from a password: the two MD5 states after
// the padded key, as RFC 2104 section 4 suggests. The secret is equivalent to the password for
// CRAM-MD5, so store it only for accounts that need it.
func NewCRAMSecret(password string) ([]byte, error) {
	if len(password) > MaxPasswordLength {
		return nil, ErrPasswordTooLong
	}
	key := make([]byte, md5.BlockSize)
	if len(password) > md5.BlockSize {
		sum := md5.Sum([]byte(password))
		copy(key, sum[:])
	} else {
		copy(key, password)
	}
	var secret []byte
	for _, pad := range []byte{0x36, 0x5c} {
		block := bytes.Clone(key)
		for i := range block {
			block[i] ^= pad
		}
		h := md5.New()
		h.Write(block)
		state, err := h.(encoding.BinaryMarshaler).MarshalBinary()
		if err != nil {
			return nil, fmt.Errorf("save or restore the MD5 state for CRAM-MD5: %w", err)
		}
		secret = append(secret, state[len(md5State):][:md5.Size]...)
	}
	return secret, nil
}

// md5State is the prefix of crypto/md5's marshaled state. It is followed by the 4 words of the
// chaining value, one block of buffered input, and the byte count.
const md5State = "md5\x01"

// cramDigest returns the HMAC-MD5 of challenge under a secret from NewCRAMSecret.
func cramDigest(secret, challenge []byte) ([]byte, error) {
	if len(secret) != CRAMSecretLength {
		return nil, fmt.Errorf("the CRAM-MD5 secret has %d bytes, not %d", len(secret), CRAMSecretLength)
	}

	inner, err := resumeMD5(secret[:md5.Size], challenge)
	if err != nil {
		return nil, err
	}
	return resumeMD5(secret[md5.Size:], inner)
}

func resumeMD5(chaining, rest []byte) ([]byte, error) {
	state := append([]byte(md5State), chaining...)
	state = append(state, make([]byte, md5.BlockSize)...)
	state = binary.BigEndian.AppendUint64(state, md5.BlockSize)
	h := md5.New()
	if err := h.(encoding.BinaryUnmarshaler).UnmarshalBinary(state); err != nil {
		return nil, fmt.Errorf("save or restore the MD5 state for CRAM-MD5: %w", err)
	}
	h.Write(rest)
	return h.Sum(nil), nil
}

// cramChallenge sends a challenge that was never sent before (RFC 2195 section 2).
func cramChallenge(_ *Exchange, response []byte) ([]byte, step, error) {
	if len(response) > 0 {
		return nil, nil, ErrMalformed // the server speaks first
	}
	var random [16]byte
	rand.Read(random[:]) // never fails, see crypto/rand
	challenge := []byte("<" + hex.EncodeToString(random[:]) + "@trivet>")
	return challenge, cramResponse(challenge), nil
}

// cramResponse returns the step that checks the client's user name and digest. An account without
// CRAM-MD5 is treated as nonexistent.
func cramResponse(challenge []byte) step {
	return func(e *Exchange, response []byte) ([]byte, step, error) {
		i := bytes.LastIndexByte(response, ' ')
		if i < 0 {
			return nil, nil, ErrMalformed
		}
		cred, err := e.auth.lookupFor(e.ctx, e.channel, string(response[:i]))
		if err != nil {
			return nil, nil, err
		}
		secret := cred.CRAM
		if len(secret) != CRAMSecretLength {
			secret = keyed(e.auth.secret, "cram", cred.user)
			cred.known = false
		}
		want, err := cramDigest(secret, challenge)
		if err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		got, err := hex.DecodeString(strings.ToLower(string(response[i+1:])))
		if err != nil {
			return nil, nil, ErrMalformed
		}

		proves := func(key []byte) bool {
			digest, err := cramDigest(key, challenge)
			return err == nil && hmac.Equal(got, digest)
		}

		e.identity, err = e.auth.guess(e.ctx, e.channel, cred, e.proofOffer(cred, secret, proves), func() (storage.AppPassword, bool) {
			return storage.AppPassword{Verifier: cred.Verifier}, hmac.Equal(got, want)
		})
		return nil, nil, err
	}
}
