package cluster

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"net"
	"strings"
	"time"

	"trivet/node/config"
)

// Sizes of the parts of a token. The secret consists of random bytes and their HMAC under the
// authority's key.
const (
	tokenPrefix   = "trivet-join-1."
	randomBytes   = 16
	sealBytes     = 16
	secretBytes   = randomBytes + sealBytes
	checksumBytes = 4
	maxAddresses  = 9   // most node addresses in a join token
	maxAddress    = 255 // bytes of HOST:PORT
	maxToken      = 4096
)

// Token is an invitation to join a cluster. It holds node addresses, the hash of the certificate
// authority, and a secret that admits one node.
type Token struct {
	addresses []string // HOST:PORT of nodes
	authority [sha256.Size]byte
	secret    [secretBytes]byte
	expires   time.Time
}

// newSecret returns a random secret that is authenticated with this authority's key.
func (a authority) newSecret() (secret [secretBytes]byte, err error) {
	rand.Read(secret[:randomBytes]) // never fails, see crypto/rand
	seal, err := a.seal(secret[:randomBytes])
	copy(secret[randomBytes:], seal)
	return secret, err
}

// issuedSecret reports whether this authority created the secret.
func (a authority) issuedSecret(secret []byte) bool {
	if len(secret) != secretBytes {
		return false
	}
	seal, err := a.seal(secret[:randomBytes])
	return err == nil && hmac.Equal(seal, secret[randomBytes:])
}

// String encodes the token as one word that needs no quoting in a shell.
func (t Token) String() string {
	var b bytes.Buffer
	b.Write(t.authority[:])
	b.Write(t.secret[:])
	b.Write(binary.BigEndian.AppendUint64(nil, uint64(t.expires.Unix())))
	for _, address := range t.addresses {
		b.WriteByte(byte(len(address)))
		b.WriteString(address)
	}
	sum := sha256.Sum256(b.Bytes())
	b.Write(sum[:checksumBytes])
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(b.Bytes())
}

// ParseToken decodes a token, ignoring surrounding white space.
func ParseToken(text string) (Token, error) {
	encoded, ok := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	if !ok {
		return Token{}, config.Usagef("this is not a token: a token begins with %q; "+
			"'trivet cluster invite' on a running node prints it", tokenPrefix)
	}
	if len(encoded) > maxToken {
		return Token{}, errDamagedToken()
	}
	data, err := base64.RawURLEncoding.Strict().DecodeString(encoded)
	const fixed = sha256.Size + secretBytes + 8
	if err != nil || len(data) < fixed+checksumBytes {
		return Token{}, errDamagedToken()
	}
	body, sum := data[:len(data)-checksumBytes], data[len(data)-checksumBytes:]
	if want := sha256.Sum256(body); !bytes.Equal(sum, want[:checksumBytes]) {
		return Token{}, errDamagedToken()
	}
	var t Token
	copy(t.authority[:], body)
	copy(t.secret[:], body[sha256.Size:])
	t.expires = time.Unix(int64(binary.BigEndian.Uint64(body[sha256.Size+secretBytes:])), 0)
	if t.addresses, ok = tokenAddresses(body[fixed:]); !ok {
		return Token{}, errDamagedToken()
	}
	return t, nil
}

func tokenAddresses(data []byte) (addresses []string, ok bool) {
	for len(data) > 0 {
		n := int(data[0])
		if n > len(data)-1 || len(addresses) == maxAddresses {
			return nil, false
		}
		address := string(data[1 : 1+n])
		if _, _, err := net.SplitHostPort(address); err != nil {
			return nil, false
		}
		addresses, data = append(addresses, address), data[1+n:]
	}
	return addresses, len(addresses) > 0
}

func errDamagedToken() error {
	return config.Usagef(
		"the token is damaged: copy all of it, or make a new one with 'trivet cluster invite'")
}
