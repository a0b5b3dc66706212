package founding

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"trivet/format/textfile"
)

// A Plan says what becomes of an empty data directory. With neither a description nor an invitation,
// that is a single node. Files are read only when they are needed, so they may be gone at later starts.
type Plan struct {
	Description    *Description
	InvitationFile string
	// Given reports whether the operator has chosen a setting, which a joining node then keeps.
	Given func(key string) bool
	// Plain lets a node without a master key join an encrypted cluster.
	Plain bool

	// Only the node that founds the cluster uses these.
	Admin             string
	AdminPasswordFile string
	ServiceName       string
	SettingsFile      string
}

// Alone reports whether the plan involves no other machine.
func (p Plan) Alone() bool { return p.Description == nil && p.InvitationFile == "" }

const maxSecretFile = 8 << 10

// ReadSecret returns the only line of a file.
func ReadSecret(path string) (string, error) {
	file, err := os.Open(path)
	if os.IsPermission(err) {
		return "", fmt.Errorf("user %d may not read %s; change its owner or its mode", os.Geteuid(), path)
	}
	if err != nil {
		return "", err
	}
	defer file.Close()

	data, err := io.ReadAll(io.LimitReader(file, maxSecretFile))
	if err != nil {
		return "", err
	}

	text, err := textfile.DecodeSecret(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}

	line := strings.Trim(string(text), "\r\n")
	if line == "" || len(data) == maxSecretFile || strings.ContainsFunc(line, unicode.IsControl) {
		return "", fmt.Errorf("%s must have one line of text", path)
	}
	return line, nil
}
