package datadir

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/pflag"

	"trivet/format/textfile"
	"trivet/node/config"
)

var (
	listenHeader = regexp.MustCompile(`(?m)^[ \t]*\[[ \t]*listen[ \t]*\].*`)
	listenKey    = regexp.MustCompile(`(?m)^[ \t]*listen[ \t]*[=.]`)
)

// SaveListener sets a listener in node.toml, and returns all listeners of that file. It keeps the
// file's comments, and follows a symbolic link.
func (d Dir) SaveListener(name, address string) (config.ListenMap, error) {
	path, err := filepath.EvalSymlinks(d.SettingsFile())
	if err != nil {
		return nil, err
	}
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	listen, err := listenersIn(text, path)
	if err != nil || listen[name] == address {
		return listen, err
	}
	listen[name] = address
	text = withListener(text, listen, name)
	if got, err := listenersIn(text, path); err != nil || !maps.Equal(got, listen) {
		return nil, fmt.Errorf("cannot edit %s; set %s = %q under [listen], and try again", path, name, address)
	}
	return listen, WriteFile(path, text)
}

// DropRemovedVariables edits node.toml by [config.DropRemovedVariables], and follows a symbolic link.
func (d Dir) DropRemovedVariables(flags *pflag.FlagSet, listen config.ListenMap) (dropped []string, _ error) {
	path, err := filepath.EvalSymlinks(d.SettingsFile())
	if err != nil {
		return nil, err
	}
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}

	if text, dropped = config.DropRemovedVariables(text, flags, listen); dropped == nil {
		return nil, nil
	}
	return dropped, WriteFile(path, text)
}

func listenersIn(text []byte, path string) (config.ListenMap, error) {
	s := config.Default()
	err := s.Read(text, path)
	return s.Listen, err
}

// withListener edits text so that it has the named listener of listen. Lines that it replaces become
// comments.
func withListener(text []byte, listen config.ListenMap, name string) []byte {
	const line = "\n%s = %q"
	commented := []byte("# $0")
	if header := listenHeader.FindIndex(text); header != nil {
		former := regexp.MustCompile(`(?m)^[ \t]*` + regexp.QuoteMeta(name) + `[ \t]*=`)
		rest := former.ReplaceAll(text[header[1]:], commented)
		return slices.Concat(text[:header[1]], fmt.Appendf(nil, line, name, listen[name]), rest)
	}
	text = append(listenKey.ReplaceAll(text, commented), "\n[listen]"...)
	for _, name := range slices.Sorted(maps.Keys(listen)) {
		text = fmt.Appendf(text, line, name, listen[name])
	}
	return append(text, '\n')
}
