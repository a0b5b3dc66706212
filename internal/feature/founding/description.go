package founding

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

const (
	clusterSize = 3
	defaultPort = "7000"

	// A secret with fewer characters, or fewer different ones, cannot be strong.
	minSecretLength  = 32
	minSecretVariety = 8
)

// A Description is one machine's copy of the names and the secret of its cluster.
type Description struct {
	names  []string // sorted
	self   string
	cipher cipher.AEAD
}

// Describe checks a description. Each name is HOST or HOST:PORT, and self selects this machine's.
func Describe(names []string, self, secret string) (*Description, error) {
	d := &Description{}
	for _, written := range names {
		name, err := parseName(written)
		if err != nil {
			return nil, err
		}
		d.names = append(d.names, name)
	}

	slices.Sort(d.names)
	d.names = slices.Compact(d.names)
	if len(names) != clusterSize || len(d.names) != clusterSize {
		return nil, fmt.Errorf("members must be three different names, not %q", names)
	}

	var err error
	d.self, err = d.find(self)
	if err != nil {
		return nil, err
	}

	d.cipher, err = newCipher(secret)
	return d, err
}

// parseName returns a name as HOST:PORT, in lower case.
func parseName(written string) (string, error) {
	name := strings.ToLower(strings.TrimSpace(written))
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		host, port = strings.Trim(name, "[]"), defaultPort
	}

	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || host == "" || strings.ContainsAny(host, " /@=") {
		return "", fmt.Errorf("the member %q is not HOST or HOST:PORT", written)
	}
	return net.JoinHostPort(strings.TrimSuffix(host, "."), fmt.Sprint(number)), nil
}

// find returns the only name that is self, or has self as its host.
func (d *Description) find(self string) (string, error) {
	full, _ := parseName(self) // an invalid name matches none
	found := slices.DeleteFunc(slices.Clone(d.names), func(name string) bool {
		host, _, _ := net.SplitHostPort(name)
		return name != full && !strings.EqualFold(host, self)
	})

	if len(found) != 1 {
		return "", fmt.Errorf("this node is called %q, which is not exactly one of the members %s; "+
			"set hostname or cluster-address to its own name", self, strings.Join(d.names, ", "))
	}
	return found[0], nil
}

func newCipher(secret string) (cipher.AEAD, error) {
	variety := len(slices.Compact(slices.Sorted(slices.Values([]byte(secret)))))
	if len(secret) < minSecretLength || variety < minSecretVariety {
		return nil, fmt.Errorf("the cluster's secret must have at least %d random characters; "+
			"make one with 'openssl rand -hex 32'", minSecretLength)
	}

	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "trivet founding", 32)
	if err != nil {
		return nil, err
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Self returns this machine's name, as HOST:PORT.
func (d *Description) Self() string { return d.self }

func (d *Description) founder() string { return d.names[0] }

func (d *Description) others() []string {
	return slices.DeleteFunc(slices.Clone(d.names), func(name string) bool { return name == d.self })
}

// Names returns the names of all members, as HOST:PORT.
func (d *Description) Names() []string { return slices.Clone(d.names) }
