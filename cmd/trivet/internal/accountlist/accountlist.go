// Package accountlist reads the file of the flag --accounts.
package accountlist

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/config"
)

// Entry is an account here, and its user name at another server.
type Entry struct{ Account, User string }

// Read reads lines of "ADDRESS [USER]", also as a spreadsheet saves two such columns.
func Read(path string) (list []Entry, _ error) {
	file, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := textfile.NewReader(bytes.NewReader(file), "")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	lines := bufio.NewScanner(text)
	for n := 1; lines.Scan(); n++ {
		words := strings.FieldsFunc(lines.Text(), func(c rune) bool {
			return unicode.IsSpace(c) || strings.ContainsRune(`,;"`, c)
		})
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		if _, err := cli.AddressArgument(words[0]); err != nil || len(words) > 2 {
			return nil, config.Usagef("%s, line %d: expected ADDRESS [USER]; begin other lines with #", path, n)
		}
		list = append(list, Entry{Account: words[0], User: words[len(words)-1]})
	}

	if len(list) == 0 {
		return nil, cmp.Or(lines.Err(), config.Usagef("%s lists no account", path))
	}
	return list, lines.Err()
}
