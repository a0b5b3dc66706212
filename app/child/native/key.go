package native

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/go-jose/go-jose/v4"
)

// Private keys are passed as PKCS #8, public keys as SubjectPublicKeyInfo. The kind of a key is
// RSA or the name of its curve. A format is "jwk" or the label that the format has in PEM.

const (
	maxKeyBytes = 16 << 10
	maxRSABits  = 8192
)

var errKey = errors.New("invalid or unsupported key")

var curves = map[string]func() elliptic.Curve{
	"P-256": elliptic.P256, "P-384": elliptic.P384, "P-521": elliptic.P521,
}

type privateKey interface{ Public() crypto.PublicKey }

func publicPart(key any) any {
	if private, ok := key.(privateKey); ok {
		return private.Public()
	}
	return key
}

// key returns a key argument, or nil.
func (a Args) key(i int) any {
	for _, format := range []string{"PUBLIC KEY", "PRIVATE KEY"} {
		if key, err := parseKey(format, a.Bytes(i)); err == nil {
			return key
		}
	}
	return nil
}

func parseKey(format string, data []byte) (any, error) {
	if len(data) > maxKeyBytes {
		return nil, errKey
	}
	switch format {
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(data)
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(data)
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(data)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(data)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(data)
	case "CERTIFICATE":
		certificate, err := x509.ParseCertificate(data)
		if err != nil {
			return nil, err
		}
		return certificate.PublicKey, nil
	case "jwk":
		return parseJWK(data)
	}
	return nil, errKey
}

// octetKey is a JSON Web Key of RFC 8037. Package jose lacks X25519.
type octetKey struct {
	Type    string `json:"kty"`
	Curve   string `json:"crv"`
	Public  string `json:"x"`
	Private string `json:"d,omitempty"`
}

func parseJWK(data []byte) (any, error) {
	var octets octetKey
	if json.Unmarshal(data, &octets) != nil || octets.Type != "OKP" {
		var jwk jose.JSONWebKey
		err := jwk.UnmarshalJSON(data)
		return jwk.Key, err
	}
	text, private := octets.Public, octets.Private != ""
	if private {
		text = octets.Private
	}
	raw, err := base64.RawURLEncoding.DecodeString(text)
	switch {
	case err != nil || len(raw) != 32:
	case octets.Curve == "X25519" && private:
		return ecdh.X25519().NewPrivateKey(raw)
	case octets.Curve == "X25519":
		return ecdh.X25519().NewPublicKey(raw)
	case octets.Curve == "Ed25519" && private:
		return ed25519.NewKeyFromSeed(raw), nil
	case octets.Curve == "Ed25519":
		return ed25519.PublicKey(raw), nil
	}
	return nil, errKey
}

func marshalJWK(key any) ([]byte, error) {
	public, ok := publicPart(key).(*ecdh.PublicKey)
	if !ok {
		return jose.JSONWebKey{Key: key}.MarshalJSON()
	}
	encode := base64.RawURLEncoding.EncodeToString
	jwk := octetKey{Type: "OKP", Curve: "X25519", Public: encode(public.Bytes())}
	if private, ok := key.(*ecdh.PrivateKey); ok {
		jwk.Private = encode(private.Bytes())
	}
	return json.Marshal(jwk)
}

// describeKey returns a key's bytes, type and kind, and for RSA its size and exponent.
func describeKey(key any, err error) (any, error) {
	if err != nil {
		return nil, errKey // a parser's message may quote the key
	}
	marshal, keyType := x509.MarshalPKIXPublicKey, "public"
	if _, private := key.(privateKey); private {
		marshal, keyType = x509.MarshalPKCS8PrivateKey, "private"
	}
	der, err := marshal(key)
	switch key := publicPart(key).(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() <= maxRSABits {
			return []any{der, keyType, "RSA", key.N.BitLen(), key.E}, err
		}
	case *ecdsa.PublicKey:
		return []any{der, keyType, key.Params().Name}, err
	case ed25519.PublicKey:
		return []any{der, keyType, "Ed25519"}, err
	case *ecdh.PublicKey:
		return []any{der, keyType, "X25519"}, err
	}
	return nil, errKey
}

// importKey(format, data) describes a key.
func importKey(a Args) (any, error) { return describeKey(parseKey(a.String(0), a.Bytes(1))) }

// exportKey(format, key) returns a key, or its public part, in a format.
func exportKey(a Args) (any, error) {
	format, key := a.String(0), a.key(1)
	switch format {
	case "jwk":
		return marshalJWK(key)
	case "PRIVATE KEY":
		return x509.MarshalPKCS8PrivateKey(key)
	case "PUBLIC KEY":
		return x509.MarshalPKIXPublicKey(publicPart(key))
	}
	if key, ok := key.(*rsa.PrivateKey); ok && format == "RSA PRIVATE KEY" {
		return x509.MarshalPKCS1PrivateKey(key), nil
	}
	if key, ok := key.(*rsa.PublicKey); ok && format == "RSA PUBLIC KEY" {
		return x509.MarshalPKCS1PublicKey(key), nil
	}
	if key, ok := key.(*ecdsa.PrivateKey); ok && format == "EC PRIVATE KEY" {
		return x509.MarshalECPrivateKey(key)
	}
	return nil, errors.New("the key cannot be exported in this format")
}

// generateKey(kind, bits, exponent) describes a new private key.
func generateKey(a Args) (any, error) {
	switch kind := a.String(0); {
	case kind == "RSA":
		if a.Int(1) < 1024 || a.Int(1) > 4096 || a.Int(2) != 65537 {
			return nil, errors.New("a new RSA key must have 1024 to 4096 bits and the exponent 65537")
		}
		return describeKey(rsa.GenerateKey(rand.Reader, a.Int(1)))
	case kind == "Ed25519":
		_, key, err := ed25519.GenerateKey(rand.Reader)
		return describeKey(key, err)
	case kind == "X25519":
		return describeKey(ecdh.X25519().GenerateKey(rand.Reader))
	case curves[kind] != nil:
		return describeKey(ecdsa.GenerateKey(curves[kind](), rand.Reader))
	}
	return nil, fmt.Errorf("%s is not supported; use RSA, P-256, P-384, P-521, Ed25519 or X25519",
		a.String(0))
}
