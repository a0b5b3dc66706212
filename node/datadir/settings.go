package datadir

import (
	"fmt"
	"os"
	"regexp"
	"slices"

	"trivet/node/config"
)

var listenHeader = regexp.MustCompile(`(?m)^[ \t]*\[listen\].*\n`)

// SaveListener sets a listener in node.toml, and returns all listeners of that file. It adds one
// line if it can. Otherwise it writes the file anew, with its settings but without its comments.
func (d Dir) SaveListener(name, address string) (config.ListenMap, error) {
	path := d.SettingsFile()
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := config.Default()
	if err := s.Read(text, path); err != nil {
		return nil, err
	}
	before := s.Listen[name]
	s.Listen[name] = address
	switch header := listenHeader.FindIndex(text); {
	case before == address:
		return s.Listen, nil
	case before == "" && header != nil:
		text = slices.Insert(text, header[1], fmt.Appendf(nil, "%s = %q\n", name, address)...)
	default:
		if text, err = s.File(); err != nil {
			return nil, err
		}
	}
	return s.Listen, WriteFile(path, text)
}
