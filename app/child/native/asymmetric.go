package native

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"math/big"
)

// The scheme of a signature is "pss" for RSA-PSS, or "der" for ECDSA in ASN.1. The defaults are
// PKCS #1 v1.5 and IEEE P1363.

func integer(data []byte) *big.Int { return new(big.Int).SetBytes(data) }

func scalarSize(curve elliptic.Curve) int { return (curve.Params().BitSize + 7) / 8 }

// sign(hash, key, data, scheme, saltLength) returns the signature of data.
func sign(h crypto.Hash, a Args) (any, error) {
	data, scheme := a.Bytes(1), a.String(2)
	switch key := a.key(0).(type) {
	case *rsa.PrivateKey:
		if scheme == "pss" {
			return rsa.SignPSS(rand.Reader, key, h, sum(h, data), &rsa.PSSOptions{SaltLength: a.Int(3)})
		}
		return rsa.SignPKCS1v15(nil, key, h, sum(h, data))
	case *ecdsa.PrivateKey:
		if scheme == "der" {
			return ecdsa.SignASN1(rand.Reader, key, sum(h, data))
		}
		r, s, err := ecdsa.Sign(rand.Reader, key, sum(h, data))
		if err != nil {
			return nil, err
		}
		n := scalarSize(key.Curve)
		return append(r.FillBytes(make([]byte, n)), s.FillBytes(make([]byte, n))...), nil
	case ed25519.PrivateKey:
		return ed25519.Sign(key, data), nil
	}
	return nil, errKey
}

// verify(hash, key, data, scheme, saltLength, signature) reports whether the signature is valid.
func verify(h crypto.Hash, a Args) (any, error) {
	data, scheme, signature := a.Bytes(1), a.String(2), a.Bytes(4)
	switch key := publicPart(a.key(0)).(type) {
	case *rsa.PublicKey:
		if scheme == "pss" {
			options := &rsa.PSSOptions{SaltLength: a.Int(3)}
			return rsa.VerifyPSS(key, h, sum(h, data), signature, options) == nil, nil
		}
		return rsa.VerifyPKCS1v15(key, h, sum(h, data), signature) == nil, nil
	case *ecdsa.PublicKey:
		if scheme == "der" {
			return ecdsa.VerifyASN1(key, sum(h, data), signature), nil
		}
		n := scalarSize(key.Curve)
		return len(signature) == 2*n &&
			ecdsa.Verify(key, sum(h, data), integer(signature[:n]), integer(signature[n:])), nil
	case ed25519.PublicKey:
		return ed25519.Verify(key, data, signature), nil
	}
	return nil, errKey
}

// oaep(hash, key, data, label) encrypts with a public RSA key, or decrypts with a private one.
func oaep(h crypto.Hash, a Args) (any, error) {
	switch key := a.key(0).(type) {
	case *rsa.PublicKey:
		return rsa.EncryptOAEP(h.New(), rand.Reader, key, a.Bytes(1), a.Bytes(2))
	case *rsa.PrivateKey:
		return rsa.DecryptOAEP(h.New(), nil, key, a.Bytes(1), a.Bytes(2))
	}
	return nil, errKey
}

// agree(private, public) returns the shared secret of ECDH.
func agree(a Args) (any, error) {
	private, public := exchangeKey[ecdh.PrivateKey](a.key(0)), exchangeKey[ecdh.PublicKey](a.key(1))
	if private == nil || public == nil {
		return nil, errKey
	}
	return private.ECDH(public)
}

// exchangeKey converts a key to its type in package ecdh, or returns nil.
func exchangeKey[T any](key any) *T {
	if nist, ok := key.(interface{ ECDH() (*T, error) }); ok {
		key, _ = nist.ECDH()
	}
	converted, _ := key.(*T)
	return converted
}
