package native

import (
	"crypto/aes"
	"crypto/cipher"
	"errors"

	josecipher "github.com/go-jose/go-jose/v4/cipher"
)

var errBlockSize = errors.New("invalid length of the data or the initialization vector")

// withAES wraps f in a native function whose first arguments are the direction and an AES key.
func withAES(f func(block cipher.Block, encrypt bool, a Args) (any, error)) func(Args) (any, error) {
	return func(a Args) (any, error) {
		block, err := aes.NewCipher(a.Bytes(1))
		if err != nil {
			return nil, err
		}
		return f(block, a.Bool(0), a[2:])
	}
}

// gcm(encrypt, key, data, nonce, additional, tagSize) encrypts or decrypts with AES-GCM.
func gcm(block cipher.Block, encrypt bool, a Args) (any, error) {
	data, nonce, additional, tagSize := a.Bytes(0), a.Bytes(1), a.Bytes(2), a.Int(3)
	aead, err := cipher.NewGCMWithNonceSize(block, len(nonce))
	if tagSize != aes.BlockSize {
		aead, err = cipher.NewGCMWithTagSize(block, tagSize)
	}
	switch {
	case err != nil:
		return nil, err
	case aead.NonceSize() != len(nonce):
		return nil, errors.New("a short tag needs an initialization vector of 12 bytes")
	case encrypt:
		return aead.Seal(nil, nonce, data, additional), nil
	}
	return aead.Open(nil, nonce, data, additional)
}

// cbc(encrypt, key, data, iv) encrypts or decrypts whole blocks with AES-CBC.
func cbc(block cipher.Block, encrypt bool, a Args) (any, error) {
	data, iv := a.Bytes(0), a.Bytes(1)
	if len(iv) != aes.BlockSize || len(data)%aes.BlockSize != 0 {
		return nil, errBlockSize
	}
	mode, out := cipher.NewCBCDecrypter, make([]byte, len(data))
	if encrypt {
		mode = cipher.NewCBCEncrypter
	}
	mode(block, iv).CryptBlocks(out, data)
	return out, nil
}

// ctr(encrypt, key, data, counter) encrypts or decrypts with AES-CTR.
func ctr(block cipher.Block, _ bool, a Args) (any, error) {
	data, counter := a.Bytes(0), a.Bytes(1)
	if len(counter) != aes.BlockSize {
		return nil, errBlockSize
	}
	out := make([]byte, len(data))
	cipher.NewCTR(block, counter).XORKeyStream(out, data)
	return out, nil
}

// keyWrap(encrypt, key, data) wraps or unwraps a key as in RFC 3394.
func keyWrap(block cipher.Block, encrypt bool, a Args) (any, error) {
	switch {
	case len(a.Bytes(0)) < aes.BlockSize:
		return nil, errBlockSize
	case encrypt:
		return josecipher.KeyWrap(block, a.Bytes(0))
	}
	return josecipher.KeyUnwrap(block, a.Bytes(0))
}
