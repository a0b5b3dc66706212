// Package pemtext reads PEM as editors and shells save it. encoding/pem silently skips a block that
// has anything before its first line, such as a byte order mark.
package pemtext

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
)

const begin = "-----BEGIN "

// Clean removes byte order marks, the zero bytes of UTF-16 and indentation, and starts each block
// on a new line, also where files were joined.
func Clean(text []byte) []byte {
	text = bytes.Map(func(r rune) rune {
		switch {
		case r == 0 || r > '~':
			return -1
		case r == '\r':
			return '\n'
		}
		return r
	}, text)
	var clean []byte
	for line := range bytes.Lines(bytes.ReplaceAll(text, []byte(begin), []byte("\n"+begin))) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			clean = append(append(clean, line...), '\n')
		}
	}
	return clean
}

// KeyPair parses a certificate chain and its key. It refuses a chain with a damaged block, which
// crypto/tls would leave out.
func KeyPair(chain, key []byte) (tls.Certificate, error) {
	chain = Clean(chain)
	missing := bytes.Count(chain, []byte(begin))
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		missing--
	}
	if missing > 0 {
		return tls.Certificate{}, errors.New("a certificate of the chain is damaged or cut off")
	}
	return tls.X509KeyPair(chain, Clean(key))
}
