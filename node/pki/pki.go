package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"

	"trivet/format/pemtext"
)

// NewKey generates an ECDSA P-256 key.
func NewKey() (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	return key, nil
}

// NewSerial returns a random serial number for a certificate.
func NewSerial() *big.Int {
	var random [16]byte
	rand.Read(random[:]) // never fails, see crypto/rand
	random[0] &= 0x7f    // RFC 5280 section 4.1.2.2: a positive number
	return new(big.Int).SetBytes(random[:])
}

// The types of PEM blocks.
const (
	PEMCertificate = "CERTIFICATE"
	PEMKey         = "EC PRIVATE KEY"
)

// EncodePEM returns one PEM block.
func EncodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// DecodePEM returns the first block of data, which must be of that kind.
func DecodePEM(kind string, data []byte) ([]byte, error) {
	block, _ := pem.Decode(pemtext.Clean(data))
	if block == nil || block.Type != kind {
		return nil, fmt.Errorf("no PEM block of type %s", kind)
	}
	return block.Bytes, nil
}

// ClockAllowance is how far the clocks of two nodes may differ.
const ClockAllowance = 24 * time.Hour
