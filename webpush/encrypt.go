package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

const (
	// MaxPayload is the largest payload in bytes that every push service accepts (RFC 8291 section
	// 4).
	MaxPayload = 3993

	recordSize = 4096
	lastRecord = 2 // the padding delimiter of RFC 8188
	saltSize   = 16
	secretSize = 16
)

// encrypt returns the payload as one aes128gcm record. ephemeral and salt must not be reused.
func encrypt(to Subscription, payload []byte, ephemeral *ecdh.PrivateKey, salt []byte) (
	[]byte, error,
) {
	theirs, err := ecdh.P256().NewPublicKey(to.PublicKey)
	if err != nil {
		return nil, err
	}
	shared, err := ephemeral.ECDH(theirs)
	if err != nil {
		return nil, err
	}
	ours := ephemeral.PublicKey().Bytes()
	derive := func(secret, salt []byte, info string, size int) []byte {
		key, failed := hkdf.Key(sha256.New, secret, salt, info, size)
		err = errors.Join(err, failed)
		return key
	}
	input := derive(shared, to.Secret, "WebPush: info\x00"+string(to.PublicKey)+string(ours), 32)
	key := derive(input, salt, "Content-Encoding: aes128gcm\x00", 16)
	nonce := derive(input, salt, "Content-Encoding: nonce\x00", 12)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, recordSize),
		[]byte{byte(len(ours))}, ours)
	return gcm.Seal(header, nonce, append(slices.Clip(payload), lastRecord), nil), nil
}
