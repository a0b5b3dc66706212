package native

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"math/big"
)

// Private keys are passed as PKCS #8, public keys as SubjectPublicKeyInfo. The kind of a key is
// RSA, Ed25519, or the name of its curve.

var errKey = errors.New("invalid or unsupported key")

var curves = map[string]func() elliptic.Curve{
	"P-256": elliptic.P256, "P-384": elliptic.P384, "P-521": elliptic.P521,
}

// keyKind(key, private) returns the kind of a key.
func keyKind(a Args) (any, error) {
	parse := x509.ParsePKIXPublicKey
	if a.Bool(1) {
		parse = x509.ParsePKCS8PrivateKey
	}
	key, err := parse(a.Bytes(0))
	if err != nil {
		return nil, errKey
	}
	if private, ok := key.(crypto.Signer); ok {
		key = private.Public()
	}
	switch key := key.(type) {
	case *rsa.PublicKey:
		return "RSA", nil
	case *ecdsa.PublicKey:
		return key.Params().Name, nil
	case ed25519.PublicKey:
		return "Ed25519", nil
	}
	return nil, errKey
}

// publicKey(kind, point or modulus, exponent) returns the key.
func publicKey(a Args) (_ any, err error) {
	var key any
	switch kind := a.String(0); {
	case kind == "RSA":
		key = &rsa.PublicKey{N: integer(a.Bytes(1)), E: int(integer(a.Bytes(2)).Int64())}
	case kind == "Ed25519":
		key = ed25519.PublicKey(a.Bytes(1))
	case curves[kind] != nil:
		if key, err = ecdsa.ParseUncompressedPublicKey(curves[kind](), a.Bytes(1)); err != nil {
			return nil, err
		}
	}
	return x509.MarshalPKIXPublicKey(key)
}

func integer(data []byte) *big.Int { return new(big.Int).SetBytes(data) }

func scalarSize(curve elliptic.Curve) int { return (curve.Params().BitSize + 7) / 8 }

// sign(hash, key, data) returns the signature of data.
func sign(h crypto.Hash, a Args) (any, error) {
	key, err := x509.ParsePKCS8PrivateKey(a.Bytes(0))
	if err != nil {
		return nil, errKey
	}
	switch key := key.(type) {
	case *rsa.PrivateKey:
		return rsa.SignPKCS1v15(nil, key, h, sum(h, a.Bytes(1)))
	case *ecdsa.PrivateKey:
		r, s, err := ecdsa.Sign(rand.Reader, key, sum(h, a.Bytes(1)))
		if err != nil {
			return nil, err
		}
		n := scalarSize(key.Curve)
		return append(r.FillBytes(make([]byte, n)), s.FillBytes(make([]byte, n))...), nil
	case ed25519.PrivateKey:
		return ed25519.Sign(key, a.Bytes(1)), nil
	}
	return nil, errKey
}

// verify(hash, key, data, signature) reports whether the signature is valid.
func verify(h crypto.Hash, a Args) (any, error) {
	key, err := x509.ParsePKIXPublicKey(a.Bytes(0))
	if err != nil {
		return nil, errKey
	}
	data, signature := a.Bytes(1), a.Bytes(2)
	switch key := key.(type) {
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(key, h, sum(h, data), signature) == nil, nil
	case *ecdsa.PublicKey:
		n := scalarSize(key.Curve)
		return len(signature) == 2*n &&
			ecdsa.Verify(key, sum(h, data), integer(signature[:n]), integer(signature[n:])), nil
	case ed25519.PublicKey:
		return ed25519.Verify(key, data, signature), nil
	}
	return nil, errKey
}
