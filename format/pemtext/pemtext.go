// Package pemtext reads PEM as editors and shells save it. encoding/pem silently skips a block that
// has anything before its first line, such as a byte order mark.
package pemtext

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"strings"

	"trivet/format/textfile"
)

const begin = "-----BEGIN "

// breaks starts each block on a new line. Files that were joined may each have a byte order mark.
var breaks = strings.NewReplacer("\r", "\n", "\ufeff", "\n", begin, "\n"+begin)

// Clean returns the text of a file without indentation and empty lines. Text around the blocks may have any charset.
func Clean(file []byte) []byte {
	var clean []byte
	for line := range bytes.Lines([]byte(breaks.Replace(string(textfile.Unmark(file))))) {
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
