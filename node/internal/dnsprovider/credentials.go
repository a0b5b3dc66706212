package dnsprovider

import (
	"cmp"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"trivet/format/pemtext"
	"trivet/internal/base/lazyregexp"
)

// credentials are an API token, or a TSIG key (RFC 8945).
type credentials struct {
	Secret    string `json:"secret"`
	KeyName   string `json:"key_name,omitempty"`
	Algorithm string `json:"algorithm,omitempty"`
}

var tsigAlgorithms = []string{"hmac-sha256", "hmac-sha384", "hmac-sha512", "hmac-sha224", "hmac-sha1"}

var (
	apiToken = lazyregexp.New(`^[\w.~+/-]{8,512}$`)
	// shortKey is the argument of nsupdate -y.
	shortKey = lazyregexp.New(`^(?:([\w-]+):)?([\w.-]+):([\w+/=]+)$`)
	comment  = lazyregexp.New(`(?m)^(#|//).*$`)
	// The fields of a key in the configuration of BIND or Knot.
	keyName      = lazyregexp.New(`(?m)(?:^key\s+"?([\w.-]+)"?\s*\{|\bid:\s*"?([\w.-]+))`)
	keyAlgorithm = lazyregexp.New(`(?m)(?:^|[{;]\s*)algorithm:?\s+"?([\w.-]+)`)
	keySecret    = lazyregexp.New(`(?m)(?:^|[{;]\s*)secret:?\s+"?([^\s";]+)`)
)

// parseCredentials reads the credentials for a kind of provider. Its errors do not quote the text.
func parseCredentials(kind, text string) (credentials, error) {
	text = strings.TrimSpace(comment.ReplaceAllString(string(pemtext.Clean([]byte(text))), ""))
	if kind == kindRFC2136 {
		return parseKey(text)
	}
	if !apiToken.MatchString(text) {
		return credentials{}, errors.New("the credentials must be the API token and nothing else")
	}
	return credentials{Secret: text}, nil
}

// parseKey reads a TSIG key as tsig-keygen or keymgr -t print it, or as [ALGORITHM:]NAME:SECRET.
func parseKey(text string) (credentials, error) {
	var c credentials
	names, secrets := keyName.FindAllStringSubmatch(text, 2), keySecret.FindStringSubmatch(text)
	switch short := shortKey.FindStringSubmatch(text); {
	case short != nil:
		c = credentials{Algorithm: short[1], KeyName: short[2], Secret: short[3]}
	case len(names) == 1 && secrets != nil:
		c = credentials{KeyName: names[0][1] + names[0][2], Secret: secrets[1]}
		if algorithm := keyAlgorithm.FindStringSubmatch(text); algorithm != nil {
			c.Algorithm = algorithm[1]
		}
	default:
		return c, errors.New("the credentials must be one TSIG key, as tsig-keygen or keymgr -t " +
			"print it, or ALGORITHM:NAME:SECRET")
	}
	c.KeyName = strings.ToLower(strings.TrimSuffix(c.KeyName, "."))
	c.Algorithm = cmp.Or(strings.ToLower(strings.TrimSuffix(c.Algorithm, ".")), tsigAlgorithms[0])
	if !slices.Contains(tsigAlgorithms, c.Algorithm) {
		return credentials{}, errors.New("the key's algorithm must be one of " +
			strings.Join(tsigAlgorithms, ", "))
	}
	if _, err := base64.StdEncoding.DecodeString(c.Secret); err != nil {
		return credentials{}, errors.New("the key's secret is not Base64")
	}
	return c, nil
}
